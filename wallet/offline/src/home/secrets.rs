//! The swap secrets that were made in a directory and have not left it (ADR 46). Each has a file, named by its SHA256.
//! The file is empty, or names the one wallet that the secret was made for.

use std::{fs, path::PathBuf};

use synod_wallet_core::{
    bitcoin::hashes::sha256,
    contract::{ContractFile, Secret},
    keystore::create_private_file,
};

use super::{Home, UNPUBLISHED_ENDING};
use crate::exit::Failure;

/// The unpublished secrets of all wallet directories that a program knows.
#[derive(Debug, Clone)]
pub struct Unpublished(Vec<Home>);

impl Unpublished {
    /// Takes the directories.
    pub fn of(homes: impl IntoIterator<Item = Home>) -> Self {
        Self(Vec::from_iter(homes))
    }

    /// Returns whether the secret with this SHA256 was made here, and is known to no server and no other party.
    pub fn contains(&self, hash: sha256::Hash) -> bool {
        self.0.iter().any(|home| home.secret_record(hash).exists())
    }

    /// Returns whether the secret with this SHA256 is unpublished, and was not made for another wallet.
    ///
    /// Security: both parties of a swap may have wallets in one service.
    pub fn is_kept_by(&self, wallet: &str, hash: sha256::Hash) -> bool {
        let records = self
            .0
            .iter()
            .map(|home| synod_input::read(home.secret_record(hash)));
        records
            .flatten()
            .any(|maker| maker.is_empty() || maker == wallet.as_bytes())
    }

    /// Deletes the records of secrets that a wallet has although they were made for another, which has therefore disclosed them.
    pub fn forget_learnt_by(&self, wallet: &str, secrets: &[Secret]) {
        let is_learnt = |it: &&Secret| !self.is_kept_by(wallet, it.sha256());
        self.forget(secrets.iter().filter(is_learnt));
    }

    /// Deletes the records of secrets that others know, or are about to.
    pub fn forget<'a>(&self, secrets: impl IntoIterator<Item = &'a Secret>) {
        for secret in secrets {
            for home in &self.0 {
                // Correctness: most secrets have no record, and no failure here may stop a claim or a read.
                if fs::remove_file(home.secret_record(secret.sha256())).is_ok() {
                    let _ = fs::File::open(&home.dir).and_then(|it| it.sync_all());
                }
            }
        }
    }

    /// Finds a contract that any wallet of these directories has recorded.
    pub fn find_contract(&self, address: &str) -> Option<ContractFile> {
        let file = self.contracts().find(|it| it["address"] == address)?;
        ContractFile::parse(&file.to_string()).ok()
    }

    /// Returns the contract files that the wallets of these directories have recorded.
    pub fn contracts(&self) -> impl Iterator<Item = serde_json::Value> {
        self.0.iter().flat_map(Home::all_contracts)
    }
}

impl Home {
    /// Generates a secret, and durably records it as unpublished. Without a wallet it belongs to all of the directory.
    ///
    /// # Errors
    /// When the system gives no random bytes, or the record cannot be written.
    pub fn new_secret(&self, wallet: Option<&str>) -> Result<Secret, Failure> {
        let secret = Secret::random()?;
        self.make()?;
        let maker = wallet.unwrap_or_default().as_bytes();
        create_private_file(&self.secret_record(secret.sha256()), maker)?;
        Ok(secret)
    }

    /// Returns the unpublished secrets of this directory alone.
    pub fn unpublished(&self) -> Unpublished {
        Unpublished::of([self.clone()])
    }

    fn secret_record(&self, hash: sha256::Hash) -> PathBuf {
        self.dir.join(format!("{hash}{UNPUBLISHED_ENDING}"))
    }
}
