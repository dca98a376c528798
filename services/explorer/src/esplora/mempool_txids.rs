//! `GET /mempool/txids`.

use axum::extract::State;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// List the transaction ids in the mempool
///
/// In no particular order.
#[utoipa::path(
    get,
    path = "/mempool/txids",
    operation_id = "listMempoolTxids",
    tag = "esplora",
    responses(
        (status = 200, description = "The ids.", body = Vec<String>),
    ),
)]
pub(crate) async fn mempool_txids(State(explorer): State<Explorer>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    snapshot.reader.charge(snapshot.pool.len() / 4).await?;
    let txids: Vec<_> = snapshot
        .pool
        .entries()
        .map(|entry| entry.transaction.txid())
        .collect();
    Reply::json(&txids, CachePolicy::Revalidate)
}
