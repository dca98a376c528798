//! The hints of stake, records, contracts, sweeps and proofs of reserves.

use synod_wallet_core::message::private_reserves::PrivateProofError;
use synod_wallet_hot::{
    contract::{OtherAccount, SpendError},
    explorer::ReadError,
    records::RecordError,
    reserves::ReservesError,
    staking::StakingError,
    sweep::SweepingError,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{IntoFailure, explorer_failure, failure};

impl IntoFailure for StakingError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::NoStake => plain.hint("`synod up --engine pos --data DIR --ports auto` starts a network with stake"),
            Self::NothingFree(_) => plain.hint("`synod-wallet stake status` shows when unbonding ends"),
            Self::NotBonded(_) | Self::UnknownOutput(_) | Self::NoRegistration | Self::SeveralRegistrations => plain.hint("`synod-wallet stake status` lists the stake"),
            Self::EarlyUnbonding(_, safe) => plain.hint(format!("wait until block {safe}")),
            Self::SlashedValidator(_) | Self::UnknownValidator(_) | Self::LastValidator => plain.hint(
                "the explorer's page /validators lists the keys; --allow-any-validator skips this check",
            ),
            _ => plain,
        }
    }
}

impl IntoFailure for ReadError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match &self {
            Self::StoreName(_) => plain,
            Self::Transport(e) => explorer_failure(e),
            Self::Problem(_, problem) => {
                // The explorer names query parameters, for which the commands have options.
                let hint = problem.hint.as_ref().map(|hint| {
                    hint.replace("`consistency=", "`--consistency ")
                        .replace("`after=0`", "`--from-start`")
                });
                plain.maybe_hint(hint.as_deref())
            }
        }
    }
}

impl IntoFailure for RecordError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::Read(e) => failure(e),
            Self::NoStore(_) => plain.hint("`synod-wallet record create STORE` creates it"),
            Self::EarlierWritePending { can_force, .. } => plain.maybe_hint(
                can_force.then_some("--force removes a writer without waiting for its writes"),
            ),
            Self::Unsent(..) | Self::Undecided(..) => undecided_write(plain.exit(), &self),
            _ => plain,
        }
    }
}

/// Reports a write that is stored, and whose outcome is not known.
pub(crate) fn undecided_write(exit: Exit, error: &RecordError) -> Failure {
    let hint = "a repeat with the same --request-id waits for it, and does not write again";
    Failure::new(exit, error.code(), error).hint(hint)
}

/// Names the command that recovers the account of a contract's key.
pub(crate) fn recovery_hint(other: &OtherAccount) -> String {
    format!(
        "`synod-wallet create NAME --recover --type {} --account {}` recovers it",
        other.kind, other.account
    )
}

impl IntoFailure for SpendError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Contract(e) => e.into(),
            Self::Empty(Some(txid)) => plain.hint(format!(
                "the unconfirmed transaction {txid} spends them; --allow-replacement with a higher --fee-rate replaces it"
            )),
            Self::Foreign => plain.hint(
                "-w NAME selects another wallet; --branch NAME creates a PSBT for the other parties",
            ),
            Self::OtherAccount(other) => plain.hint(recovery_hint(&other)),
            Self::UnsafeClaim(_) => plain.hint(
                "if the swap has failed, keep the secret and take your own refund; `synod-wallet contract spend --allow-unsafe-claim` lifts this check",
            ),
            Self::SeveralBranches(_) => plain.hint("select one with --branch NAME"),
            Self::MaybeSent(txid, e) => explorer_failure(&e).hint(format!(
                "transaction {txid} may have arrived; run this again: the same coins cannot be paid twice"
            )),
            Self::Unsent(txid, e) => explorer_failure(&e).hint(format!(
                "transaction {txid} is stored, and `synod-wallet sync` sends it"
            )),
            _ => plain,
        }
    }
}

impl IntoFailure for SweepingError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match self {
            Self::Wallet(e) => failure(e),
            Self::Descriptor(e) => e.into(),
            Self::Unsent(txid, e) => explorer_failure(&e).hint(format!(
                "sweep {txid} is stored, and `synod-wallet sync` sends it"
            )),
            _ => plain,
        }
    }
}

impl IntoFailure for ReservesError {
    fn into_failure(self) -> Failure {
        match self {
            Self::Wallet(e) => failure(e),
            Self::Public(e) => e.into(),
            Self::Private(e) => proof_failure(&e),
            Self::Runtime(_) => Failure::of_kind(self.kind(), self.code(), self),
        }
    }
}

/// Gives a proof error its exit code and hint.
pub(crate) fn proof_failure(error: &PrivateProofError) -> Failure {
    let plain = Failure::of_kind(error.kind(), error.code(), error);
    let hint = match error {
        PrivateProofError::NoCoin => {
            "a single coin must hold the amount; after a restore, run `synod-wallet sync` first"
        }
        PrivateProofError::NotTaproot => {
            "create one with `synod-wallet create NAME --type tr`, and pay the amount to it"
        }
        PrivateProofError::TooFewKeys { .. } => {
            "choose a lower --amount or a smaller --anonymity-set"
        }
        PrivateProofError::OnlyOwnKeys => "choose a lower --amount",
        PrivateProofError::PartialSet => {
            "choose a higher --amount, or accept that with --allow-partial-set"
        }
        PrivateProofError::Malformed(_) => "copy the proof again in full",
        PrivateProofError::Invalid => {
            "compare the message exactly: spaces, line endings and letter case matter"
        }
        _ => return plain,
    };
    plain.hint(hint)
}
