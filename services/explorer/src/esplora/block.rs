//! `GET /block/{hash}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::bodies::BlockBody;
use crate::views::parse;

/// Get a block
///
/// Also finds stale blocks.
#[utoipa::path(
    get,
    path = "/block/{hash}",
    operation_id = "getBlock",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
    ),
    responses(
        (status = 200, description = "The block.", body = BlockBody),
        NotFound,
    ),
)]
pub(crate) async fn block(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    Reply::json(&BlockBody::of(&record), CachePolicy::Immutable)
}
