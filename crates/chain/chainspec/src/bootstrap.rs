//! The bootstrap: the key that seals a chain's first blocks, and the initial bonds.

use serde::{Deserialize, Serialize};
use synod_primitives::hex;

use crate::check::refuse;
use crate::{SpecError, StakeSettings};

/// The longest name of a candidate in bytes.
const MAX_CANDIDATE_NAME: usize = 19;

/// Who seals the bootstrap's blocks, and the bonds that they make.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BootstrapSeal {
    /// The X-only key that seals blocks 1 to H.
    pub key: [u8; 32],
    /// The bonds: the coinbase of block n makes the n-th.
    pub bonds: Vec<BootstrapBond>,
}

/// A bond that the chain starts with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BootstrapBond {
    /// HASH160 of the key that can unbond it.
    pub owner: [u8; 20],
    /// HASH160 of the key that it is delegated to.
    pub delegate: [u8; 20],
    /// The start of the delegate's hash chain.
    pub anchor: [u8; 32],
    /// Satoshis.
    pub amount_sat: u64,
    /// What voters call a candidate; may be empty.
    pub name: String,
    /// The validator's commission, 0 to 100.
    pub commission_percent: u8,
}

impl BootstrapSeal {
    /// Checks the bonds against what a block may pay and what makes a validator.
    pub(crate) fn check(
        &self,
        blocks: u32,
        subsidy_sat: u64,
        stake: &StakeSettings,
        has_names: bool,
    ) -> Result<(), SpecError> {
        let is_valid = |bond: &BootstrapBond| bond.amount_sat >= stake.min_bond_sat;
        refuse(
            !self.bonds.iter().any(is_valid),
            "the bootstrap needs a valid bond, so that a validator can seal the first slot",
        )?;
        let count = u32::try_from(self.bonds.len()).unwrap_or(u32::MAX);
        refuse(
            count > blocks,
            "there are more bootstrap.bonds than bootstrap.blocks",
        )?;
        for bond in &self.bonds {
            refuse(
                bond.amount_sat > subsidy_sat,
                "a bootstrap bond must not exceed the subsidy of its block",
            )?;
            refuse(
                bond.delegate == [0; 20],
                "a bootstrap bond's delegate must not be zero",
            )?;
            refuse(
                !has_names && !bond.name.is_empty(),
                "a bootstrap bond can have a name only under dpos",
            )?;
            refuse(
                bond.commission_percent > 100,
                "commission_percent must be 0 to 100",
            )?;
            refuse(
                bond.commission_percent > 0 && !stake.founding_terms().shares_rewards,
                "commission_percent needs rules_version = 2",
            )?;
            let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-');
            refuse(
                bond.name.len() > MAX_CANDIDATE_NAME || !bond.name.bytes().all(is_allowed),
                "a candidate's name must be at most 19 lower-case letters, digits, dots and dashes",
            )?;
        }
        let mut delegates: Vec<_> = self.bonds.iter().map(|bond| bond.delegate).collect();
        delegates.sort_unstable();
        refuse(
            delegates.windows(2).any(|pair| pair[0] == pair[1]),
            "two bootstrap bonds register the same delegate",
        )
    }

    pub(crate) fn encode_into(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.key);
        out.extend_from_slice(&(self.bonds.len() as u64).to_le_bytes());
        for bond in &self.bonds {
            out.extend_from_slice(&bond.owner);
            out.extend_from_slice(&bond.delegate);
            out.extend_from_slice(&bond.anchor);
            out.extend_from_slice(&bond.amount_sat.to_le_bytes());
            out.extend_from_slice(&(bond.name.len() as u64).to_le_bytes());
            out.extend_from_slice(bond.name.as_bytes());
        }
        if self.bonds.iter().any(|bond| bond.commission_percent > 0) {
            out.extend_from_slice(b"commission_percent");
            out.extend(self.bonds.iter().map(|bond| bond.commission_percent));
        }
    }
}

/// One of `[[bootstrap.bonds]]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BondFile {
    /// The HASH160 in hex of the key that can unbond it.
    owner: String,
    /// The HASH160 in hex of the key that seals for it, as `synod-validator key new` prints it.
    delegate: String,
    /// The start of the delegate's hash chain, as the same command prints it.
    anchor: String,
    /// Its satoshis, at most the subsidy of its block.
    amount_sat: u64,
    /// What voters call the candidate, under `dpos`: up to 19 lower-case letters, digits, dots and dashes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    name: String,
    /// The percentage of its rewards that the validator keeps before sharing them: 0 when absent, up to 100. Needs rules version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    commission_percent: Option<u8>,
}

impl From<&BootstrapBond> for BondFile {
    fn from(bond: &BootstrapBond) -> Self {
        Self {
            owner: hex::encode(bond.owner),
            delegate: hex::encode(bond.delegate),
            anchor: hex::encode(bond.anchor),
            amount_sat: bond.amount_sat,
            name: bond.name.clone(),
            commission_percent: (bond.commission_percent > 0).then_some(bond.commission_percent),
        }
    }
}

/// Reads who seals the bootstrap and the bonds that it makes.
pub(crate) fn bootstrap_seal(key: &str, bonds: &[BondFile]) -> Result<BootstrapSeal, SpecError> {
    let bond = |file: &BondFile| -> Result<BootstrapBond, SpecError> {
        Ok(BootstrapBond {
            owner: bytes(&file.owner)?,
            delegate: bytes(&file.delegate)?,
            anchor: bytes(&file.anchor)?,
            amount_sat: file.amount_sat,
            name: file.name.clone(),
            commission_percent: file.commission_percent.unwrap_or(0),
        })
    };
    Ok(BootstrapSeal {
        key: bytes(key)?,
        bonds: bonds.iter().map(bond).collect::<Result<_, _>>()?,
    })
}

fn bytes<const N: usize>(text: &str) -> Result<[u8; N], SpecError> {
    hex::decode_array(text).map_err(|_| {
        SpecError::Value("keys and anchors must be 64 hex digits, owner and delegate hashes 40")
    })
}
