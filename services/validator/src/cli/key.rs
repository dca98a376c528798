//! `synod-validator key ...`.

use std::fs;
use std::path::PathBuf;

use anyhow::{Result, bail, ensure};
use clap::{Args, Subcommand};
use synod_api::{HashHex, KeyHashHex};
use synod_primitives::hex;
use synod_seal::{OwnerHash, OwnerProof};
use synod_service::outln;

use super::restore::RestoreKeys;
use super::{DataArgs, FOUNDER_KEYS, KEYS, chain_id};
use crate::keys::{KeyFile, SealingKey, passphrase};
use crate::protection::{Protection, ProtectionError, ProtectionOptions};

#[derive(Debug, Subcommand)]
pub(super) enum KeyCommand {
    /// Create a sealing key and its slashing protection record
    New(NewKey),
    /// Assign the keys from `key new --founder` to their chain, once it exists
    Activate(ChainArgs),
    /// List the keys; no passphrase is needed
    List(DataArgs),
    /// Name the wallet that owns a key, for good; prints the --proof of `stake bond` and `stake renew`
    Prove(ProveOwner),
    /// Make keys safe to use after their machine or slashing protection was lost; the old machine must be off for good
    Restore(RestoreKeys),
}

#[derive(Debug, Args)]
pub(super) struct ProveOwner {
    #[command(flatten)]
    location: DataArgs,
    /// The wallet's owner hash, as `synod-wallet stake status` shows it
    #[arg(long, value_name = "HEX")]
    owner: KeyHashHex,
    /// The sealing key, if there are several
    #[arg(long, value_name = "HEX")]
    key: Option<HashHex>,
    /// Read the passphrase from the first line of this file
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(super) struct ChainArgs {
    #[command(flatten)]
    location: DataArgs,
    /// The chain that the key is for; by default that of --node
    #[arg(long, value_name = "HEX")]
    chain_id: Option<HashHex>,
    /// A node of the chain
    #[arg(long, value_name = "URL")]
    node: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct NewKey {
    #[command(flatten)]
    chain: ChainArgs,
    /// The chain is yet to be created; the key cannot sign before `key activate`
    #[arg(long, conflicts_with_all = ["chain_id", "node"])]
    founder: bool,
    /// Read the passphrase from the first line of this file
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl KeyCommand {
    pub(super) async fn run(self) -> Result<()> {
        match self {
            Self::New(new) => new.run().await,
            Self::Activate(chain) => activate(&chain).await,
            Self::List(location) => list(&location),
            Self::Prove(prove) => prove.run(),
            Self::Restore(restore) => restore.run().await,
        }
    }
}

impl ChainArgs {
    async fn open_protection(&self) -> Result<Protection> {
        let paths = self.location.paths();
        let chain_id = chain_id(&paths, self.chain_id, self.node.as_deref()).await?;
        Ok(Protection::open(&paths, chain_id, ProtectionOptions::default()).await?)
    }
}

impl NewKey {
    async fn run(self) -> Result<()> {
        let data = self.chain.location.lock()?;
        let (directory, protection) = if self.founder {
            let known = Protection::chain_of(&self.chain.location.paths())?;
            ensure!(
                known.is_none(),
                "this directory belongs to an existing chain; use another --data"
            );
            (data.join(FOUNDER_KEYS), None)
        } else {
            ensure!(
                !data.join(FOUNDER_KEYS).exists(),
                "run `synod-validator key activate` first"
            );
            (data.join(KEYS), Some(self.chain.open_protection().await?))
        };
        let files = KeyFile::read_all(&directory)?;
        let passphrase = if files.is_empty() {
            passphrase::read_new(self.passphrase_file.as_deref())?
        } else {
            passphrase::read(self.passphrase_file.as_deref())?
        };
        // All keys of a directory have one passphrase, so that one prompt opens them.
        if let Some(first) = files.first() {
            first.open(&passphrase)?;
        }
        let Some(key) = SealingKey::generate() else {
            bail!("the operating system has no randomness");
        };
        // Register the key before writing its file: a key file without a protection record would
        // look like a key whose signing history was lost.
        if let Some(protection) = protection {
            protection.register(&key.public()).await?;
            protection.close().await?;
        }
        let path = KeyFile::create(&directory, &key, &passphrase)?;
        let shown = key.describe();
        outln!("key       {}", shown.key);
        outln!("delegate  {}", shown.delegate);
        outln!("anchor    {}", shown.anchor);
        outln!("file      {}", path.display());
        Ok(())
    }
}

impl ProveOwner {
    /// Prints the ownership proof. It is not a slashable message, so this takes no lock and works
    /// while the validator runs.
    fn run(&self) -> Result<()> {
        self.location.check_directory_exists()?;
        let directory = self.location.data.display();
        let Some(chain_id) = Protection::chain_of(&self.location.paths())? else {
            bail!(
                "{directory} has no key for a chain; run `synod-validator key new`, or name its --high-water file"
            );
        };
        let mut files = KeyFile::read_all(&self.location.data.join(KEYS))?;
        files.retain(|file| self.key.is_none_or(|key| key == file.header().key));
        let [file] = files.as_slice() else {
            bail!(
                "{directory} has {} matching keys; name one from `synod-validator key list` with --key",
                files.len()
            );
        };
        let key = file.open(&passphrase::read(self.passphrase_file.as_deref())?)?;
        let signature = key.sign(&OwnerProof::digest(
            &chain_id,
            OwnerHash(self.owner.to_bytes()),
        ));
        outln!("proof     {}{}", file.header().key, hex::encode(signature));
        Ok(())
    }
}

/// Registers the founder keys with the slashing protection, and then moves them to the signer's key
/// directory.
async fn activate(chain: &ChainArgs) -> Result<()> {
    chain.location.check_directory_exists()?;
    let data = chain.location.lock()?;
    let files = KeyFile::read_all(&data.join(FOUNDER_KEYS))?;
    ensure!(
        !files.is_empty(),
        "{} has no key from `key new --founder` that is still inactive",
        data.path().display()
    );
    let protection = chain.open_protection().await?;
    for file in &files {
        match protection.register(&file.header().public()).await {
            // The key is already known if an earlier attempt was interrupted.
            Ok(()) | Err(ProtectionError::KnownKey(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let chain_id = HashHex::from_bytes(*protection.chain_id());
    protection.close().await?;
    fs::rename(data.join(FOUNDER_KEYS), data.join(KEYS))?;
    fs::File::open(data.path())?.sync_all()?;
    for file in files {
        outln!("{} signs for the chain {chain_id}", file.header().key);
    }
    Ok(())
}

fn list(location: &DataArgs) -> Result<()> {
    location.check_directory_exists()?;
    let read = |directory: &str| KeyFile::read_all(&location.data.join(directory));
    for file in [read(KEYS)?, read(FOUNDER_KEYS)?].concat() {
        let header = file.header();
        let delegate = header.public().delegate_hash();
        outln!(
            "{} delegate {delegate} anchor {}",
            header.key,
            header.anchor
        );
    }
    Ok(())
}
