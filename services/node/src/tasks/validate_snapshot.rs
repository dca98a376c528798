//! Validates the snapshot that the node started from, while the node already serves.
//!
//! A second chain starts from the genesis block. Its blocks come from peers and are verified
//! completely. At the snapshot's block its coins, and under proof of stake the state of its engine,
//! have to equal those of the snapshot. Then the second chain is deleted; if they differ, the node stops,
//! since what it served was wrong. (Bitcoin Core calls this background validation.)

mod history;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use arc_swap::ArcSwapOption;
use bytes::Bytes;
use synod_service::Shutdown;
use synod_sqlite::Reader;

use super::download::{BLOCKS_PER_REQUEST, download};
use crate::config::NodeConfig;
use crate::state::AppState;
use crate::tools::snapshot::Record;
use history::HistoryChain;

/// The directory of the second chain, inside the data directory.
const DIRECTORY: &str = "background";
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

/// Validates the snapshot until that is done or shutdown begins.
///
/// # Errors
/// The snapshot is wrong, or the storage of the second chain failed. Shutdown has begun.
pub(super) async fn run(config: NodeConfig, state: AppState, shutdown: Shutdown) -> Result<()> {
    let Some(snapshot) = state.snapshot.load_full() else {
        return Ok(());
    };
    if snapshot.record.is_validated {
        return Ok(());
    }
    let directory = config.data.join(DIRECTORY);
    let validated = validate(config, &state, &snapshot, &shutdown).await;
    match validated {
        Ok(false) => Ok(()),
        Ok(true) => finish(&state, snapshot.record, &directory).await,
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
    Ok(())
}

/// Verifies all blocks up to the snapshot's; returns false when shutdown begins before.
async fn validate(
    config: NodeConfig,
    state: &AppState,
    snapshot: &SnapshotState,
    shutdown: &Shutdown,
) -> Result<bool> {
    let mut history = HistoryChain::open(config, state).await?;
    let record = snapshot.record;
    let mut requests = 0u64;
    let is_done = loop {
        let height = history.height();
        snapshot.checked.store(height.0, Ordering::Release);
        if height >= record.height {
            break true;
        }
        if shutdown.is_stopping() {
            break false;
        }
        let left = (record.height.0 - height.0) as usize;
        let wanted = state
            .reader
            .active_chain(height.next(), left.min(BLOCKS_PER_REQUEST))
            .await?;
        let blocks = download(state, &wanted, height, requests).await;
        requests += 1;
        if !history.submit(blocks).await? {
            tokio::select! {
                () = shutdown.stopping() => {}
                () = tokio::time::sleep(RETRY_DELAY) => {}
            }
        }
    };
    if is_done {
        let engine_state = state.reader.record(Record::ENGINE_STATE).await?;
        let engine_state = engine_state.filter(|it| !it.is_empty());
        history.compare_and_close(record, engine_state).await?;
    } else {
        history.close().await?;
    }
    Ok(is_done)
}
