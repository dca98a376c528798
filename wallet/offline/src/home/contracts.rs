//! The contracts that a wallet has a key in, stored beside it as a JSON array of contract files.
//!
//! A contract's script cannot be derived from seed words, so `balance`, `delete` and `backup` know it from here only.

use std::fs;

use serde_json::Value;
use synod_keyfile::{PrivateFileError, lock_private_file, read_private_file, replace_private_file};
use synod_wallet_core::{
    contract::{AccountKey, ContractFile, MAX_CONTRACT_FILE_BYTES},
    descriptors::Descriptors,
};

use super::{CONTRACTS_ENDING, Home, WalletName};
use crate::{
    commands::read_public_wallet,
    exit::{Exit, Failure},
};

/// The most contracts that are recorded for one wallet; further ones are used without being recorded.
pub const MAX_CONTRACTS: usize = 1000;

impl Home {
    /// Returns the contract files that are recorded for a wallet, oldest first.
    ///
    /// # Errors
    /// When the file cannot be read or is damaged.
    pub fn contracts(&self, name: &WalletName) -> Result<Vec<Value>, Failure> {
        let path = self.file(name, CONTRACTS_ENDING);
        let bytes = match read_private_file(&path, (MAX_CONTRACTS * MAX_CONTRACT_FILE_BYTES) as u64)
        {
            Err(PrivateFileError::NotFound(_)) => return Ok(Vec::new()),
            read => read?,
        };
        serde_json::from_slice(&bytes).map_err(|error| {
            let message = format!("{} is damaged: {error}", path.display());
            Failure::new(Exit::Internal, "wallet-dir", message)
                .hint("move it away; contracts are recorded again when their files are used")
        })
    }

    /// Returns the contract files of all wallets of the directory, also of those that have no other file in it.
    pub(super) fn all_contracts(&self) -> Vec<Value> {
        let entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| {
            WalletName::parse(entry.file_name().to_str()?.strip_suffix(CONTRACTS_ENDING)?).ok()
        });
        let files = names.flat_map(|name| self.contracts(&name).unwrap_or_default());
        files.collect()
    }

    /// Records a contract in every wallet of the directory that has one of its keys. Returns a warning for each wallet in
    /// which that failed; the contract remains usable.
    pub fn record_contract(&self, file: &ContractFile) -> Vec<String> {
        let wallets = self.wallets().unwrap_or_default().into_iter();
        let sides = wallets.filter_map(|(name, kind)| read_public_wallet(self, name, kind).ok());
        let failures = sides.filter_map(|it| self.record_in(&it.name, &it.descriptors, file));
        failures.collect()
    }

    /// As [`Self::record_contract`], for one wallet, which needs no keystore.
    pub fn record_in(
        &self,
        name: &WalletName,
        descriptors: &Descriptors,
        file: &ContractFile,
    ) -> Option<String> {
        let mut keys = file.contract.keys().values();
        AccountKey::of(descriptors).filter(|own| keys.any(|key| own.has(key)))?;
        let failure = self.add_contract(name, file.to_json()).err()?;
        Some(format!(
            "the contract was not recorded in wallet '{}', so its balance and backup omit it: {failure}",
            name.as_str()
        ))
    }

    fn add_contract(&self, name: &WalletName, contract: Value) -> Result<(), Failure> {
        let path = self.file(name, CONTRACTS_ENDING);
        let _lock = lock_private_file(&path)?;
        let mut all = self.contracts(name)?;
        if all.iter().any(|it| it["address"] == contract["address"]) {
            return Ok(());
        }
        if all.len() >= MAX_CONTRACTS {
            let message = format!("it has {MAX_CONTRACTS} contracts already");
            return Err(Failure::new(Exit::Refused, "contracts-too-many", message));
        }
        all.push(contract);
        let text = Value::Array(all).to_string();
        Ok(replace_private_file(&path, text.as_bytes())?)
    }
}
