//! `synod-node repair`: replaces damaged blocks with those of another data directory.
//!
//! The chain is not loaded, so this also works for a node that the damage keeps from starting.

use std::path::Path;

use anyhow::{Context, Result, anyhow, bail, ensure};
use synod_ledger::Rules;
use synod_node_core::BlockCopy;
use synod_primitives::BlockHash;
use synod_sqlite::{Options, ReadOnlyStore, Store, VerifyLevel};

use super::{check_database_exists, reindex};
use crate::app::identity_of;
use crate::config::NodeConfig;
use crate::damage;

/// Repairs all blocks that `source` has; returns their number.
///
/// # Errors
/// A database cannot be opened, or damage remains. Blocks that were repaired stay so.
pub async fn run(config: &NodeConfig, source: &Path) -> Result<usize> {
    check_database_exists(config)?;
    let spec = config.spec()?;
    let rules = Rules::from(&spec);
    let mut copies = ReadOnlyStore::open(source).await?;
    let mut store = Store::open(&config.data, &identity_of(&spec), &Options::default()).await?;
    let progress = |step: &'static str| tracing::info!(step, "checking");
    // Correctness: a write into damaged pages could destroy sound ones, and a damaged header hides the blocks after it.
    let structure = store
        .maintenance
        .verify_level(VerifyLevel::Structure, progress)
        .await?;
    if !structure.is_sound() {
        store.close().await?;
        bail!(
            "pages, headers or records of {} are damaged; repeat this command with --reindex",
            config.data.display()
        );
    }
    let mut report = store.maintenance.verify(progress).await?;
    let mut repaired = 0;
    for hash in &report.damaged_blocks {
        match replace(&mut store, &mut copies, *hash, &rules).await {
            Ok(()) => repaired += 1,
            Err(error) => tracing::warn!(%hash, %error, "a block was not repaired"),
        }
    }
    if repaired > 0 {
        report = store.maintenance.verify(progress).await?;
    }
    damage::save_list(&config.data, &report.damaged_blocks);
    copies.close().await?;
    store.close().await?;
    ensure!(
        report.damaged_blocks.is_empty(),
        "blocks repaired: {repaired}, still damaged: {}; try another source than {}, or start the node with a peer",
        report.damaged_blocks.len(),
        source.display()
    );
    ensure!(
        report.is_sound(),
        "blocks repaired: {repaired}, but other data is damaged; start the node with --reindex\n{report}"
    );
    Ok(repaired)
}

/// Rebuilds the database with the help of `source`; returns the number of blocks that were taken from it.
///
/// # Errors
/// As [`reindex::run`]; the old database then stays.
pub async fn rebuild(config: &NodeConfig, source: &Path) -> Result<usize> {
    let copies = ReadOnlyStore::open(source).await?;
    let report = reindex::run(config, Some(copies)).await?;
    damage::save_list(&config.data, &[]);
    Ok(report.copied)
}

async fn replace(
    store: &mut Store,
    copies: &mut ReadOnlyStore,
    hash: BlockHash,
    rules: &Rules,
) -> Result<()> {
    let record = store.reader.header(hash).await?;
    let raw = copies
        .block(hash)
        .await?
        .context("the source does not have it")?;
    let copy = BlockCopy::validate(&raw, &record, rules).map_err(|refusal| anyhow!("{refusal}"))?;
    Ok(store.writer.commit(&copy.to_batch()).await?)
}
