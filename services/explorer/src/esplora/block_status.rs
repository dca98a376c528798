//! `GET /block/{hash}/status`.

use axum::extract::{Path, State};
use serde::Serialize;
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// The status of a block.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockStatus)]
pub(crate) struct BlockStatusBody {
    /// True on the active chain.
    in_best_chain: bool,
    /// The height; null for a block that is not on the active chain.
    height: Option<u32>,
    /// The next block of the active chain; null at the tip.
    next_best: Option<String>,
    /// True when the explorer has the block.
    known: bool,
    /// True for a stale block, which a reorganization disconnected.
    stale: bool,
}

/// Get the status of a block
///
/// An unknown block is reported as not on the active chain.
#[utoipa::path(
    get,
    path = "/block/{hash}/status",
    operation_id = "getBlockStatus",
    tag = "esplora",
    params(("hash" = String, Path, description = "The block's hash in hex.")),
    responses(
        (status = 200, description = "The status.", body = BlockStatusBody),
    ),
)]
pub(crate) async fn block_status(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let hash = parse::block_hash(&hash)?;
    let mut snapshot = explorer.snapshot().await?;
    // Speed: clients that wait for a new block usually request the tip.
    if hash == snapshot.tip.hash {
        let body = BlockStatusBody {
            in_best_chain: true,
            height: Some(snapshot.tip.height),
            next_best: None,
            known: true,
            stale: false,
        };
        return Reply::json(&body, CachePolicy::Revalidate);
    }
    let record = snapshot.block(hash).await?;
    let active = record.as_ref().filter(|record| record.stale.is_none());
    let next_best = match active {
        Some(record) => snapshot
            .next_block(record)
            .await?
            .map(|next| next.to_string()),
        None => None,
    };
    let body = BlockStatusBody {
        in_best_chain: active.is_some(),
        height: active.map(|record| record.height),
        next_best,
        known: record.is_some(),
        stale: record.as_ref().is_some_and(|record| record.stale.is_some()),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
