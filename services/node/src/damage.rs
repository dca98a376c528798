//! Damaged data: the warning about it, and the repair of blocks in a running node.

use std::io::{self, ErrorKind};
use std::path::Path;

use bytes::Bytes;
use synod_node_core::{BlockCopy, HeaderRecord};
use synod_primitives::BlockHash;
use synod_service::ApiError;
use synod_service::atomic_file::{self, Mode};
use synod_sqlite::{Reader, StoreError};

use crate::http::error;
use crate::state::AppState;

/// The file with the hashes of damaged blocks, one per line. It is only a hint: the node reads each of them again.
pub(crate) const LIST_FILE: &str = "damaged-blocks";

/// Returns the warning for the operator, if any damage is known.
pub(crate) fn warning(state: &AppState) -> Option<String> {
    let damage = state.reader.damage();
    let blocks = damage.blocks();
    // Blocks come first, since a rebuild needs them.
    let Some(first) = blocks.first() else {
        let fault = damage.derived()?;
        let remedy = if state.chain.prune_height().is_some() {
            "a pruned node cannot be rebuilt, so restore a backup or sync into a new data directory"
        } else {
            "restart the node with --reindex"
        };
        return Some(format!("A read failed because {fault}; {remedy}"));
    };
    Some(format!(
        "The stored block {first} is damaged ({} in all); add a peer that has it, submit it to POST /v1/blocks, \
         or stop the node and run `synod-node repair` with a backup",
        blocks.len()
    ))
}

/// Reads a block again; returns its header if it is damaged.
pub(crate) async fn find_damaged(
    reader: &Reader,
    hash: BlockHash,
) -> Result<Option<HeaderRecord>, StoreError> {
    if let Some(record) = reader.find_header(hash).await?
        && let Err(error) = reader.block(hash).await
    {
        return error.damaged_block().map(|_| Some(record)).ok_or(error);
    }
    reader.damage().remove_block(hash);
    Ok(None)
}

/// Overwrites a damaged block with bytes from an untrusted source.
///
/// # Errors
/// They are not that block, or the chain thread is unavailable.
pub(crate) async fn replace_block(
    state: &AppState,
    record: &HeaderRecord,
    raw: &Bytes,
) -> Result<(), ApiError> {
    let copy = BlockCopy::validate(raw, record, &state.rules).map_err(error::refused)?;
    let replaced = state
        .chain
        .run(move |node, _| node.chain_mut().replace_block(&copy));
    replaced.await.map_err(error::unavailable)?;
    state
        .reader
        .block(record.hash)
        .await
        .map_err(error::store)?;
    state.reader.damage().remove_block(record.hash);
    tracing::info!(height = record.height.0, hash = %record.hash, "repaired a damaged block");
    Ok(())
}

/// Reads the blocks that were last known to be damaged.
pub(crate) fn load_list(data: &Path) -> Vec<BlockHash> {
    let text = synod_input::read_text(data.join(LIST_FILE)).unwrap_or_default();
    text.lines().filter_map(|line| line.parse().ok()).collect()
}

/// Saves the damaged blocks for the next start; a failure is only logged.
pub(crate) fn save_list(data: &Path, blocks: &[BlockHash]) {
    let path = data.join(LIST_FILE);
    if let Err(error) = write_list(&path, blocks) {
        tracing::warn!(%error, path = %path.display(), "could not save the list of damaged blocks");
    }
}

fn write_list(path: &Path, blocks: &[BlockHash]) -> io::Result<()> {
    if blocks.is_empty() {
        return match std::fs::remove_file(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        };
    }
    let lines: Vec<String> = blocks.iter().map(|hash| format!("{hash}\n")).collect();
    atomic_file::replace(path, lines.concat().as_bytes(), Mode::Private)
}
