//! `GET /block/{hash}/raw`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// Get a raw block
#[utoipa::path(
    get,
    path = "/block/{hash}/raw",
    operation_id = "getBlockRaw",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
    ),
    responses(
        (status = 200, description = "The block in consensus encoding.", body = Vec<u8>, content_type = "application/octet-stream"),
        NotFound,
    ),
)]
pub(crate) async fn block_raw(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    Ok(Reply::bytes(
        snapshot.block_bytes(&record).await?,
        CachePolicy::Immutable,
    ))
}
