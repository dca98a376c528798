//! `synod-node verify`: checks the database against its checksums, and the last blocks against the consensus rules.

use anyhow::{Context, Result};
use synod_service::atomic_file::data_directory::check_user;
use synod_sqlite::{Options, Store, VerifyLevel, VerifyReport};

use super::check_database_exists;
use crate::app::{identity_of, open_node};
use crate::config::NodeConfig;
use crate::damage;

/// How much is checked; each level includes those below it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Level(u8);

impl Level {
    /// The highest level, which disconnects the last blocks and connects them again.
    pub const REPLAY: Self = Self(4);

    /// Makes a level of its number, 1 to 4.
    #[must_use]
    pub fn new(number: u8) -> Option<Self> {
        (1..=4).contains(&number).then_some(Self(number))
    }

    fn of_store(self) -> VerifyLevel {
        match self.0 {
            1 => VerifyLevel::Structure,
            2 => VerifyLevel::Blocks,
            _ => VerifyLevel::Everything,
        }
    }
}

/// Checks the database at the given `level`. On the highest level this connects the last
/// `blocks` blocks again, with all scripts.
///
/// # Errors
/// There is no database, or it cannot be opened or read. Damage is not an error but in the report.
pub async fn run(config: &NodeConfig, level: Level, blocks: u32) -> Result<VerifyReport> {
    check_database_exists(config)?;
    let spec = config.spec()?;
    let mut store = Store::open(&config.data, &identity_of(&spec), &Options::default()).await?;
    let mut report = store
        .maintenance
        .verify_level(level.of_store(), |step| tracing::info!(step, "checking"))
        .await?;
    if level.of_store() >= VerifyLevel::Blocks {
        match check_user(&config.data) {
            Err(error) if !report.damaged_blocks.is_empty() => {
                tracing::warn!(%error, "the list of damaged blocks was not saved");
            }
            _ => damage::save_list(&config.data, &report.damaged_blocks),
        }
    }
    store.close().await?;
    if level < Level::REPLAY || !report.is_sound() {
        return Ok(report);
    }
    let (mut node, reader, maintenance) = open_node(config, &spec).await?;
    let replayed = tokio::task::spawn_blocking(move || node.chain_mut().recheck(blocks));
    match replayed.await.context("replaying")? {
        Ok(count) => tracing::info!(blocks = count, "connected again"),
        Err(error) => {
            report.faults += 1;
            report.listed.push(error.to_string());
        }
    }
    reader.close().await;
    maintenance.close().await?;
    Ok(report)
}
