//! `GET /block/{hash}/txids`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// List the transaction ids of a block
///
/// All of them, in the block's order.
#[utoipa::path(
    get,
    path = "/block/{hash}/txids",
    operation_id = "listBlockTxids",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
    ),
    responses(
        (status = 200, description = "The ids.", body = Vec<String>),
        NotFound,
    ),
)]
pub(crate) async fn block_txids(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    let txids = snapshot.txids(&record).await?;
    Reply::json(&txids, CachePolicy::Immutable)
}
