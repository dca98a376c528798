//! The code, exit code and HTTP status of the wallet library's errors, as released.

use std::io::ErrorKind;

use synod_api::{HashHex, Problem};
use synod_records::LimitError;
use synod_service::ApiError;
use synod_wallet::failure::{IntoFailure, failure};
use synod_wallet_core::{
    bitcoin::{
        OutPoint, Txid,
        hashes::{Hash as _, sha256},
    },
    contract::ContractError,
    descriptors::DescriptorError,
    keystore::KeystoreError,
    message::{MessageError, private_reserves::PrivateProofError},
    psbt::PsbtError,
    stake::{Delegate, StakeError},
    sweep::SweepError,
    wallet::{BuildError, WalletError},
};
use synod_wallet_hot::{
    contract::SpendError,
    decide::{Hold, Refusal},
    explorer::{ExplorerError, ProblemKind, ReadError},
    hot::{HotError, PayoutError},
    records::RecordError,
    reserves::ReservesError,
    staking::StakingError,
    store::StoreError,
    sweep::SweepingError,
};
use synod_wallet_service::error::{of_hot, of_record, of_reserves, of_spend, of_staking, of_sweep};

/// An error with its code, exit code and status.
type Row<E> = (E, &'static str, u8, u16);

fn check<E: IntoFailure>(respond: fn(E) -> ApiError, rows: impl Fn() -> Vec<Row<E>>) {
    for ((error, code, exit, status), (copy, ..)) in rows().into_iter().zip(rows()) {
        let failure = failure(error);
        let response = respond(copy);
        assert_eq!(
            (
                failure.code(),
                failure.exit().number(),
                response.status().as_u16()
            ),
            (code, exit, status),
            "{failure}"
        );
        // Most server errors have a general code.
        if status < 500 {
            assert_eq!(response.problem().code, code);
        }
    }
}

fn held(hold: Hold) -> HotError {
    Refusal::Held(hold).into()
}

fn txid() -> Txid {
    Txid::all_zeros()
}

fn text() -> String {
    "x".to_owned()
}

#[test]
fn wallet_errors_keep_their_codes() {
    use HotError as E;

    check(of_hot, || {
        vec![
            (E::Busy, "wallet-busy", 8, 503),
            (E::ChainFull, "wallet-busy", 8, 503),
            (E::RetryUnsafe(txid()), "payment-undecided", 5, 503),
            (E::Lock(ErrorKind::NotFound.into()), "wallet-closed", 1, 503),
            (E::Lock(ErrorKind::TimedOut.into()), "wallet-held", 8, 503),
            (E::Lock(ErrorKind::Other.into()), "wallet-lock", 1, 500),
            (E::RequestMismatch, "request-id-taken", 5, 409),
            (E::RequestInUse(txid()), "request-id-taken", 5, 409),
            (
                Refusal::MaybePaid(txid()).into(),
                "payment-restored",
                5,
                409,
            ),
            (E::RequestFailed(text()), "payment-failed", 5, 409),
            (
                E::MaybeStored(txid(), StoreError::Reserved),
                "payment-uncertain",
                11,
                500,
            ),
            (E::NotFound(text()), "not-found", 3, 404),
            (E::AlreadySent(txid()), "payment-sent", 5, 422),
            (
                E::Build(BuildError::NothingToSpend),
                "nothing-to-spend",
                6,
                422,
            ),
            (
                E::Build(BuildError::UnknownTransaction(txid())),
                "tx-unknown",
                3,
                404,
            ),
            (E::Psbt(PsbtError::NoMagic), "psbt-no-magic", 10, 422),
            (
                E::Wallet(WalletError::CannotConnect),
                "chain-does-not-connect",
                10,
                422,
            ),
            (
                E::Keystore(KeystoreError::BadPassword),
                "bad-password",
                4,
                409,
            ),
        ]
    });
}

#[test]
fn database_errors_keep_their_codes() {
    use StoreError as E;

    check(of_hot, || {
        vec![
            (
                E::Sql(sqlx::Error::PoolClosed).into(),
                "wallet-closed",
                1,
                503,
            ),
            (
                E::Sql(sqlx::Error::RowNotFound).into(),
                "wallet-database",
                1,
                500,
            ),
            (E::OtherWallet.into(), "wallet-database-mismatch", 10, 422),
            (E::InUse.into(), "wallet-in-use", 5, 409),
            (E::Reserved.into(), "coin-reserved", 5, 422),
            (E::RequestIdTaken.into(), "request-id-taken", 5, 409),
            (E::PayoutsChanged.into(), "payouts-changed", 5, 409),
        ]
    });
}

#[test]
fn explorer_errors_keep_their_codes() {
    use ExplorerError as E;

    check(of_hot, || {
        vec![
            (E::Offline.into(), "offline", 7, 503),
            (E::Timeout(text()).into(), "explorer-timeout", 8, 503),
            (E::Rejected(text()).into(), "tx-rejected", 5, 422),
            (E::Deferred(text()).into(), "payment-unsent", 11, 503),
            (
                E::Invalid(text()).into(),
                "explorer-invalid-answer",
                10,
                422,
            ),
            (E::Url(text()).into(), "explorer-url", 2, 422),
        ]
    });
}

#[test]
fn payout_errors_keep_their_codes() {
    use PayoutError as E;

    check(of_hot, || {
        vec![
            (E::Address.into(), "payout-address", 10, 422),
            (E::Dust(1).into(), "dust", 10, 422),
            (E::Metadata.into(), "metadata-too-large", 10, 422),
            (E::QueueFull.into(), "payout-queue-full", 5, 429),
            (E::ChainFull.into(), "payout-chain-full", 5, 422),
            (E::TooLarge(1).into(), "tx-too-large", 5, 422),
            (E::Reference(1).into(), "references-too-large", 5, 422),
            (E::Undecided.into(), "payout-undecided", 11, 503),
            (E::NotFound(1).into(), "payout-not-found", 3, 404),
            (E::Batched(1).into(), "payout-batched", 5, 409),
            (E::NotFailed(1).into(), "payout-not-failed", 5, 409),
            (E::PartlyPaid(txid()).into(), "payout-partly-paid", 5, 409),
            (E::NotHeld(1).into(), "payout-not-held", 5, 409),
            (E::OverLimit(1, text()).into(), "payout-over-limit", 5, 409),
            (E::Foreign(1).into(), "insufficient-scope", 5, 403),
            (held(Hold::Queue), "payouts-restored", 5, 409),
            (held(Hold::End), "restore-open", 5, 409),
            (held(Hold::Token), "token-restored", 5, 403),
            (held(Hold::History), "addresses-restored", 5, 409),
            (E::StepOpen(text()).into(), "restore-open", 5, 409),
            (E::NotNewest(text()).into(), "not-newest", 5, 409),
            (E::PaidPayout(txid(), 1).into(), "duplicate-spend", 5, 409),
            (E::Date.into(), "date-malformed", 2, 422),
            (E::NotRestored.into(), "not-restored", 5, 409),
            (
                E::DuplicateSpend(txid(), txid()).into(),
                "duplicate-spend",
                5,
                409,
            ),
            (held(Hold::Addresses), "addresses-restored", 5, 409),
            (E::AddressIndex(1).into(), "address-index", 2, 422),
            (E::BatchSize.into(), "batch-size", 2, 422),
            (E::FeeRate.into(), "fee-rate", 2, 422),
        ]
    });
}

#[test]
fn staking_errors_keep_their_codes() {
    use StakingError as E;
    let coin = OutPoint::null();
    let key = Delegate::parse(&"ab".repeat(20)).expect("a hash");
    let amount = || E::Amount {
        wanted_sat: 2,
        bonded_sat: 1,
    };
    check(of_staking, || {
        vec![
            (
                HotError::RequestInUse(txid()).into(),
                "request-id-taken",
                5,
                422,
            ),
            (
                DescriptorError::SeveralSigners.into(),
                "several-signers",
                5,
                422,
            ),
            (StakeError::Anchor.into(), "stake-anchor", 2, 422),
            (E::NoStake, "no-stake", 5, 409),
            (E::Locked(coin, 1), "stake-locked", 5, 409),
            (E::Unmovable(coin, 1), "stake-locked", 5, 409),
            (E::NothingFree(None), "nothing-free", 3, 409),
            (amount(), "stake-amount", 2, 422),
            (E::NotBonded(key), "stake-unknown", 3, 404),
            (E::UnknownOutput(coin), "stake-unknown", 3, 404),
            (E::NoRegistration, "stake-unknown", 3, 404),
            (E::SeveralRegistrations, "stake-unknown", 3, 404),
            (E::NotRegistration(coin), "stake-way", 5, 422),
            (E::VoteWithBond(coin), "stake-way", 5, 422),
            (E::SlashedValidator(key), "validator-slashed", 5, 409),
            (E::EarlyUnbonding(coin, 1), "validator-slashed", 5, 409),
            (E::UnknownValidator(key), "validator-unknown", 5, 409),
            (E::OwnedValidator(key), "validator-owned", 5, 409),
            (E::LastValidator, "last-validator", 5, 409),
        ]
    });
}

#[test]
fn record_errors_keep_their_codes() {
    use RecordError as E;
    let version = HashHex::from_bytes([0; 32]);
    let not_a_writer = || E::NotAWriter {
        address: text(),
        store: text(),
    };
    let pending = || E::EarlierWritePending {
        version,
        can_force: false,
    };
    check(of_record, || {
        vec![
            (HotError::RequestMismatch.into(), "request-id-taken", 5, 409),
            (
                HotError::RequestFailed(text()).into(),
                "payment-failed",
                5,
                409,
            ),
            (LimitError::Name.into(), "store-name", 10, 422),
            (LimitError::Key(0).into(), "key-size", 10, 422),
            (LimitError::Changes.into(), "batch-size", 10, 422),
            (LimitError::Writers.into(), "writers", 10, 422),
            (E::NoFinality, "no-finality", 5, 409),
            (E::NoStore(text()), "store-not-found", 3, 404),
            (E::StoreExists(text()), "store-exists", 5, 409),
            (E::NotOwner(text()), "not-owner", 5, 409),
            (not_a_writer(), "not-a-writer", 5, 409),
            (E::OwnerRemoved, "writers", 5, 422),
            (E::StoreConflict(text()), "record-conflict", 5, 409),
            (E::KeyConflict, "record-conflict", 5, 409),
            (
                E::WritersPending(text(), version),
                "writers-pending",
                5,
                409,
            ),
            (pending(), "earlier-write-pending", 5, 409),
            (
                E::EarlierWriteUnknown(txid()),
                "earlier-write-pending",
                5,
                409,
            ),
            (E::Unsent(txid(), text()), "write-undecided", 11, 504),
            (E::Undecided(txid(), text()), "write-undecided", 8, 504),
        ]
    });
}

#[test]
fn problems_of_the_explorer_keep_their_codes() {
    use ProblemKind as E;
    let problem = |kind, status| {
        let problem = Problem::new(status, "Title", "its-code", "detail");
        RecordError::Read(ReadError::Problem(kind, Box::new(problem)))
    };
    check(of_record, || {
        vec![
            (problem(E::NotFound, 404), "its-code", 3, 404),
            (problem(E::Invalid, 400), "its-code", 10, 422),
            (problem(E::Refused, 409), "its-code", 5, 422),
            (problem(E::Unavailable, 500), "its-code", 7, 503),
        ]
    });
}

#[test]
fn contract_errors_keep_their_codes() {
    use SpendError as E;
    let uncertain = || HotError::MaybeStored(txid(), StoreError::Reserved);
    let wrong_secret = || E::WrongSecret {
        hash: sha256::Hash::all_zeros(),
        wanted: text(),
    };
    check(of_spend, || {
        vec![
            (HotError::NotFound(text()).into(), "not-found", 3, 422),
            (uncertain().into(), "payment-uncertain", 11, 503),
            (ContractError::Unsafe.into(), "contract-unsafe", 10, 422),
            (ContractError::Random.into(), "contract-secret", 1, 500),
            (E::RecipientAmount, "recipient-malformed", 2, 422),
            (E::Empty(None), "contract-empty", 6, 422),
            (E::Foreign, "contract-foreign", 5, 422),
            (E::SeveralBranches(vec![]), "contract-branch-choice", 2, 422),
            (wrong_secret(), "contract-secret-wrong", 5, 422),
            (E::Closed(vec![]), "contract-closed", 5, 422),
            (
                E::MaybeSent(txid(), ExplorerError::Offline),
                "offline",
                7,
                503,
            ),
            (E::Unsent(txid(), ExplorerError::Offline), "offline", 7, 503),
        ]
    });
}

#[test]
fn sweep_errors_keep_their_codes() {
    use SweepingError as E;

    check(of_sweep, || {
        vec![
            (SweepError::Count.into(), "sweep-keys", 10, 422),
            (SweepError::NoCoins.into(), "nothing-to-sweep", 6, 422),
            (SweepError::Incomplete.into(), "sweep-incomplete", 9, 422),
            (E::Output(text()), "psbt-malformed", 1, 500),
            (E::Unsent(txid(), ExplorerError::Offline), "offline", 7, 503),
        ]
    });
}

#[test]
fn proof_errors_keep_their_codes() {
    use PrivateProofError as E;

    check(of_reserves, || {
        vec![
            (
                ReservesError::Public(MessageError::NoCoins),
                "nothing-to-prove",
                6,
                422,
            ),
            (E::NoCoin.into(), "nothing-to-prove", 6, 422),
            (E::NotTaproot.into(), "not-taproot", 5, 422),
            (E::OnlyOwnKeys.into(), "too-few-keys", 5, 422),
            (E::Invalid.into(), "proof-invalid", 10, 422),
            (E::NotOwner.into(), "not-owner", 1, 500),
        ]
    });
}
