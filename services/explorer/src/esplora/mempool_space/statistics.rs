//! `GET /api/v1/statistics/{interval}`: the mempool over time.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::clock::system_time;
use synod_explorer_index::store::MempoolSample;
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
/// The time periods, and the seconds between two of their samples.
const INTERVALS: [(&str, i64, i64); 12] = [
    ("2h", 2 * HOUR, 60),
    ("24h", DAY, 60),
    ("3d", 3 * DAY, 300),
    ("1w", 7 * DAY, 300),
    ("1m", 30 * DAY, HOUR),
    ("3m", 91 * DAY, 2 * HOUR),
    ("6m", 182 * DAY, 3 * HOUR),
    ("1y", 365 * DAY, 8 * HOUR),
    ("2y", 730 * DAY, 8 * HOUR),
    ("3y", 1095 * DAY, 12 * HOUR),
    ("4y", 1461 * DAY, 12 * HOUR),
    ("all", 1461 * DAY, 12 * HOUR),
];

/// A sample of mempool statistics.
#[derive(Serialize, ToSchema)]
#[schema(as = MempoolStatistic)]
pub(crate) struct StatisticBody {
    /// Unix seconds.
    added: i64,
    /// Transactions.
    count: i64,
    /// Incoming virtual bytes per second, averaged over the previous minute.
    vbytes_per_second: f64,
    /// Virtual bytes of all transactions.
    mempool_byte_weight: i64,
    /// Fees in satoshis.
    total_fee: i64,
    /// The node's minimum fee rate in sat/vB.
    min_fee: f64,
    /// Virtual bytes by fee rate. The steps begin at 0, 1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 30, 40, 50, 60, 70, 80, 90,
    /// 100, 125, 150, 175, 200, 250, 300, 350, 400, 500, 600, 700, 800, 900, 1000, 1200, 1400, 1600, 1800 and 2000 sat/vB.
    vsizes: Vec<u32>,
}

impl StatisticBody {
    pub(super) fn of(explorer: &Explorer, sample: MempoolSample) -> Self {
        Self {
            added: sample.time,
            count: sample.tx_count,
            vbytes_per_second: sample.arrived as f64 / 60.0,
            mempool_byte_weight: sample.vsize,
            total_fee: sample.fees_sat,
            min_fee: explorer.min_relay_sat_kvb() / 1000.0,
            vsizes: sample.vsizes,
        }
    }
}

/// Returns the start of a time period that ends at a timestamp, and the seconds between its samples.
pub(crate) fn period(name: &str, now: i64) -> Option<(i64, i64)> {
    let known = INTERVALS.iter().find(|(known, ..)| *known == name);
    known.map(|(_, seconds, every)| (now - seconds, *every))
}

/// List mempool statistics over time
///
/// Newest first. While it runs, the explorer records the maxima of each minute. A longer step is represented by its
/// fullest minute.
#[utoipa::path(
    get,
    path = "/statistics/{interval}",
    operation_id = "listStatistics",
    tag = "mempool-v1",
    params(("interval" = String, Path, description = "`2h`, `24h`, `3d`, `1w`, `1m`, `3m`, `6m`, `1y`, `2y`, `3y`, `4y` or `all`.", pattern = "^(2h|24h|3d|1w|1m|3m|6m|1y|2y|3y|4y|all)$", example = "2h")),
    responses((status = 200, description = "Samples of mempool statistics.", body = Vec<StatisticBody>)),
)]
pub(crate) async fn statistics(
    State(explorer): State<Explorer>,
    Path(interval): Path<String>,
) -> HandlerResult {
    let (since, every) =
        period(&interval, system_time()).ok_or_else(|| Refusal::bad("Invalid interval"))?;
    let mut snapshot = explorer.snapshot().await?;
    let samples = snapshot.reader.mempool_samples(since, every).await?;
    let bodies: Vec<StatisticBody> = samples
        .into_iter()
        .map(|it| StatisticBody::of(&explorer, it))
        .collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}
