//! The encoding of message signatures: a three-letter format prefix, then base64.

use bdk_wallet::bitcoin::{
    Psbt, Transaction, Witness,
    base64::{
        Engine, alphabet,
        engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
    },
    consensus::{deserialize, serialize},
};
use serde::Serialize;

use super::{MAX_PROOF_BYTES, MessageError, private_reserves};
use crate::text::compact;

/// Base64 whose last signs may have got lost in copying.
pub(super) const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);
/// Length of a signature of the oldest form, in bytes.
const LEGACY_BYTES: usize = 65;

/// The forms of signatures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Form {
    /// From before BIP322, for `pkh`, `wpkh` and `sh-wpkh`.
    Legacy,
    /// The witness alone.
    Simple,
    /// The whole transaction.
    Full,
}

/// A signature as it was read.
pub(super) enum Written {
    Legacy([u8; LEGACY_BYTES]),
    Simple(Witness),
    Full(Transaction),
    Proof(Box<Psbt>),
}

impl Written {
    /// Reads a signature; those from before the three letters were agreed on have none.
    pub(super) fn read(text: &str) -> Result<Self, MessageError> {
        if text.len() > MAX_PROOF_BYTES {
            return Err(MessageError::Malformed("it is too long"));
        }
        let text = compact(text);
        if text.is_empty() {
            return Err(MessageError::Malformed("it is empty"));
        }
        let (form, rest) = text.split_at_checked(3).unwrap_or(("", &text));
        let bytes = |text: &str| {
            let broken = MessageError::Malformed("it is not valid base64");
            BASE64.decode(text).map_err(|_| broken)
        };
        let cut = MessageError::Malformed("it is truncated or corrupt");
        match form {
            "smp" => read_witness(&bytes(rest)?).map(Self::Simple).ok_or(cut),
            "ful" => deserialize(&bytes(rest)?).map(Self::Full).map_err(|_| cut),
            "pof" => read_proof(&bytes(rest)?).ok_or(cut),
            private_reserves::PREFIX => Err(MessageError::IsPrivateProof),
            _ => Self::without_form(&bytes(&text)?).ok_or(cut),
        }
    }

    fn without_form(bytes: &[u8]) -> Option<Self> {
        if let Ok(legacy) = bytes.try_into() {
            return Some(Self::Legacy(legacy));
        }
        let simple = read_witness(bytes).map(Self::Simple);
        let full = || deserialize(bytes).ok().map(Self::Full);
        simple.or_else(full).or_else(|| read_proof(bytes))
    }
}

fn read_witness(bytes: &[u8]) -> Option<Witness> {
    deserialize(bytes)
        .ok()
        .filter(|witness: &Witness| !witness.is_empty())
}

fn read_proof(bytes: &[u8]) -> Option<Written> {
    let psbt = Psbt::deserialize(bytes).ok()?;
    Some(Written::Proof(Box::new(psbt)))
}

pub(super) fn write_simple(witness: &Witness) -> String {
    format!("smp{}", BASE64.encode(serialize(witness)))
}

pub(super) fn write_full(transaction: &Transaction) -> String {
    format!("ful{}", BASE64.encode(serialize(transaction)))
}

pub(super) fn write_proof(psbt: &Psbt) -> String {
    format!("pof{}", BASE64.encode(psbt.serialize()))
}
