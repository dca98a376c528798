//! `GET /blocks`, `GET /blocks/{start}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::bodies::BlockBody;

/// List the ten latest blocks
///
/// From the tip down.
#[utoipa::path(
    get,
    path = "/blocks",
    operation_id = "listLatestBlocks",
    tag = "esplora",
    responses(
        (status = 200, description = "The blocks.", body = Vec<BlockBody>),
    ),
)]
pub(crate) async fn latest_blocks(State(explorer): State<Explorer>) -> HandlerResult {
    list(&explorer, None).await
}

/// List ten blocks from a height down
#[utoipa::path(
    get,
    path = "/blocks/{start}",
    operation_id = "listBlocks",
    tag = "esplora",
    params(
        ("start" = String, Path, description = "The height to go down from; anything else is the tip."),
    ),
    responses(
        (status = 200, description = "The blocks.", body = Vec<BlockBody>),
        NotFound,
    ),
)]
pub(crate) async fn blocks_from(
    State(explorer): State<Explorer>,
    Path(start): Path<String>,
) -> HandlerResult {
    list(&explorer, start.parse().ok()).await
}

/// Blocks in one response.
const PAGE: u32 = 10;

async fn list(explorer: &Explorer, start: Option<u32>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let start = start.unwrap_or(snapshot.tip.height);
    if start > snapshot.tip.height {
        return Err(Refusal::missing("Block not found"));
    }
    let records = snapshot.reader.blocks_down_from(start, PAGE).await?;
    let blocks: Vec<BlockBody> = records.iter().map(BlockBody::of).collect();
    Reply::json(&blocks, CachePolicy::Revalidate)
}
