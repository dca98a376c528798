//! The problem types and hints of stake, records, sweeps and proofs of reserves.

use synod_service::ApiError;
use synod_wallet_core::{
    psbt::{Finding, PsbtError},
    stake::StakeError,
    wallet::BuildError,
};
use synod_wallet_hot::{
    explorer::{ProblemKind, ReadError},
    hot::HotError,
    records::RecordError,
    reserves::ReservesError,
    staking::StakingError,
    store::StoreError,
    sweep::SweepingError,
};

use super::refusal::{Refusal, detail};
use crate::problems::{RecordProblem, StakeProblem};

/// Converts the error of a stake request.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_staking(error: StakingError) -> ApiError {
    use StakingError as E;
    const STATUS: &str =
        "GET /v1/wallets/{name}/stake lists the stake, and when its unbonding ends.";
    const FORCE: &str =
        "The explorer's GET /v1/validators lists the keys; ?force=true skips this check.";
    let plain = || ApiError::from(Refusal::new(error.kind(), error.code(), &error));
    let detail = detail(&error);
    match &error {
        E::Wallet(e) if is_wrong_stake_operation(e) => plain().with_hint(STATUS),
        E::Wallet(_) | E::Descriptor(_) => plain(),
        E::Malformed(StakeError::Delegate) => plain().with("field", "delegate").with_hint(
            "The explorer's GET /v1/validators lists the keys, and `synod-validator key new` creates one.",
        ),
        E::UnprovenName(_) => plain().with("field", "delegate"),
        E::Malformed(e) => plain().with("field", stake_field(e)),
        E::NoCommission => plain().with("field", "commission_percent"),
        E::NoProof | E::WrongProof => plain().with("field", "proof"),
        E::Amount { .. } => plain().with("field", "amount_sat"),
        E::NoStake => StakeProblem::NoStake
            .error(detail)
            .with_hint("Use a network with stake: `synod up --engine pos` or `--engine dpos`."),
        E::Locked(..) | E::Unmovable(..) => StakeProblem::Locked.error(detail).with_hint(STATUS),
        E::NothingFree(_) => StakeProblem::NothingFree.error(detail).with_hint(STATUS),
        E::NotBonded(_)
        | E::UnknownOutput(_)
        | E::NoRegistration
        | E::SeveralRegistrations
        | E::NotRegistration(_)
        | E::VoteWithBond(_) => plain().with_hint(STATUS),
        E::SlashedValidator(_) | E::EarlyUnbonding(..) => {
            StakeProblem::SlashedValidator.error(detail)
        }
        E::UnknownValidator(_) => StakeProblem::UnknownValidator
            .error(detail)
            .with_hint(FORCE),
        E::OwnedValidator(_) => StakeProblem::OwnedValidator.error(detail),
        E::LastValidator => StakeProblem::LastValidator.error(detail).with_hint(FORCE),
    }
}

/// Returns whether a stake output was to be spent in a way that its state does not allow.
fn is_wrong_stake_operation(error: &HotError) -> bool {
    matches!(error, HotError::Build(BuildError::StakeWay(_)))
        || matches!(error, HotError::Psbt(PsbtError::Refused(findings)) if matches!(findings[..], [Finding::StakeWay(_), ..]))
}

fn stake_field(error: &StakeError) -> &'static str {
    match error {
        StakeError::Delegate => "delegate",
        StakeError::Anchor => "anchor",
        StakeError::Name => "name",
        StakeError::Commission => "commission_percent",
        StakeError::Proof => "proof",
    }
}

/// Converts the error of a write of records.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_record(error: RecordError) -> ApiError {
    use RecordError as E;
    let plain = || ApiError::from(Refusal::new(error.kind(), error.code(), &error));
    let detail = detail(&error);
    match &error {
        E::Wallet(HotError::RequestMismatch | HotError::RequestInUse(_) | HotError::RequestFailed(_) | HotError::Store(StoreError::RequestIdTaken)) => ApiError::conflict(error.code(), detail),
        // The explorer's own reason, such as a missing quorum.
        E::Read(ReadError::Problem(ProblemKind::Unavailable, _)) => ApiError::unavailable(detail),
        E::Wallet(_) | E::Read(_) | E::NoStore(_) | E::Descriptor(_) | E::Address(_) | E::Limit(_) | E::OwnerRemoved => plain(),
        E::NoFinality => RecordProblem::NoFinality.error(detail),
        E::StoreExists(_) => RecordProblem::StoreExists.error(detail),
        E::NotOwner(_) => RecordProblem::NotOwner.error(detail),
        E::NotAWriter { .. } => RecordProblem::NotAWriter.error(detail),
        E::StoreConflict(_) | E::KeyConflict => RecordProblem::Conflict.error(detail),
        E::WritersPending(..) => RecordProblem::WritersPending.error(detail),
        E::EarlierWritePending { .. } | E::EarlierWriteUnknown(_) => RecordProblem::EarlierWritePending.error(detail).with_hint(
            "Try again after the next block. The owner can remove a writer without waiting, with `force`.",
        ),
        E::Unsent(..) | E::Undecided(..) => RecordProblem::Undecided.error(detail).with_hint(
            "The explorer's GET /v1/writes/{version}?wait=confirmed waits for it, and so does a repeat with the same `Idempotency-Key`.",
        ),
    }
}

/// Converts the error of a sweep of private keys.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_sweep(error: SweepingError) -> ApiError {
    Refusal::new(error.kind(), error.code(), &error).into()
}

/// Converts the error of a proof of reserves.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_reserves(error: ReservesError) -> ApiError {
    let response = ApiError::from(Refusal::new(error.kind(), error.code(), &error));
    match error.code() {
        "too-many-keys" => response
            .with_hint("Choose a higher amount, or accept that with `?allow_partial_set=true`."),
        _ => response,
    }
}
