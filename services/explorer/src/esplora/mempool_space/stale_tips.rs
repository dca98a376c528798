//! `GET /api/v1/stale-tips`.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;

use super::blocks::{self, ExtendedBody};
use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::Explorer;

/// Branches in one response.
const MAX_TIPS: u32 = 50;

/// The tip of a stale branch.
#[derive(Serialize, ToSchema)]
#[schema(as = StaleTip)]
pub(crate) struct StaleTipBody {
    /// Its height.
    height: u32,
    /// Its hash.
    hash: String,
    /// Blocks between it and the active chain.
    branchlen: u32,
    /// Always `valid-fork`: it was active once.
    status: &'static str,
    /// The block.
    stale: ExtendedBody,
    /// The block of the active chain at its height; null when the chain has not reached it again.
    canonical: Option<ExtendedBody>,
}

/// List stale chain tips
///
/// Up to 50 that this explorer saw, latest first. `X-Truncated: true` means that `/v1/reorgs` has older ones.
#[utoipa::path(
    get,
    path = "/stale-tips",
    operation_id = "listStaleTips",
    tag = "mempool-v1",
    responses((status = 200, description = "The chain tips.", body = Vec<StaleTipBody>)),
)]
pub(crate) async fn stale_tips(State(explorer): State<Explorer>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let mut bodies = Vec::new();
    let reorgs = snapshot.reader.reorgs(None, MAX_TIPS + 1).await?;
    for reorg in reorgs.iter().take(MAX_TIPS as usize) {
        let found = snapshot.block(reorg.old_tip).await?;
        // A branch that won again is no stale one.
        let Some(stale) = found.filter(|block| block.stale.is_some()) else {
            continue;
        };
        let names = &explorer.names;
        let canonical = match snapshot.reader.block_at(stale.height).await? {
            Some(record) => Some(blocks::extended(names, &mut snapshot, &record).await?),
            None => None,
        };
        bodies.push(StaleTipBody {
            height: stale.height,
            hash: stale.hash.to_string(),
            branchlen: reorg.depth,
            status: "valid-fork",
            stale: blocks::extended(names, &mut snapshot, &stale).await?,
            canonical,
        });
    }
    Reply::capped(&bodies, reorgs.len() > MAX_TIPS as usize)
}
