//! `GET /api/v1/mining/blocks/timestamp/{timestamp}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::text;
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// The latest block at or before a timestamp.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockAtTime)]
pub(crate) struct BlockAtTimeBody {
    /// Its height.
    height: u32,
    /// Its hash.
    hash: String,
    /// Its time.
    #[schema(format = DateTime)]
    timestamp: String,
}

/// Get the latest block at or before a timestamp
///
/// Earlier timestamps than that of the genesis block return the genesis block.
#[utoipa::path(
    get,
    path = "/mining/blocks/timestamp/{timestamp}",
    operation_id = "getBlockAtTime",
    tag = "mempool-v1",
    params(("timestamp" = u32, Path, description = "The timestamp in Unix seconds.", example = 1_700_000_000)),
    responses((status = 200, description = "The block.", body = BlockAtTimeBody)),
)]
pub(crate) async fn block_at_time(
    State(explorer): State<Explorer>,
    Path(timestamp): Path<String>,
) -> HandlerResult {
    let time = parse::number(&timestamp)?;
    let mut snapshot = explorer.snapshot().await?;
    let block = snapshot.last_until(time).await?;
    let body = BlockAtTimeBody {
        height: block.height,
        hash: block.hash.to_string(),
        timestamp: text::iso_time(i64::from(block.header.time)),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
