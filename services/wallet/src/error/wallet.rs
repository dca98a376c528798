//! The statuses and hints of `HotError`.

use std::{io::ErrorKind, time::Duration};

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_core::{
    keystore::{KdfError, KeystoreError, PrivateFileError},
    psbt::PsbtError,
    wallet::BuildError,
};
use synod_wallet_hot::{
    explorer::ExplorerError,
    hot::{HotError, PayoutError},
    store::StoreError,
};

use super::refusal::{Class, RESTORED, Refusal};
use crate::problems::{
    AddressProblem, DismissalProblem, PayoutProblem, RestoredPaymentProblem, ScopeProblem,
};

/// Converts the error of a wallet operation. Its class decides the status, unless it has a problem type of its own.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_hot(error: HotError) -> ApiError {
    let refusal = Refusal::new(hot_class(&error), error.code(), &error);
    let code = error.code();
    let text = error.to_string();
    let hint = match &error {
        HotError::MaybePaid(txid) => {
            return RestoredPaymentProblem::MaybePaid
                .error(text)
                .with("txid", txid.to_string())
                .with_hint(RESTORED);
        }
        HotError::RequestMismatch | HotError::Store(StoreError::RequestIdTaken) => {
            return crate::idempotency::key_taken();
        }
        _ if refusal.class == Class::Outdated => return ApiError::conflict(code, text),
        HotError::MaybeStored(txid, _) => {
            return ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, code, text)
                .with("txid", txid.to_string())
                .with_hint("Do not pay again unless it is missing from GET /v1/wallets/{name}/payments after a restart; retrying with the same `Idempotency-Key` is always safe.");
        }
        HotError::Payout(PayoutError::Foreign(_)) => return ScopeProblem::Insufficient.error(text),
        HotError::Payout(PayoutError::AddressesRestored) => {
            return AddressProblem::Restored.error(text);
        }
        HotError::Payout(PayoutError::DuplicateSpend(..)) => {
            return DismissalProblem::Duplicate.error(text);
        }
        HotError::Payout(PayoutError::AddressIndex(_)) => {
            return AddressProblem::BadIndex.error(text);
        }
        HotError::Payout(PayoutError::QueueFull) => {
            return PayoutProblem::QueueFull
                .error(text)
                .with_retry_after(Duration::from_secs(1))
                .with_hint("GET /v1/wallets/{name}/payout-queue shows why it is delayed.");
        }
        HotError::Explorer(ExplorerError::Rejected(reason))
            if reason.contains("too-long-mempool-chain") =>
        {
            "With the header `Prefer: wait=30`, POST /v1/wallets/{name}/payments waits up to 30 seconds for that block. For many recipients, use POST /v1/wallets/{name}/payouts."
        }
        HotError::Held(..) => {
            "DELETE /v1/wallets/{name}/psbts/{payment} abandons a PSBT, DELETE .../payments/{txid} an unsent payment, and POST .../coins/unfreeze releases frozen coins."
        }
        HotError::Build(BuildError::Unconfirmed { .. }) => {
            "Wait for the next block, or spend unconfirmed coins with `\"unconfirmed\": true`."
        }
        HotError::Build(BuildError::Replaced(..)) => {
            "A bump, a cancellation or a conflict has replaced it; GET /v1/wallets/{name}/payments/{txid} shows the payment's state."
        }
        HotError::Build(BuildError::TooLarge { .. } | BuildError::PsbtTooLarge { .. }) => {
            "Select at most that many coins with `from`, and send their sum with `fee_from_amount`: to the recipient, or to this wallet to consolidate them first."
        }
        _ => return refusal.into(),
    };
    ApiError::from(refusal).with_hint(hint)
}

pub(super) fn hot_class(error: &HotError) -> Class {
    match error {
        HotError::Store(e) => store_class(e),
        HotError::Build(e) | HotError::Held(e, _) => build_class(e),
        HotError::Psbt(e) => psbt_class(e),
        HotError::Explorer(e) => explorer_class(e),
        HotError::Keystore(e) => keystore_class(e),
        HotError::Payout(e) => payout_class(e),
        HotError::Busy | HotError::ChainFull | HotError::MaybeStored(..) => Class::Retry,
        HotError::RetryUnsafe(_) => Class::Undecided,
        HotError::Lock(e) if e.kind() == ErrorKind::NotFound => Class::Closed,
        HotError::Lock(_) => Class::Internal,
        HotError::RequestMismatch | HotError::RequestInUse(_) | HotError::RequestFailed(_) => {
            Class::Outdated
        }
        HotError::MaybePaid(_) => Class::MaybePaid,
        HotError::NotFound(_) => Class::NotFound,
        HotError::Wallet(_) | HotError::AlreadySent(_) => Class::Invalid,
    }
}

pub(super) fn explorer_class(error: &ExplorerError) -> Class {
    use ExplorerError as E;
    match error {
        E::Unreachable { .. } | E::Offline | E::Timeout(_) => Class::ExplorerUnreachable,
        E::Deferred(_) => Class::Retry,
        E::Rejected(_) | E::Invalid(_) | E::Url(_) => Class::Invalid,
    }
}

pub(super) fn keystore_class(error: &KeystoreError) -> Class {
    use KeystoreError as E;
    use PrivateFileError as File;
    match error {
        E::File(File::NotFound(_)) => Class::FileMissing,
        E::File(File::Io { .. } | File::NoRandomness(_)) | E::Kdf(KdfError::Failed) => {
            Class::Internal
        }
        E::BadPassword | E::EmptyPassword => Class::Locked,
        E::File(
            File::Exists(_) | File::NotRegular(_) | File::Permissions(_) | File::TooLarge(_),
        )
        | E::Kdf(KdfError::OutOfRange(_))
        | E::Malformed(_)
        | E::UnknownVersion(_)
        | E::WrongNetwork(_)
        | E::Full(_)
        | E::Mnemonic(_)
        | E::Descriptor(_) => Class::Invalid,
    }
}

fn store_class(error: &StoreError) -> Class {
    use StoreError as E;
    match error {
        E::Sql(_) if error.is_closed() => Class::Closed,
        E::Sql(_) | E::Schema(_) => Class::Internal,
        E::InUse | E::PayoutsChanged | E::RequestIdTaken => Class::Outdated,
        E::Broken { .. } | E::OtherWallet | E::Reserved | E::TooManyLabels | E::Wallet(_) => {
            Class::Invalid
        }
    }
}

fn payout_class(error: &PayoutError) -> Class {
    use PayoutError as E;
    match error {
        E::Undecided => Class::Retry,
        E::NotFound(_) => Class::NotFound,
        E::Batched(_)
        | E::NotFailed(_)
        | E::NotHeld(_)
        | E::OverLimit(..)
        | E::PartlyPaid(_)
        | E::Restored
        | E::NotRestored => Class::Outdated,
        E::Address
        | E::Dust(_)
        | E::Metadata
        | E::QueueFull
        | E::ChainFull
        | E::TooLarge(_)
        | E::Reference(_)
        | E::Foreign(_)
        | E::DuplicateSpend(..)
        | E::AddressesRestored
        | E::AddressIndex(_)
        | E::BatchSize
        | E::FeeRate => Class::Invalid,
    }
}

fn psbt_class(error: &PsbtError) -> Class {
    use PsbtError as E;
    match error {
        E::Signing { .. } => Class::Internal,
        E::TooLarge
        | E::NoMagic
        | E::Encoding(_)
        | E::Malformed(_)
        | E::UnknownVersion(_)
        | E::Codes(_)
        | E::DifferentTransactions
        | E::Refused(_)
        | E::Incomplete(_)
        | E::RecoveryKey(_) => Class::Invalid,
    }
}

fn build_class(error: &BuildError) -> Class {
    use BuildError as E;
    match error {
        E::UnknownTransaction(_) | E::Replaced(..) | E::UnknownCoin(_) => Class::NotFound,
        E::InsufficientFunds { .. }
        | E::NothingToSpend
        | E::Unconfirmed { .. }
        | E::Immature { .. }
        | E::TooLarge { .. }
        | E::PsbtTooLarge { .. }
        | E::Dust(_)
        | E::DustChange { .. }
        | E::Recipients
        | E::AmbiguousReference(_)
        | E::ReferencesTooLarge { .. }
        | E::Confirmed(_)
        | E::NotReplaceable(_)
        | E::FeeTooLow(_)
        | E::FeeNeeded(_)
        | E::LaterPayments { .. }
        | E::NamedCoins
        | E::HeldCoin(_)
        | E::ImmatureCoin { .. }
        | E::NoRecoveryPath { .. }
        | E::Timelocked { .. }
        | E::NotSent(_)
        | E::NoChange(_)
        | E::NothingToRaise(_)
        | E::RateReached { .. }
        | E::StakeCoins
        | E::ForeignStake(_)
        | E::StakeWay(_)
        | E::StakeTooSmall { .. }
        | E::StakeFee { .. }
        | E::StakeBelowFee
        | E::Other(_) => Class::Invalid,
    }
}
