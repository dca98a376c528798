//! The errors of private proofs.

use super::{MAX_KEYS, MAX_MESSAGE_BYTES, MIN_KEYS, format::VERSION};
use crate::ErrorKind;

/// Why a private proof was not created, or not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PrivateProofError {
    /// The challenge is too long.
    #[error("the message is longer than {MAX_MESSAGE_BYTES} bytes")]
    TooLong,
    /// The proof cannot be parsed.
    #[error("malformed private proof: {0}")]
    Malformed(&'static str),
    /// The proof has another format version.
    #[error("unsupported private proof version {0} (expected {VERSION})")]
    Version(u8),
    /// The proof is for another challenge, or was altered.
    #[error("the proof does not match this message, or was altered")]
    Invalid,
    /// The anonymity set is too small or too large.
    #[error("an anonymity set has {MIN_KEYS} to {MAX_KEYS} keys, not {0}")]
    SetSize(usize),
    /// The wallet's coins are not taproot coins of a single key.
    #[error("a private proof needs a single-key taproot wallet (type tr)")]
    NotTaproot,
    /// No candidate belongs to the wallet.
    #[error("the wallet has no confirmed, unspent coin of at least this amount")]
    NoCoin,
    /// The set has fewer keys than requested.
    #[error(
        "the anonymity set for this amount has only {found} taproot keys, but {wanted} are required"
    )]
    TooFewKeys {
        /// The distinct, valid keys among the candidates, where the wallet's count as one.
        found: usize,
        /// The requested size.
        wanted: usize,
    },
    /// The proof would hide nothing.
    #[error("all keys of the anonymity set belong to this wallet, so the proof would reveal them")]
    OnlyOwnKeys,
    /// The set would reveal the first bits of the prover's key.
    #[error(
        "more than {MAX_KEYS} keys qualify, so the set would have only those that begin like yours: two such proofs with a payment in between can identify your coin"
    )]
    PartialSet,
    /// The key controls none of the coins.
    #[error("the wallet's key controls none of the coins of the proof")]
    NotOwner,
}

impl PrivateProofError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLong => "message-too-long",
            Self::Malformed(_) => "proof-malformed",
            Self::Version(_) => "proof-version",
            Self::Invalid => "proof-invalid",
            Self::SetSize(_) => "anonymity-set-size",
            Self::NotTaproot => "not-taproot",
            Self::NoCoin => "nothing-to-prove",
            Self::TooFewKeys { .. } | Self::OnlyOwnKeys => "too-few-keys",
            Self::PartialSet => "too-many-keys",
            Self::NotOwner => "not-owner",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::NoCoin => ErrorKind::InsufficientFunds,
            Self::NotTaproot | Self::TooFewKeys { .. } | Self::OnlyOwnKeys | Self::PartialSet => {
                ErrorKind::Refused
            }
            Self::TooLong
            | Self::Malformed(_)
            | Self::Version(_)
            | Self::Invalid
            | Self::SetSize(_) => ErrorKind::InvalidData,
            Self::NotOwner => ErrorKind::Internal,
        }
    }
}
