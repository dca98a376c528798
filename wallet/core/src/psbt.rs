//! PSBT (BIP174, BIP370) decoding, review, signing and finalizing.
//!
//! Types enforce the order: [`review`] computes what a PSBT pays and its findings, [`Review::permit`] accepts or refuses it,
//! and only a [`ApprovedPsbt`] can be signed. Raw transactions of test wallets are the one exception.

mod amounts;
mod batch;
mod chain_state;
mod codec;
mod compare;
mod context;
mod contract;
mod fees;
mod finalize;
mod finding;
mod history;
mod limits;
mod ownership;
mod paid_wallets;
mod record;
mod restore;
mod review;
mod search;
mod sign;
mod sign_shared;
mod signature;
mod stake;
#[cfg(test)]
pub(crate) mod tests;
mod verify;
mod version2;
mod views;

pub(crate) use self::sign::sign_unreviewed;
pub use self::{
    batch::{MAX_BATCH_BYTES, MAX_BATCH_PSBTS, decode_batch, review_batch},
    chain_state::ChainState,
    codec::{MAX_PSBT_BYTES, decode, encode_base64, encode_binary},
    compare::{Comparison, claimed_signers, combine, compare},
    context::{Context, KeychainPosition},
    contract::ContractView,
    finalize::finalize,
    finding::{Finding, Severity},
    history::{Difference, FeeBump},
    limits::{
        FEE_SHARE_FLOOR_SAT, MAX_FEE_RATE_SAT_PER_KVB, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT,
        MAX_INDEX_AHEAD, RECOVERY_GAP, WARN_FEE_SHARE_PERCENT, exceeds_share,
    },
    paid_wallets::{PaidWallet, name_paid_wallet},
    record::RecordView,
    restore::restore_coins,
    review::{ApprovedPsbt, Overrides, Review, review, spends_from},
    sign::{Signed, Signer},
    stake::RegistrationView,
    verify::wrong_signatures,
    views::{InputView, OutputView, Role, StakeView},
};

use crate::{ErrorKind, codes::CodeError};

/// Why a PSBT was not read, combined, signed or finalized.
#[derive(Debug, thiserror::Error)]
pub enum PsbtError {
    /// Longer than [`MAX_PSBT_BYTES`].
    #[error("the PSBT is larger than the limit of {MAX_PSBT_BYTES} bytes")]
    TooLarge,
    /// Neither binary, base64 nor hex of a PSBT.
    #[error("not a PSBT: it must begin with the bytes 'psbt' 0xff, in binary, base64 or hex")]
    NoMagic,
    /// The text encoding is broken.
    #[error("the PSBT is not valid {0}")]
    Encoding(&'static str),
    /// The content breaks BIP174.
    #[error("not a valid PSBT: {0}")]
    Malformed(String),
    /// A version that this program does not know.
    #[error("unsupported PSBT version {0} (expected 0 or 2)")]
    UnknownVersion(u32),
    /// Scanned QR codes that give none.
    #[error(transparent)]
    Codes(#[from] CodeError),
    /// The PSBTs are of different transactions.
    #[error("the PSBTs are for different transactions")]
    DifferentTransactions,
    /// Findings that were not allowed by name.
    #[error("refused: {}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Refused(Vec<Finding>),
    /// Some inputs have no complete signatures; counted from 0.
    #[error("inputs without complete signatures: {0:?}")]
    Incomplete(Vec<usize>),
    /// The keys are those of a recovery path whose timelock this input, counted from 0, does not meet.
    #[error(
        "input {0}: these keys belong to a recovery path whose timelock the transaction does not set; sign with the primary keys, or build the payment with --recovery-path"
    )]
    RecoveryKey(usize),
    /// Making or checking a signature failed.
    #[error("input {input}: {reason}")]
    Signing {
        /// The input, counted from 0.
        input: usize,
        /// What failed.
        reason: String,
    },
}

impl PsbtError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLarge => "psbt-too-large",
            Self::NoMagic => "psbt-no-magic",
            Self::Encoding(_) => "psbt-encoding",
            Self::Malformed(_) | Self::UnknownVersion(_) => "psbt-malformed",
            Self::Codes(e) => e.code(),
            Self::DifferentTransactions => "psbt-different-transactions",
            Self::Refused(findings) => findings.first().map_or("psbt-refused", Finding::code),
            Self::Incomplete(_) => "psbt-incomplete",
            Self::RecoveryKey(_) => "recovery-key",
            Self::Signing { .. } => "psbt-signing",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Refused(_) => ErrorKind::Refused,
            Self::Incomplete(_) => ErrorKind::Incomplete,
            Self::Signing { .. } => ErrorKind::Internal,
            Self::TooLarge
            | Self::NoMagic
            | Self::Encoding(_)
            | Self::Malformed(_)
            | Self::UnknownVersion(_)
            | Self::Codes(_)
            | Self::DifferentTransactions
            | Self::RecoveryKey(_) => ErrorKind::InvalidData,
        }
    }
}
