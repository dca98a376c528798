//! `GET /block-height/{height}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Get the hash of the block at a height
#[utoipa::path(
    get,
    path = "/block-height/{height}",
    operation_id = "getBlockHash",
    tag = "esplora",
    params(
        ("height" = u32, Path, description = "The block's height."),
    ),
    responses(
        (status = 200, description = "The hash.", body = String, content_type = "text/plain"),
        NotFound,
    ),
)]
pub(crate) async fn block_height(
    State(explorer): State<Explorer>,
    Path(height): Path<String>,
) -> HandlerResult {
    let height = parse::number(&height)?;
    let mut snapshot = explorer.snapshot().await?;
    let record = snapshot.reader.block_at(height).await?;
    let record = record.ok_or_else(|| Refusal::missing("Block not found"))?;
    Ok(Reply::text(record.hash, CachePolicy::Revalidate))
}
