//! Signed messages and proofs of reserves (BIP322).
//!
//! `transactions::to_spend` builds a virtual transaction from the message and the address. The signature is that of a second
//! transaction, which spends its output.
//!
//! Security: such a signature can never be a payment. It covers the whole second transaction (only sighash ALL and, for
//! taproot, DEFAULT are used), including its first input, whose coin cannot exist: `to_spend` has a null outpoint, which
//! only a coinbase transaction may have, and lacks the block height that one needs (BIP34). The only output is empty and
//! unspendable. The other inputs of a proof of reserves are real coins, but their signatures are invalid without the first.

mod encoding;
mod legacy;
pub mod private_reserves;
mod reserves;
mod scripts;
mod signer;
#[cfg(test)]
mod tests;
mod transactions;
mod verify;

pub use self::{
    encoding::Form,
    reserves::{MAX_PROOF_BYTES, MAX_RESERVES, Proof, Reserve, sign_reserves, verify_reserves},
    signer::{check_or_find_position, find_position, sign},
    verify::{Verified, verify},
};
use crate::ErrorKind;

/// Longest text that is signed or verified, in bytes.
pub const MAX_MESSAGE_BYTES: usize = 64 * 1024;

/// Why a message was not signed, or a signature not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// Longer than [`MAX_MESSAGE_BYTES`].
    #[error("the message is longer than {MAX_MESSAGE_BYTES} bytes")]
    TooLong,
    /// Nothing like a signature.
    #[error("malformed message signature: {0}")]
    Malformed(&'static str),
    /// The signature belongs to another address or text, or was changed.
    #[error("the signature does not match this address and message")]
    Invalid,
    /// The signature cannot be verified with the supported rules.
    #[error("cannot verify the signature: {0}")]
    Inconclusive(&'static str),
    /// The oldest form of signatures, with an address that it does not go with.
    #[error("a legacy signature is valid only for addresses of type pkh, wpkh or sh-wpkh")]
    LegacyAddress,
    /// A proof of reserves where a signature was expected.
    #[error("this is a proof of reserves, not a message signature")]
    IsProof,
    /// A private proof of reserves where a BIP322 signature or proof was expected.
    #[error("this is a private proof of reserves, not a BIP322 signature")]
    IsPrivateProof,
    /// A signature where a proof of reserves was expected.
    #[error("this is not a proof of reserves")]
    NoProof,
    /// More coins than [`MAX_RESERVES`].
    #[error("a proof holds at most {MAX_RESERVES} coins")]
    TooManyCoins,
    /// There is nothing to prove.
    #[error("there are no confirmed coins to prove")]
    NoCoins,
    /// Making a signature failed.
    #[error("signing failed: {0}")]
    Signing(String),
}

impl MessageError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLong => "message-too-long",
            Self::Malformed(_) => "signature-malformed",
            Self::Invalid => "signature-invalid",
            Self::Inconclusive(_) => "signature-inconclusive",
            Self::LegacyAddress => "signature-legacy-address",
            Self::IsProof => "signature-is-proof",
            Self::IsPrivateProof => "proof-is-private",
            Self::NoProof => "proof-malformed",
            Self::TooManyCoins => "proof-too-large",
            Self::NoCoins => "nothing-to-prove",
            Self::Signing(_) => "message-signing",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Signing(_) => ErrorKind::Internal,
            Self::NoCoins => ErrorKind::InsufficientFunds,
            Self::TooLong
            | Self::Malformed(_)
            | Self::Invalid
            | Self::Inconclusive(_)
            | Self::LegacyAddress
            | Self::IsProof
            | Self::IsPrivateProof
            | Self::NoProof
            | Self::TooManyCoins => ErrorKind::InvalidData,
        }
    }

    /// Returns what the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Malformed(_) => Some("copy the signature again in full"),
            Self::Invalid => {
                Some("compare the message exactly: spaces, line endings and letter case matter")
            }
            Self::LegacyAddress => Some("ask for a BIP322 signature"),
            Self::IsProof | Self::IsPrivateProof => {
                Some("verify it with `synod-wallet(hot) reserves verify FILE TEXT`")
            }
            Self::NoProof => Some("create one with `synod-wallet(hot) reserves sign TEXT`"),
            _ => None,
        }
    }
}
