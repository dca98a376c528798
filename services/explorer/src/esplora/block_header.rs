//! `GET /block/{hash}/header`.

use axum::extract::{Path, State};
use synod_primitives::hex;

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// Get the header of a block in hex
#[utoipa::path(
    get,
    path = "/block/{hash}/header",
    operation_id = "getBlockHeader",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
    ),
    responses(
        (status = 200, description = "160 hex digits.", body = String, content_type = "text/plain"),
        NotFound,
    ),
)]
pub(crate) async fn block_header(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    Ok(Reply::text(
        hex::encode(record.header.encode()),
        CachePolicy::Immutable,
    ))
}
