//! `GET /mempool`.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Mempool statistics.
#[derive(Serialize, ToSchema)]
#[schema(as = Mempool)]
pub(crate) struct MempoolBody {
    /// Transactions.
    count: usize,
    /// Their virtual bytes.
    vsize: u64,
    /// Their fees in satoshis.
    total_fee: i64,
    /// The fee histogram: pairs of a fee rate in sat/vB and the virtual bytes in its bucket, highest rate first.
    #[schema(value_type = Vec<[f64; 2]>)]
    fee_histogram: Vec<(f64, u64)>,
}

/// Get mempool statistics
#[utoipa::path(
    get,
    path = "/mempool",
    operation_id = "getMempool",
    tag = "esplora",
    responses(
        (status = 200, description = "Size, fees and the histogram of fee rates.", body = MempoolBody),
    ),
)]
pub(crate) async fn mempool(State(explorer): State<Explorer>) -> HandlerResult {
    let pool = explorer.snapshot().await?.pool;
    let body = MempoolBody {
        count: pool.len(),
        vsize: pool.vsize(),
        total_fee: pool.fees_sat(),
        fee_histogram: pool.histogram().bins(),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
