//! `GET /mempool/recent`.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::pool::PoolView;
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Transactions in one response.
const PAGE: usize = 10;

/// A recent mempool transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = RecentTx)]
pub(crate) struct RecentBody {
    /// Its id.
    txid: String,
    /// Its fee in satoshis.
    fee: i64,
    /// Its virtual bytes.
    vsize: u64,
    /// Its total input value in satoshis.
    value: i64,
}

/// List the ten latest transactions in the mempool
///
/// The newest first.
#[utoipa::path(
    get,
    path = "/mempool/recent",
    operation_id = "listRecentTxs",
    tag = "esplora",
    responses(
        (status = 200, description = "The transactions.", body = Vec<RecentBody>),
    ),
)]
pub(crate) async fn mempool_recent(State(explorer): State<Explorer>) -> HandlerResult {
    let pool = explorer.snapshot().await?.pool;
    Reply::json(&RecentBody::list(&pool, PAGE), CachePolicy::Revalidate)
}

impl RecentBody {
    /// Lists the transactions that arrived last, the newest first.
    pub(crate) fn list(pool: &PoolView, limit: usize) -> Vec<Self> {
        let entries = pool.recent().take(limit);
        entries
            .map(|entry| Self {
                txid: entry.transaction.txid().to_string(),
                fee: entry.fee_sat,
                vsize: entry.vsize(),
                value: entry.prevouts.iter().map(|output| output.value.sat()).sum(),
            })
            .collect()
    }
}
