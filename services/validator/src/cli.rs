//! The command line.

mod key;
mod protection;
mod restore;
mod run;
mod settings;
mod signer;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use clap::{Args, Parser, Subcommand};
use synod_api::HashHex;
use synod_service::DataDir;
use synod_service::atomic_file::data_directory::check_user;

use crate::data_files::KEYS;
use crate::keys::{KeyFile, SealingKey, passphrase};
use crate::protection::{Protection, ProtectionError, ProtectionOptions, ProtectionPaths};
use crate::signer::LocalSigner;

/// The directory of founder keys, which belong to no chain yet and so have never signed.
const FOUNDER_KEYS: &str = "founder-keys";
/// The default data directory.
const DEFAULT_DATA: &str = ".synod-validator";

/// Seals blocks and signs votes for a Synod chain, and never what could be slashed.
#[derive(Debug, Parser)]
#[command(name = "synod-validator", version)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Request duties from nodes and sign them
    Run(settings::RunArguments),
    /// Hold keys and sign for validators on other machines
    Signer(settings::SignerArguments),
    /// Create, list and restore sealing keys
    #[command(subcommand)]
    Key(key::KeyCommand),
    /// Move the slashing protection between machines
    #[command(subcommand)]
    Protection(protection::ProtectionCommand),
}

impl Arguments {
    /// Runs the command.
    ///
    /// # Errors
    /// The cause of the failure, as one sentence.
    pub async fn run(self) -> Result<()> {
        match self.command {
            Command::Run(arguments) => run::run(arguments.settings()?).await,
            Command::Signer(arguments) => signer::run(arguments.settings()?).await,
            Command::Key(command) => command.run().await,
            Command::Protection(command) => command.run().await,
        }
    }
}

/// Where a command finds keys and protection.
#[derive(Debug, Clone, Args)]
struct DataArgs {
    /// The data directory
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA, env = "SYNOD_VALIDATOR_DATA")]
    data: PathBuf,
    /// The high-water file of the protection database [default: DIR.high-water]
    #[arg(long, value_name = "FILE", env = "SYNOD_VALIDATOR_HIGH_WATER")]
    high_water: Option<PathBuf>,
}

impl DataArgs {
    fn paths(&self) -> ProtectionPaths {
        paths(&self.data, self.high_water.as_deref())
    }

    /// Fails if the data directory is missing, since read-only commands must not create it.
    fn check_directory_exists(&self) -> Result<()> {
        if !self.data.is_dir() {
            bail!("data directory {} not found", self.data.display());
        }
        Ok(())
    }

    /// Locks the data directory for a command that may create files in it.
    fn lock(&self) -> Result<DataDir> {
        check_user(&self.data)?;
        Ok(DataDir::open(&self.data)?)
    }

    /// Locks the data directory and opens its existing protection database.
    async fn open(&self) -> Result<(DataDir, Protection)> {
        self.check_directory_exists()?;
        let data = self.lock()?;
        let paths = self.paths();
        let protection = open_existing(&paths, ProtectionOptions::default()).await?;
        Ok((data, protection))
    }
}

fn paths(data: &Path, high_water: Option<&Path>) -> ProtectionPaths {
    let own = ProtectionPaths::of_data(data);
    match high_water {
        Some(path) => ProtectionPaths {
            high_water: path.to_owned(),
            ..own
        },
        None => own,
    }
}

/// Opens the protection database, and fails if it is missing. A newly created one would not know
/// what the keys have signed.
async fn open_existing(paths: &ProtectionPaths, options: ProtectionOptions) -> Result<Protection> {
    paths.check_not_restoring()?;
    let chain_id = if options.accept_loss {
        Protection::chain_after_loss(paths).await?
    } else {
        Protection::chain_of(paths)?
    };
    match chain_id {
        Some(chain_id) => Ok(Protection::open(paths, chain_id, options).await?),
        None if paths.database.exists() => {
            Err(ProtectionError::HighWaterMissing(paths.high_water.clone()).into())
        }
        None if !KeyFile::read_all(&paths.database.with_file_name(KEYS))?.is_empty() => bail!(
            "the sealing keys have no slashing protection; import it with `synod-validator \
             protection import`, or if it is lost, run `synod-validator key restore`"
        ),
        None => bail!(
            "there is no sealing key yet; create one with `synod-validator key new`, activate a \
             founder's with `synod-validator key activate`, restore a key file with \
             `synod-validator key restore`, or import \
             the protection of remote keys with `synod-validator protection import`"
        ),
    }
}

/// Decrypts all key files, and returns a signer that uses them under `protection`.
async fn open_signer(
    data: &DataDir,
    protection: Protection,
    passphrase_file: Option<&Path>,
) -> Result<LocalSigner> {
    let files = KeyFile::read_all(&data.join(KEYS))?;
    if files.is_empty() {
        bail!("there is no sealing key yet; create one with `synod-validator key new`");
    }
    let passphrase = passphrase::read(passphrase_file)?;
    let keys = files.iter().map(|file| file.open(&passphrase));
    let keys = keys.collect::<Result<Vec<SealingKey>, _>>()?;
    Ok(LocalSigner::new(keys, protection).await?)
}

/// Determines the chain id from the high-water file, `--chain-id` and the node, which must agree.
async fn chain_id(
    paths: &ProtectionPaths,
    stated: Option<HashHex>,
    node: Option<&str>,
) -> Result<[u8; 32]> {
    let known = Protection::chain_of(paths)?.map(HashHex::from_bytes);
    let asked = match node {
        Some(root) => {
            let chain = synod_api::NodeClient::new(root)?.chain().await;
            Some(chain.with_context(|| format!("the node {root}"))?.chain_id)
        }
        None => None,
    };
    let mut sources = [known, stated, asked].into_iter().flatten();
    let Some(first) = sources.next() else {
        bail!("specify the key's chain: --node URL or --chain-id HEX");
    };
    if let Some(other) = sources.find(|it| *it != first) {
        bail!("the chain {other} is not {first}, to which the protection database belongs");
    }
    Ok(first.to_bytes())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_consistent_and_takes_no_passphrase() {
        Arguments::command().debug_assert();
        for words in [
            &["synod-validator", "run", "--passphrase", "secret"][..],
            &["synod-validator", "key", "new", "--passphrase=secret"],
        ] {
            assert!(Arguments::try_parse_from(words).is_err());
        }
    }
}
