//! The methods that return headers.

use serde_json::{Value, json};
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::{hex, merkle};

use super::message::{Params, RpcError, RpcResult, format_hash};
use super::session::Session;
use super::version::Version;

/// Headers in one response.
const MAX_HEADERS: u32 = 2016;
/// The highest checkpoint; the first proof reads the hashes of all blocks up to it.
const MAX_CHECKPOINT: u32 = 100_000;

impl Session {
    pub(super) async fn subscribe_headers(&mut self) -> RpcResult {
        let mut snapshot = self.snapshot().await?;
        self.subscriptions.add_headers(&mut snapshot).await
    }

    pub(super) async fn header(&mut self, params: &Params) -> RpcResult {
        let height = params.required(0, "height")?;
        let checkpoint = params.optional(1, "cp_height")?.unwrap_or(0);
        let mut snapshot = self.snapshot().await?;
        let block = snapshot.reader.block_at(height).await?;
        let block = block.ok_or_else(|| RpcError::bad(format!("height {height} out of range")))?;
        let header = json!(hex::encode(block.header.encode()));
        if checkpoint == 0 {
            return Ok(header);
        }
        let mut result = checkpoint_proof(&mut snapshot, height, checkpoint).await?;
        result["header"] = header;
        Ok(result)
    }

    pub(super) async fn headers(&mut self, params: &Params) -> RpcResult {
        let start: u32 = params.required(0, "start_height")?;
        let count = params.required::<u32>(1, "count")?.min(MAX_HEADERS);
        let checkpoint = params.optional(2, "cp_height")?.unwrap_or(0);
        let mut snapshot = self.snapshot().await?;
        let headers = snapshot.reader.headers_from(start, count).await?;
        let mut result = if checkpoint == 0 || headers.is_empty() {
            json!({})
        } else {
            let last = (start + count - 1).min(snapshot.tip.height);
            checkpoint_proof(&mut snapshot, last, checkpoint).await?
        };
        result["count"] = headers.len().into();
        result["max"] = MAX_HEADERS.into();
        let headers = headers.iter().map(|header| hex::encode(header.encode()));
        if self.version >= Some(Version::V1_6) {
            result["headers"] = headers.collect();
        } else {
            result["hex"] = headers.collect::<String>().into();
        }
        Ok(result)
    }
}

/// Proves a header's place in the Merkle tree of all block hashes up to a checkpoint.
async fn checkpoint_proof(snapshot: &mut Snapshot, height: u32, checkpoint: u32) -> RpcResult {
    let highest = snapshot.tip.height.min(MAX_CHECKPOINT);
    if !(height..=highest).contains(&checkpoint) {
        let message =
            format!("cp_height {checkpoint} out of range (expected {height} to {highest})");
        return Err(RpcError::bad(message));
    }
    let (root, branch) = snapshot.reader.header_proof(height, checkpoint).await?;
    let branch: Value = branch.into_iter().map(format_hash).collect();
    Ok(json!({ "root": format_hash(root), "branch": branch }))
}

/// Returns the Merkle branch of a leaf, from the leaf up.
pub(super) fn format_branch(leaves: Vec<[u8; 32]>, position: usize) -> Value {
    let branch = merkle::branch(leaves, position);
    branch.into_iter().map(format_hash).collect()
}
