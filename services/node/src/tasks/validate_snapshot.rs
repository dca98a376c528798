//! Validates the snapshot that the node started from, while the node already serves.
//!
//! A second chain starts from the genesis block. Its blocks come from peers and are verified
//! completely. At the snapshot's block its coins, and under proof of stake the state of its engine,
//! have to equal those of the snapshot. Then its blocks are copied to the node, and it is deleted. If they differ,
//! the node stops, since what it served was wrong. (Bitcoin Core calls this background validation.)

mod history;
mod keep;
mod stale;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use arc_swap::ArcSwapOption;
use bytes::Bytes;
use synod_primitives::{BlockHash, Height};
use synod_service::Shutdown;
use synod_sqlite::Reader;

use super::download::{BLOCKS_PER_REQUEST, download};
use crate::config::NodeConfig;
use crate::state::AppState;
use crate::tools::snapshot::Record;
use history::HistoryChain;
pub(crate) use stale::StaleSnapshot;

/// The directory of the second chain, inside the data directory.
pub(crate) const DIRECTORY: &str = "background";
/// The most blocks that the second chain commits together, and the bytes after which no further ones are requested.
const BATCH_BLOCKS: u32 = 1024;
const BATCH_BYTES: usize = 4 << 20;
/// The delay before a retry when none had the next blocks.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// The snapshot that a node started from, and how far it is validated.
#[derive(Debug)]
pub(crate) struct SnapshotState {
    /// The snapshot.
    pub(crate) record: Record,
    /// The height up to which the blocks below it are validated.
    pub(crate) checked: AtomicU32,
}

/// The state of the snapshot as task and routes share it; empty for nodes that started without one.
pub(crate) type SharedSnapshot = Arc<ArcSwapOption<SnapshotState>>;

/// Reads which snapshot the node started from.
///
/// # Errors
/// The store failed, or the record is damaged.
pub(crate) async fn load(reader: &Reader) -> Result<SharedSnapshot> {
    let shared = SharedSnapshot::default();
    if let Some(bytes) = reader.record(Record::NAME).await? {
        let record = Record::decode(&bytes).context("the record of the snapshot is damaged")?;
        shared.store(Some(Arc::new(SnapshotState {
            record,
            checked: AtomicU32::new(0),
        })));
    }
    Ok(shared)
}

/// Validates the snapshot until that is done or shutdown begins; a second time if the node lacks its history.
///
/// # Errors
/// The snapshot is wrong or a [`StaleSnapshot`], or the storage of the second chain failed. Shutdown has begun.
pub(super) async fn run(config: NodeConfig, state: AppState, shutdown: Shutdown) -> Result<()> {
    let Some(snapshot) = state.snapshot.load_full() else {
        return Ok(());
    };
    let (record, directory) = (snapshot.record, config.data.join(DIRECTORY));
    if record.is_validated {
        if keep::missing(&state, record.height, config.prune.is_some()).is_none() {
            // An interrupted second validation may have left its chain.
            let _ = std::fs::remove_dir_all(&directory);
            return Ok(());
        }
        tracing::info!("fetching the blocks below the snapshot again");
    }
    let validated = validate(config, &state, &snapshot).await;
    match validated {
        Ok(false) => Ok(()),
        Ok(true) => finish(&state, record, &directory).await,
        Err(error) if record.is_validated && !error.is::<StaleSnapshot>() => {
            tracing::warn!(
                "the blocks below the snapshot stay missing until the next start: {error:#}"
            );
            Ok(())
        }
        Err(error) => {
            tracing::error!("{error:#}");
            shutdown.begin();
            Err(error)
        }
    }
}

/// Records that the snapshot is valid, and deletes the second chain.
async fn finish(state: &AppState, record: Record, directory: &Path) -> Result<()> {
    let record = Record {
        is_validated: true,
        ..record
    };
    let value = record.encode();
    state
        .chain
        .run(move |node, _| {
            node.set_record(Record::NAME, value)?;
            node.set_record(Record::ENGINE_STATE, Bytes::new())
        })
        .await
        .context("recording that the snapshot is valid")?;
    state.snapshot.store(Some(Arc::new(SnapshotState {
        record,
        checked: AtomicU32::new(record.height.0),
    })));
    std::fs::remove_dir_all(directory).context("deleting the second chain")?;
    tracing::info!(height = record.height.0, "the snapshot is validated");
    // Peers learn of the blocks, and a branch that forks below the snapshot is requested again.
    state.peers.registry().ping();
    Ok(())
}

/// Validates the snapshot and keeps its history; returns false when shutdown begins before.
async fn validate(config: NodeConfig, state: &AppState, snapshot: &SnapshotState) -> Result<bool> {
    let (record, prunes) = (snapshot.record, config.prune.is_some());
    let mut history = HistoryChain::open(config, state).await?;
    let validated = async {
        if !verify_blocks(state, &mut history, snapshot).await? {
            return Ok(false);
        }
        if record.is_validated {
            // The node may have left the snapshot's block since.
            history.flush(None).await?;
        } else {
            let reader = state.reader.clone().for_storage();
            let engine_state = reader.record(Record::ENGINE_STATE).await?;
            history
                .compare(record, engine_state.filter(|it| !it.is_empty()))
                .await?;
        }
        keep::copy_blocks(state, &history.reader, record.height, prunes).await
    };
    let validated = validated.await;
    let closed = history.close().await;
    validated.and_then(|is_done| closed.map(|()| is_done))
}

/// Verifies all blocks up to the snapshot's, or the missing ones of a validated snapshot; returns false when shutdown begins before.
async fn verify_blocks(
    state: &AppState,
    history: &mut HistoryChain,
    snapshot: &SnapshotState,
) -> Result<bool> {
    let last = match state.chain.prune_height() {
        Some(lowest) if snapshot.record.is_validated => {
            Height(lowest.saturating_sub(1)).min(snapshot.record.height)
        }
        _ => snapshot.record.height,
    };
    let (mut turn, mut failures) = (0, 0);
    while !state.shutdown.is_stopping() {
        let height = history.height();
        snapshot.checked.store(height.0, Ordering::Release);
        if height >= last {
            return Ok(true);
        }
        let count = (last.0 - height.0).min(BATCH_BLOCKS);
        // Correctness: a timeout here stops the node, so clients must not be able to cause one.
        let reader = state.reader.clone().for_storage();
        let wanted = reader.active_chain(height.next(), count as usize).await?;
        let blocks = download_batch(state, &wanted, height, turn).await;
        turn += 1;
        if history.submit(blocks).await? {
            failures = 0;
            continue;
        }
        failures += 1;
        // Every peer has had its turn.
        if failures > state.peers.registry().connected_count()
            && let Some(missing) = wanted.first()
        {
            ensure!(
                !stale::is_stale(state, history, *missing).await?,
                StaleSnapshot
            );
            failures = 0;
        }
        tokio::select! {
            () = state.shutdown.stopping() => {}
            () = tokio::time::sleep(RETRY_DELAY) => {}
        }
    }
    Ok(false)
}

/// Downloads the first of the wanted blocks, as far as one peer delivers them and they fit a commit.
async fn download_batch(
    state: &AppState,
    wanted: &[BlockHash],
    tip: Height,
    turn: u64,
) -> Vec<Bytes> {
    let mut blocks = Vec::new();
    for hashes in wanted.chunks(BLOCKS_PER_REQUEST) {
        let expected = blocks.len() + hashes.len();
        blocks.extend(download(state, hashes, tip, turn).await);
        let bytes: usize = blocks.iter().map(Bytes::len).sum();
        if blocks.len() < expected || bytes >= BATCH_BYTES || state.shutdown.is_stopping() {
            break;
        }
    }
    blocks
}
