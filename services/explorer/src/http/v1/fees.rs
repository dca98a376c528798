//! `GET /api/v1/fees/recommended` and `/api/v1/fees/precise`.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::pool::RecommendedFees;
use utoipa::ToSchema;

use crate::http::reply::{Answer, CachePolicy, Reply};
use crate::http::state::Explorer;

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
    /// For payments without urgency.
    economy_fee: u64,
    /// The lowest that is relayed.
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
    /// For payments without urgency.
    economy_fee: f64,
    /// The lowest that is relayed.
    minimum_fee: f64,
}

/// Get recommended fee rates
///
/// Medians of the projected blocks, or the minimum rate while those are less than half full.
#[utoipa::path(
    get,
    path = "/fees/recommended",
    operation_id = "getRecommendedFees",
    tag = "mempool-v1",
    responses(
        (status = 200, description = "Fee rates in sat/vB.", body = FeesBody),
    ),
)]
pub(crate) async fn recommended(State(explorer): State<Explorer>) -> Answer {
    let pool = explorer.snapshot().await?.pool;
    let body = FeesBody::of(&pool.projection().recommended());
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
pub(crate) async fn precise(State(explorer): State<Explorer>) -> Answer {
    let pool = explorer.snapshot().await?.pool;
    let fees = pool.projection().recommended();
    let precise = |rate: f64| (rate * 1000.0).ceil() / 1000.0;
    let body = PreciseFeesBody {
        fastest_fee: precise(fees.fastest),
        half_hour_fee: precise(fees.half_hour),
        hour_fee: precise(fees.hour),
        economy_fee: precise(fees.economy),
        minimum_fee: precise(fees.minimum),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

impl FeesBody {
    pub(super) fn of(fees: &RecommendedFees) -> Self {
        let whole = |rate: f64| synod_explorer_index::text::whole(rate.ceil());
        Self {
            fastest_fee: whole(fees.fastest),
            half_hour_fee: whole(fees.half_hour),
            hour_fee: whole(fees.hour),
            economy_fee: whole(fees.economy),
            minimum_fee: whole(fees.minimum),
        }
    }
}
