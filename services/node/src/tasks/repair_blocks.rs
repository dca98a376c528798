//! Downloads damaged blocks again.

use std::path::PathBuf;
use std::time::Duration;

use synod_primitives::BlockHash;
use tokio::time::sleep;

use super::download::download;
use crate::damage;
use crate::state::AppState;

/// The pause between two rounds.
const INTERVAL: Duration = Duration::from_secs(1);

/// Repairs blocks until shutdown, and keeps the list of those that remain in the data directory.
pub(super) async fn run(state: AppState, data: PathBuf) {
    let known = state.reader.damage();
    let mut saved = damage::load_list(&data);
    for hash in &saved {
        known.insert_block(*hash);
    }
    while !state.shutdown.is_stopping() {
        tokio::select! {
            () = state.shutdown.stopping() => {}
            () = round(&state) => {}
        }
        let blocks = known.blocks();
        if blocks != saved {
            damage::save_list(&data, &blocks);
            saved = blocks;
        }
    }
}

/// Repairs blocks up to the first failure. Order and peers are random, so that no block or peer holds up the others.
async fn round(state: &AppState) {
    let mut blocks = state.reader.damage().blocks();
    blocks.sort_by_cached_key(|_| random());
    for hash in blocks {
        if !repair(state, hash).await {
            break;
        }
    }
    sleep(INTERVAL).await;
}

/// Requests a block from one peer; returns whether it is no longer damaged.
async fn repair(state: &AppState, hash: BlockHash) -> bool {
    let record = match damage::find_damaged(&state.reader, hash).await {
        Ok(Some(record)) => record,
        other => return other.is_ok(),
    };
    let parent = record.height.previous().unwrap_or_default();
    let Some(raw) = download(state, &[hash], parent, random()).await.pop() else {
        return false;
    };
    let replaced = damage::replace_block(state, &record, &raw).await;
    if let Err(error) = &replaced {
        tracing::debug!(%hash, error = %error.problem().detail, "a peer's copy did not repair a block");
    }
    replaced.is_ok()
}

fn random() -> u64 {
    getrandom::u64().unwrap_or_default()
}
