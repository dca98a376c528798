//! Contracts: `wsh` miniscript outputs guarded by keys, hash locks and timelocks.
//!
//! A contract is one descriptor of named, non-ranged keys. Its spending conditions are always derived from the descriptor:
//! one [`Branch`] for each set of conditions that satisfies it.

mod branch;
mod compile;
mod error;
mod file;
mod key;
mod limits;
mod lock;
mod notes;
mod script;
mod secret;
mod spend;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bdk_wallet::{
    bitcoin::{Address, PublicKey, ScriptBuf},
    miniscript::{
        DefiniteDescriptorKey, Descriptor, ForEachKey as _, ToPublicKey as _,
        descriptor::DescriptorType, miniscript::limits::MAX_STANDARD_P2WSH_SCRIPT_SIZE,
        policy::Liftable as _,
    },
};

pub(crate) use self::lock::misread_delay;
pub use self::{
    branch::Branch,
    compile::compile,
    error::ContractError,
    file::ContractFile,
    key::{AccountKey, CONTRACT_CHAIN, parse_key, parse_name},
    limits::{
        MAX_BRANCHES, MAX_CONTRACT_FILE_BYTES, MAX_CONTRACT_KEYS, MAX_CONTRACT_TEXT_BYTES,
        MAX_NAME_BYTES,
    },
    lock::{Clock, Timelock, Wait, parse_delay, parse_seconds},
    notes::Present,
    secret::{MAX_SECRET_FILE_BYTES, SECRET_BYTES, Secret, hide_secrets, shown_secrets},
    spend::{ContractCoin, MAX_CONTRACT_INPUTS, MAX_CONTRACT_SHARES, SpendPlan},
    template::{Template, TemplateValues},
};
use crate::{NETWORK, extended_key::is_too_deep};

/// An output that opens under certain conditions.
#[derive(Debug, Clone)]
pub struct Contract {
    descriptor: Descriptor<DefiniteDescriptorKey>,
    names: BTreeMap<String, DefiniteDescriptorKey>,
    branches: Vec<Branch>,
}

impl Contract {
    /// Takes a descriptor and the names of its keys.
    ///
    /// # Errors
    /// When it is not `wsh`, not sane by miniscript's rules, or beyond a limit.
    pub(crate) fn new(
        descriptor: Descriptor<DefiniteDescriptorKey>,
        names: BTreeMap<String, DefiniteDescriptorKey>,
    ) -> Result<Self, ContractError> {
        if !matches!(
            descriptor.desc_type(),
            DescriptorType::Wsh | DescriptorType::WshSortedMulti
        ) {
            return Err(ContractError::Kind);
        }
        if descriptor.for_any_key(|key| is_too_deep(key.as_descriptor_public_key())) {
            return Err(ContractError::Key(key::TOO_DEEP));
        }
        check_keys(&names)?;
        descriptor.sanity_check()?;
        let script = descriptor.explicit_script()?;
        if script.len() > MAX_STANDARD_P2WSH_SCRIPT_SIZE {
            return Err(ContractError::TooLarge);
        }
        let branches = branch::branches(&descriptor.lift()?, &names)?;
        Ok(Self {
            descriptor,
            names,
            branches,
        })
    }

    /// Returns the descriptor with its checksum.
    pub fn descriptor(&self) -> String {
        self.descriptor.to_string()
    }

    /// Returns the keys by their names.
    pub fn keys(&self) -> &BTreeMap<String, DefiniteDescriptorKey> {
        &self.names
    }

    /// Returns the ways to take the coins out.
    pub fn branches(&self) -> &[Branch] {
        &self.branches
    }

    /// Returns the branch of a name; the order of keys and the letter case do not matter.
    ///
    /// # Errors
    /// [`ContractError::UnknownBranch`] with the names that there are.
    pub fn branch(&self, name: &str) -> Result<&Branch, ContractError> {
        let sorted = |name: &str| {
            let name = name.trim().to_lowercase();
            let mut parts: Vec<String> = name.split('+').map(str::to_owned).collect();
            parts.sort_unstable();
            parts
        };
        let wanted = sorted(name);
        let mut all = self.branches.iter();
        let found = all.find(|branch| sorted(branch.name()) == wanted);
        found.ok_or_else(|| ContractError::UnknownBranch {
            name: name.to_owned(),
            known: self
                .branches
                .iter()
                .map(|it| it.name().to_owned())
                .collect(),
        })
    }

    /// Describes a delay that consensus reads differently than it is written, if there is one.
    pub fn misread_delay(&self) -> Option<String> {
        misread_delay(self.descriptor.lift().ok()?.relative_timelocks())
    }

    /// Returns the output script.
    pub fn script_pubkey(&self) -> ScriptBuf {
        self.descriptor.script_pubkey()
    }

    /// Returns the address.
    pub fn address(&self) -> Address {
        let address = self.descriptor.address(NETWORK);
        address.expect("every wsh output has an address")
    }
}

/// Refuses too many keys, and one key under two names.
fn check_keys(names: &BTreeMap<String, DefiniteDescriptorKey>) -> Result<(), ContractError> {
    if names.len() > MAX_CONTRACT_KEYS {
        return Err(ContractError::TooManyKeys);
    }
    let mut seen: BTreeMap<PublicKey, &String> = BTreeMap::new();
    for (name, key) in names {
        if let Some(other) = seen.insert(key.to_public_key(), name) {
            return Err(ContractError::SameKey(other.clone(), name.clone()));
        }
    }
    Ok(())
}
