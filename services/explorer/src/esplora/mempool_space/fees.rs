//! `GET /api/v1/fees/recommended` and `/api/v1/fees/precise`.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::fees::rate_within;
use crate::state::refusal::Refusal;

/// The confirmation target of payments without urgency.
const ECONOMY_BLOCKS: u32 = 144;

/// Fee rates to recommend, in whole sat/vB.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = RecommendedFees)]
pub(crate) struct FeesBody {
    /// For the next block.
    fastest_fee: u64,
    /// For the next two blocks.
    half_hour_fee: u64,
    /// For the next three blocks.
    hour_fee: u64,
    /// For low-priority transactions.
    economy_fee: u64,
    /// The minimum fee rate of the node's mempool.
    minimum_fee: u64,
}

/// Fee rates to recommend, in sat/vB.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PreciseFees)]
pub(crate) struct PreciseFeesBody {
    /// For the next block.
    fastest_fee: f64,
    /// For the next two blocks.
    half_hour_fee: f64,
    /// For the next three blocks.
    hour_fee: f64,
    /// For low-priority transactions.
    economy_fee: f64,
    /// The minimum fee rate of the node's mempool.
    minimum_fee: f64,
}

/// Get recommended fee rates
///
/// The node's estimates for 1, 2, 3 and 144 blocks and the minimum fee rate of its mempool, rounded up.
#[utoipa::path(
    get,
    path = "/fees/recommended",
    operation_id = "getRecommendedFees",
    tag = "mempool-v1",
    responses(
        (status = 200, description = "Fee rates in sat/vB.", body = FeesBody),
    ),
)]
pub(crate) async fn recommended(State(explorer): State<Explorer>) -> HandlerResult {
    let body = FeesBody::of(&explorer).await?;
    Reply::json(&body, CachePolicy::Revalidate)
}

/// Get recommended fee rates with decimals
///
/// The same as the recommended ones, to a thousandth of a satoshi.
#[utoipa::path(
    get,
    path = "/fees/precise",
    operation_id = "getPreciseFees",
    tag = "mempool-v1",
    responses(
        (status = 200, description = "Fee rates in sat/vB.", body = PreciseFeesBody),
    ),
)]
pub(crate) async fn precise(State(explorer): State<Explorer>) -> HandlerResult {
    let body = PreciseFeesBody::of(&explorer).await?;
    Reply::json(&body, CachePolicy::Revalidate)
}

impl PreciseFeesBody {
    async fn of(explorer: &Explorer) -> Result<Self, Refusal> {
        let fees = explorer.fee_estimates().await?;
        Ok(Self {
            fastest_fee: rate_within(&fees, 1),
            half_hour_fee: rate_within(&fees, 2),
            hour_fee: rate_within(&fees, 3),
            economy_fee: rate_within(&fees, ECONOMY_BLOCKS),
            minimum_fee: fees.minimum_sat_vb,
        })
    }
}

impl FeesBody {
    pub(super) async fn of(explorer: &Explorer) -> Result<Self, Refusal> {
        let fees = PreciseFeesBody::of(explorer).await?;
        let whole = |rate: f64| synod_explorer_index::text::whole(rate.ceil());
        Ok(Self {
            fastest_fee: whole(fees.fastest_fee),
            half_hour_fee: whole(fees.half_hour_fee),
            hour_fee: whole(fees.hour_fee),
            economy_fee: whole(fees.economy_fee),
            minimum_fee: whole(fees.minimum_fee),
        })
    }
}
