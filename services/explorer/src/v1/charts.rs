//! `GET /v1/charts`.

use axum::extract::State;
use serde::Serialize;
use synod_service::{ApiError, Json, Query};
use utoipa::ToSchema;

use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::blocks::series::read_series;
use crate::views::period::Span;

/// The series of the charts, the oldest point first.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChartSeries {
    /// Up to 100 ranges that cover every block of the period.
    blocks: Vec<ChartBlockRange>,
    /// The maxima of up to 200 steps, then the latest peak and the current state.
    mempool: Vec<ChartMempoolPoint>,
}

/// Statistics of consecutive blocks.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChartBlockRange {
    /// The height of the first block.
    first_height: u32,
    /// The height of the last block.
    last_height: u32,
    /// The Unix time of the last block.
    time: u32,
    /// The total number of transactions other than coinbases.
    payment_count: u64,
    /// The mean time between blocks; null up to block 1.
    mean_interval_s: Option<f64>,
    /// Transactions per block, including the coinbase.
    mean_tx_count: f64,
    /// Bytes per block.
    mean_size: f64,
    /// Fees per block.
    mean_fees_sat: f64,
    /// The mean of the median fee rates of the blocks that are not empty; 0 if `payment_count` is 0.
    median_fee_rate_sat_vb: f64,
}

/// The maxima of the mempool over one step.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChartMempoolPoint {
    /// Unix seconds.
    time: i64,
    /// Transactions.
    tx_count: i64,
    /// Virtual bytes.
    vsize: i64,
    /// The fees of all transactions.
    fees_sat: i64,
}

/// Get the series of the charts
///
/// Blocks and the mempool over a period.
#[utoipa::path(
    get,
    path = "/v1/charts",
    operation_id = "getCharts",
    tag = "synod",
    params(Span),
    responses((status = 200, description = "The series.", body = ChartSeries)),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Query(span): Query<Span>,
) -> Result<Json<ChartSeries>, ApiError> {
    let (ranges, points) = read_series(&explorer, span.period()?)
        .await
        .map_err(read_error)?;
    let blocks = ranges.iter().map(|range| ChartBlockRange {
        first_height: range.bounds.0,
        last_height: range.bounds.1,
        time: range.time,
        payment_count: range.payment_count,
        mean_interval_s: range.interval_s,
        mean_tx_count: range.tx_count,
        mean_size: range.size,
        mean_fees_sat: range.fees_sat,
        median_fee_rate_sat_vb: range.rates[3],
    });
    let mempool = points.iter().map(|point| ChartMempoolPoint {
        time: point.time,
        tx_count: point.tx_count,
        vsize: point.vsize,
        fees_sat: point.fees_sat,
    });
    Ok(Json(ChartSeries {
        blocks: blocks.collect(),
        mempool: mempool.collect(),
    }))
}
