//! `GET /api/v1/transaction-times`.

use axum::extract::State;

use super::txids::{TxIdsQuery, Txids};
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Get when transactions were first seen
///
/// Unix seconds in request order; 0 for transactions that are not in the mempool.
#[utoipa::path(
    get,
    path = "/transaction-times",
    operation_id = "getTransactionTimes",
    tag = "mempool-v1",
    params(TxIdsQuery),
    responses((status = 200, description = "The times.", body = Vec<i64>)),
)]
pub(crate) async fn transaction_times(
    State(explorer): State<Explorer>,
    Txids(txids): Txids,
) -> HandlerResult {
    let pool = explorer.snapshot().await?.pool;
    let times = txids
        .iter()
        .map(|txid| pool.get(txid).map_or(0, |entry| entry.seen_at));
    Reply::json(&times.collect::<Vec<i64>>(), CachePolicy::Revalidate)
}
