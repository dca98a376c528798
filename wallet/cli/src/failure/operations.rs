//! The exit codes and hints of stake, records, contracts, sweeps and proofs of reserves.

use synod_wallet_core::{message::private_reserves::PrivateProofError, sweep::SweepError};
use synod_wallet_hot::{
    contract::SpendError,
    explorer::{ProblemKind, ReadError},
    records::RecordError,
    reserves::ReservesError,
    staking::StakingError,
    sweep::SweepingError,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{IntoFailure, explorer_failure, failure};

impl IntoFailure for StakingError {
    fn into_failure(self) -> Failure {
        let new = |exit| Failure::new(exit, self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::Malformed(_) | Self::Amount { .. } => new(Exit::Usage),
            Self::NoStake => new(Exit::Refused).hint("`synod up --engine pos --data DIR --ports auto` starts a network with stake"),
            Self::Locked(..) | Self::NotRegistration(_) | Self::VoteWithBond(_) => new(Exit::Refused),
            Self::NothingFree => new(Exit::NotFound).hint("`synod-wallet stake status` shows when unbonding ends"),
            Self::NotBonded(_) | Self::UnknownOutput(_) | Self::NoRegistration | Self::SeveralRegistrations => new(Exit::NotFound).hint("`synod-wallet stake status` lists the stake"),
            Self::EarlyUnbonding(_, safe) => new(Exit::Refused).hint(format!("wait until block {safe}")),
            Self::SlashedValidator(_) | Self::UnknownValidator(_) | Self::OwnedValidator(_) | Self::LastValidator => new(Exit::Refused).hint(
                "the explorer's page /validators lists the keys; --allow-any-validator skips this check",
            ),
        }
    }
}

impl IntoFailure for ReadError {
    fn into_failure(self) -> Failure {
        let new = |exit| Failure::new(exit, self.code(), &self);
        match &self {
            Self::StoreName(_) => new(Exit::InvalidData),
            Self::Transport(e) => explorer_failure(e),
            Self::Problem(kind, problem) => {
                let exit = match kind {
                    ProblemKind::NotFound => Exit::NotFound,
                    ProblemKind::Invalid => Exit::InvalidData,
                    ProblemKind::Unavailable => Exit::Unreachable,
                    ProblemKind::Refused => Exit::Refused,
                };
                // The explorer names query parameters, for which the commands have options.
                let hint = problem.hint.as_ref().map(|hint| {
                    hint.replace("`consistency=", "`--consistency ")
                        .replace("`after=0`", "`--from-start`")
                });
                new(exit).maybe_hint(hint.as_deref())
            }
        }
    }
}

impl IntoFailure for RecordError {
    fn into_failure(self) -> Failure {
        let new = |exit| Failure::new(exit, self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::Read(e) => failure(e),
            Self::Address(e) => e.into(),
            Self::Limit(_) => new(Exit::InvalidData),
            Self::NoStore(_) => {
                new(Exit::NotFound).hint("`synod-wallet record create STORE` creates it")
            }
            Self::NoFinality
            | Self::StoreExists(_)
            | Self::NotOwner(_)
            | Self::NotAWriter { .. }
            | Self::OwnerRemoved
            | Self::StoreConflict(_)
            | Self::KeyConflict
            | Self::WritersPending(..)
            | Self::EarlierWriteUnknown(_) => new(Exit::Refused),
            Self::EarlierWritePending { can_force, .. } => new(Exit::Refused).maybe_hint(
                can_force.then_some("--force removes a writer without waiting for its writes"),
            ),
            Self::Unsent(..) => undecided_write(Exit::Unsent, &self),
            Self::Undecided(..) => undecided_write(Exit::Timeout, &self),
        }
    }
}

/// Reports a write that is stored, and whose outcome is not known.
pub(crate) fn undecided_write(exit: Exit, error: &RecordError) -> Failure {
    let hint = "a repeat with the same --request-id waits for it, and does not write again";
    Failure::new(exit, error.code(), error).hint(hint)
}

impl IntoFailure for SpendError {
    fn into_failure(self) -> Failure {
        let new = |exit| Failure::new(exit, self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Contract(e) => e.into(),
            Self::Recipient(e) => e.into(),
            Self::RecipientAmount => new(Exit::Usage),
            Self::Empty(None) => new(Exit::InsufficientFunds),
            Self::Empty(Some(txid)) => new(Exit::InsufficientFunds).hint(format!(
                "the unconfirmed transaction {txid} spends them; --allow-replacement with a higher --fee-rate replaces it"
            )),
            Self::Foreign => new(Exit::Refused).hint(
                "-w NAME selects another wallet; --branch NAME creates a PSBT for the other parties",
            ),
            Self::SeveralBranches(_) => new(Exit::Usage).hint("select one with --branch NAME"),
            Self::WrongSecret { .. } | Self::Closed(_) => new(Exit::Refused),
            Self::MaybeSent(txid, e) => explorer_failure(&e).hint(format!(
                "transaction {txid} may have arrived; run this again: the same coins cannot be paid twice"
            )),
            Self::Unsent(txid, e) => explorer_failure(&e).hint(format!(
                "transaction {txid} is stored, and `synod-wallet sync` sends it"
            )),
        }
    }
}

impl IntoFailure for SweepingError {
    fn into_failure(self) -> Failure {
        let new = |exit| Failure::new(exit, self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::Keys(SweepError::Key(..) | SweepError::Count) => new(Exit::InvalidData),
            Self::Keys(SweepError::NoCoins) => new(Exit::InsufficientFunds),
            Self::Keys(SweepError::Incomplete) => new(Exit::Incomplete),
            Self::Output(_) => new(Exit::Internal),
            Self::Unsent(txid, e) => explorer_failure(&e).hint(format!(
                "sweep {txid} is stored, and `synod-wallet sync` sends it"
            )),
        }
    }
}

impl IntoFailure for ReservesError {
    fn into_failure(self) -> Failure {
        match self {
            Self::Wallet(e) => failure(e),
            Self::Public(e) => e.into(),
            Self::Private(e) => proof_failure(e),
            Self::Runtime(_) => Failure::new(Exit::Internal, self.code(), self),
        }
    }
}

/// Gives a proof error its exit code and hint.
pub(crate) fn proof_failure(error: PrivateProofError) -> Failure {
    let (exit, hint) = match error {
        PrivateProofError::NoCoin => (
            Exit::InsufficientFunds,
            Some(
                "a single coin must hold the amount; after a restore, run `synod-wallet sync` first",
            ),
        ),
        PrivateProofError::NotTaproot => (
            Exit::Refused,
            Some("create one with `synod-wallet create NAME --type tr`, and pay the amount to it"),
        ),
        PrivateProofError::TooFewKeys { .. } => (
            Exit::Refused,
            Some("choose a lower --amount or a smaller --anonymity-set"),
        ),
        PrivateProofError::OnlyOwnKeys => (Exit::Refused, Some("choose a lower --amount")),
        PrivateProofError::Malformed(_) => {
            (Exit::InvalidData, Some("copy the proof again in full"))
        }
        PrivateProofError::Invalid => (
            Exit::InvalidData,
            Some("compare the message exactly: spaces, line endings and letter case matter"),
        ),
        PrivateProofError::TooLong
        | PrivateProofError::Version(_)
        | PrivateProofError::SetSize(_) => (Exit::InvalidData, None),
        PrivateProofError::NotOwner => (Exit::Internal, None),
    };
    Failure::new(exit, error.code(), error).maybe_hint(hint)
}
