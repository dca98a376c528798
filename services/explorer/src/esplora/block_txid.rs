//! `GET /block/{hash}/txid/{index}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Get a transaction id by its position in a block
#[utoipa::path(
    get,
    path = "/block/{hash}/txid/{index}",
    operation_id = "getBlockTxid",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
        ("index" = u32, Path, description = "The position in the block, from 0."),
    ),
    responses(
        (status = 200, description = "The id.", body = String, content_type = "text/plain"),
        NotFound,
    ),
)]
pub(crate) async fn block_txid(
    State(explorer): State<Explorer>,
    Path((hash, index)): Path<(String, String)>,
) -> HandlerResult {
    let index = parse::number(&index)?;
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    let txids = snapshot.txids(&record).await?;
    let txid = txids.get(index as usize);
    let txid = txid.ok_or_else(|| Refusal::missing("tx index out of range"))?;
    Ok(Reply::text(txid, CachePolicy::Immutable))
}
