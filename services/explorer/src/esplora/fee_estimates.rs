//! `GET /fee-estimates`.

use std::collections::BTreeMap;

use axum::extract::State;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Get fee rates by confirmation target
///
/// The node's estimates in sat/vB, never below the minimum fee rate of its mempool. On a network without fees they are always 0.
#[utoipa::path(
    get,
    path = "/fee-estimates",
    operation_id = "getFeeEstimates",
    tag = "esplora",
    responses(
        (status = 200, description = "Fee rates in sat/vB by blocks.", body = BTreeMap<u16, f64>),
    ),
)]
pub(crate) async fn fee_estimates(State(explorer): State<Explorer>) -> HandlerResult {
    let estimates: BTreeMap<u32, f64> = explorer.fee_estimates().await?.estimates;
    Reply::json(&estimates, CachePolicy::Revalidate)
}
