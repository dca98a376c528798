//! Stake outputs (witness versions 2 and 3, with an owner and a delegate), their spending operations and registrations.
//!
//! This is an independent implementation of the format; a test outside the wallet checks it against the ledger's rules. The
//! owner key is `m/PURPOSE'/1'/ACCOUNT'/2/0`, next to the keychains `/0/*` and `/1/*`, so a watch-only wallet can derive it.

mod field;
mod registration;
mod terms;

use std::fmt;

use bdk_wallet::bitcoin::{
    Address, PublicKey, ScriptBuf, Transaction, WPubkeyHash, WitnessProgram, WitnessVersion,
    bip32::KeySource,
    hashes::{Hash, hash160},
    hex::{DisplayHex, FromHex},
    opcodes::all::{OP_PUSHNUM_2, OP_PUSHNUM_3},
    script::Builder,
};
use serde::{Serialize, Serializer};

pub use self::{
    field::{
        PREFIX, StakeTag, find_tag, find_terms, find_ticker, set_ticker, tag_field, terms_field,
    },
    registration::{MAX_NAME_BYTES, Registration},
    terms::StakeTerms,
};
use crate::NETWORK;

/// The chain of the account's keys that the owner is on.
pub const OWNER_CHAIN: u32 = 2;
/// The index of the owner on it.
pub const OWNER_INDEX: u32 = 0;
/// The index of the output that registers a validator or candidate; its anchor is output 0.
pub const REGISTRATION_INDEX: u32 = 1;
/// The index of the output with the proof of a registration.
pub const PROOF_INDEX: usize = 2;
/// The most that moving stake may take of it, in satoshis. Chains may set less or more; their
/// nodes hold transactions against their own number.
pub const MAX_LOSS_SAT: u64 = 10_000;
/// The weight in weight units that the witness of a stake output adds, at most: the count, a
/// signature, the key, the tag.
pub const WITNESS_WEIGHT: u64 = 1 + (1 + 72) + (1 + 33) + (1 + 1);

/// The key that can take stake out, by its HASH160, with its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StakeOwner {
    key: PublicKey,
    source: KeySource,
}

impl StakeOwner {
    pub(crate) fn new(key: PublicKey, source: KeySource) -> Self {
        Self { key, source }
    }

    /// Returns the key.
    pub fn key(&self) -> PublicKey {
        self.key
    }

    /// Returns where the key is derived.
    pub fn source(&self) -> &KeySource {
        &self.source
    }

    /// Returns the hash that stake outputs name the owner by.
    pub fn hash(&self) -> [u8; 20] {
        hash160::Hash::hash(&self.key.inner.serialize()).to_byte_array()
    }
}

/// The delegate that stake is assigned to: HASH160 of `02 || X-only sealing key`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Delegate(pub [u8; 20]);

impl Delegate {
    /// Rewards and the remainders of slashed stake have no delegate.
    pub const NOBODY: Self = Self([0; 20]);

    /// Returns the first block that can withdraw the remainder of a slashed unbonding, which has that height in place of
    /// a delegate (ADR 49).
    pub fn release_height(&self) -> Option<u32> {
        let height = self.0.strip_prefix(b"synod/release/1/")?;
        Some(u32::from_be_bytes(height.try_into().ok()?))
    }

    /// Returns whether it can name a validator, which those of rewards and remainders do not.
    pub fn is_key(&self) -> bool {
        *self != Self::NOBODY && self.release_height().is_none()
    }

    fn of_key(x_only: &[u8]) -> Self {
        Self(hash160::Hash::hash(&[&[2], x_only].concat()).to_byte_array())
    }

    /// Reads 40 hex digits as the hash, or 64 as the X-only sealing key itself.
    ///
    /// # Errors
    /// [`StakeError::Delegate`] for anything else, and for what names no key.
    pub fn parse(text: &str) -> Result<Self, StakeError> {
        let text = text.trim();
        let found = if let Ok(key) = <[u8; 32]>::from_hex(text) {
            Self::of_key(&key)
        } else {
            Self(<[u8; 20]>::from_hex(text).map_err(|_| StakeError::Delegate)?)
        };
        if !found.is_key() {
            return Err(StakeError::Delegate);
        }
        Ok(found)
    }
}

impl fmt::Display for Delegate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.to_lower_hex_string())
    }
}

impl fmt::Debug for Delegate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Delegate({self})")
    }
}

impl Serialize for Delegate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// What the stake of an output does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum StakeKind {
    /// It counts (witness version 2).
    Bonded,
    /// It is on its way out, and can still be slashed (witness version 3).
    Unbonding,
}

/// An output's stake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StakeProgram {
    /// What it does.
    pub kind: StakeKind,
    /// Who can move it: HASH160 of the owner's compressed key.
    pub owner: [u8; 20],
    /// Its delegate.
    pub delegate: Delegate,
}

impl StakeProgram {
    /// Reads an output script; `None` when it holds no stake.
    pub fn of_script(script: &bdk_wallet::bitcoin::Script) -> Option<Self> {
        let bytes = script.as_bytes();
        let kind = match (bytes.first()?, bytes.get(1)?) {
            (version, 40) if *version == OP_PUSHNUM_2.to_u8() => StakeKind::Bonded,
            (version, 40) if *version == OP_PUSHNUM_3.to_u8() => StakeKind::Unbonding,
            _ => return None,
        };
        let program: &[u8; 40] = bytes.get(2..)?.try_into().ok()?;
        let (owner, delegate) = program.split_at(20);
        Some(Self {
            kind,
            owner: owner.try_into().ok()?,
            delegate: Delegate(delegate.try_into().ok()?),
        })
    }

    /// Returns the output script.
    pub fn script(&self) -> ScriptBuf {
        let version = match self.kind {
            StakeKind::Bonded => WitnessVersion::V2,
            StakeKind::Unbonding => WitnessVersion::V3,
        };
        let program = [self.owner, self.delegate.0].concat();
        let program = WitnessProgram::new(version, &program)
            .expect("witness programs of later versions have 2 to 40 bytes");
        ScriptBuf::new_witness_program(&program)
    }

    /// Returns the address.
    pub fn address(&self) -> Address {
        Address::from_script(&self.script(), NETWORK)
            .expect("witness programs of later versions have addresses")
    }

    /// Returns the same stake on its way out.
    #[must_use]
    pub fn unbonding(self) -> Self {
        Self {
            kind: StakeKind::Unbonding,
            ..self
        }
    }

    /// Returns what a signature of the owner covers in place of the script: P2WPKH of the owner,
    /// whose BIP143 script code is P2PKH of the same hash.
    pub(crate) fn signed_script(&self) -> ScriptBuf {
        ScriptBuf::new_p2wpkh(&WPubkeyHash::from_byte_array(self.owner))
    }
}

/// Returns the script of an output that carries data.
pub(crate) fn data_script(data: &[u8]) -> ScriptBuf {
    let mut push = bdk_wallet::bitcoin::script::PushBytesBuf::new();
    push.extend_from_slice(data)
        .expect("data of stake has 100 bytes at most");
    Builder::new()
        .push_opcode(bdk_wallet::bitcoin::opcodes::all::OP_RETURN)
        .push_slice(push)
        .into_script()
}

/// A stake output to be spent, with the transaction that made it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StakeCoin {
    /// The transaction.
    pub previous: Transaction,
    /// The output's index in it.
    pub vout: u32,
    /// Its stake.
    pub program: StakeProgram,
    /// Satoshis.
    pub amount_sat: u64,
}

impl StakeCoin {
    /// Takes an output of a transaction; `None` when it holds no stake.
    pub fn of(previous: &Transaction, vout: u32) -> Option<Self> {
        let output = previous.output.get(usize::try_from(vout).ok()?)?;
        let program = StakeProgram::of_script(&output.script_pubkey)?;
        Some(Self {
            program,
            amount_sat: output.value.to_sat(),
            vout,
            previous: previous.clone(),
        })
    }

    /// Returns where the coin is.
    pub fn outpoint(&self) -> bdk_wallet::bitcoin::OutPoint {
        bdk_wallet::bitcoin::OutPoint::new(self.previous.compute_txid(), self.vout)
    }

    /// Returns whether the output registers a validator or candidate.
    pub fn is_registration(&self) -> bool {
        self.program.kind == StakeKind::Bonded && self.vout == REGISTRATION_INDEX
    }

    /// Returns whether the output is a delegation or a vote.
    pub fn is_delegation(&self) -> bool {
        self.program.kind == StakeKind::Bonded && !self.is_registration()
    }

    /// Returns what the output registers, without a proof.
    pub fn registration(&self) -> Option<Registration> {
        let data = self
            .previous
            .output
            .first()
            .filter(|_| self.is_registration())?;
        Registration::of_script(&data.script_pubkey)
    }
}

/// Why something about stake was not understood.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StakeError {
    /// Neither a delegate hash nor a sealing key.
    #[error("invalid delegate (expected its hash in 40 hex digits, or its sealing key in 64)")]
    Delegate,
    /// Not an anchor.
    #[error("invalid anchor (expected 64 hex digits, as printed by `synod-validator key new`)")]
    Anchor,
    /// Not a candidate's name.
    #[error(
        "invalid candidate name (expected 1 to {MAX_NAME_BYTES} lowercase letters, digits, dots and dashes)"
    )]
    Name,
    /// Not a percentage.
    #[error("invalid commission (expected a whole percentage from 0 to 100)")]
    Commission,
    /// Not a proof, or that of another key.
    #[error(
        "invalid proof (expected 192 hex digits, as printed by `synod-validator key prove` for this key)"
    )]
    Proof,
}

impl StakeError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Delegate => "stake-delegate",
            Self::Anchor => "stake-anchor",
            Self::Name => "stake-name",
            Self::Commission => "stake-commission",
            Self::Proof => "stake-proof",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(kind: StakeKind) -> StakeProgram {
        StakeProgram {
            kind,
            owner: [1; 20],
            delegate: Delegate([2; 20]),
        }
    }

    #[test]
    fn stake_programs_round_trip_through_scripts_and_addresses() {
        for (kind, start) in [
            (StakeKind::Bonded, "bcrt1z"),
            (StakeKind::Unbonding, "bcrt1r"),
        ] {
            let program = program(kind);
            assert_eq!(StakeProgram::of_script(&program.script()), Some(program));
            assert_eq!(program.script().len(), 42);
            let address = program.address();
            assert!(address.to_string().starts_with(start), "{address}");
            assert_eq!(address.script_pubkey(), program.script());
        }
    }

    #[test]
    fn other_scripts_hold_no_stake() {
        let mut longer = program(StakeKind::Bonded).script().into_bytes();
        longer.push(0);
        let mut other_version = program(StakeKind::Bonded).script().into_bytes();
        other_version[0] = 0x54;
        for bytes in [
            longer,
            other_version,
            vec![0x52],
            vec![0x52, 40],
            Vec::new(),
        ] {
            assert_eq!(StakeProgram::of_script(&ScriptBuf::from(bytes)), None);
        }
    }

    #[test]
    fn a_delegate_is_parsed_from_a_public_key_or_its_hash() {
        // BIP341's generator point: HASH160 of the compressed key of secret 1.
        let key = "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
        let hash = "751e76e8199196d454941c45d1b3a323f1433bd6";
        assert_eq!(Delegate::parse(key), Delegate::parse(hash));
        assert_eq!(Delegate::parse(hash).expect("a hash").to_string(), hash);
        for bad in ["", "00", &"0".repeat(40), &"g".repeat(40), &hash[1..]] {
            assert_eq!(Delegate::parse(bad), Err(StakeError::Delegate), "{bad}");
        }
    }
}
