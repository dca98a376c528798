//! `GET /api/v1/mining/hashrate` and `/api/v1/mining/hashrate/{interval}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::explore::{Adjustment, HashRate};
use utoipa::ToSchema;

use super::interval::IntervalPath;
use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::Explorer;

/// Hash rates and difficulties over time.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = HashrateHistory)]
pub(crate) struct HistoryBody {
    /// Up to 100 block ranges, oldest first.
    hashrates: Vec<HashrateBody>,
    /// The difficulty adjustments, the oldest first.
    difficulty: Vec<AdjustmentPoint>,
    /// Hashes per second over the last 120 blocks.
    current_hashrate: f64,
    /// The difficulty of the last block.
    current_difficulty: f64,
}

/// The hash rate over a block range.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Hashrate)]
pub(crate) struct HashrateBody {
    /// Where it begins, in Unix seconds.
    timestamp: u32,
    /// Hashes per second.
    avg_hashrate: f64,
}

/// A difficulty adjustment.
#[derive(Serialize, ToSchema)]
#[schema(as = DifficultyPoint)]
pub(crate) struct AdjustmentPoint {
    /// Unix seconds.
    time: u32,
    /// The first block with the new difficulty.
    height: u32,
    /// The new difficulty.
    difficulty: f64,
    /// The ratio of the new difficulty to the old one.
    adjustment: f64,
}

/// Get hash rates since the first block
#[utoipa::path(
    get,
    path = "/mining/hashrate",
    operation_id = "getWholeHashrate",
    tag = "mempool-v1",
    responses((status = 200, description = "The hash rates.", body = HistoryBody)),
)]
pub(crate) async fn whole(State(explorer): State<Explorer>) -> HandlerResult {
    reply(&explorer, "").await
}

/// Get the hash rates of a time period
///
/// The period ends at the latest block.
#[utoipa::path(
    get,
    path = "/mining/hashrate/{interval}",
    operation_id = "getHashrate",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The hash rates.", body = HistoryBody)),
)]
pub(crate) async fn hashrate(
    State(explorer): State<Explorer>,
    Path(path): Path<IntervalPath>,
) -> HandlerResult {
    reply(&explorer, &path.interval).await
}

async fn reply(explorer: &Explorer, interval: &str) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let from = snapshot.begin_of(interval).await?;
    let period = explorer.retarget().map(|retarget| retarget.interval);
    let (adjustments, is_truncated) = snapshot.adjustments(from, period).await?;
    let tip = snapshot.reader.block_at(snapshot.tip.height).await?;
    let body = HistoryBody {
        hashrates: snapshot
            .hash_rates(from)
            .await?
            .iter()
            .map(HashrateBody::of)
            .collect(),
        difficulty: adjustments.iter().map(AdjustmentPoint::of).collect(),
        current_hashrate: snapshot.present_hash_rate().await?,
        current_difficulty: tip.map_or(0.0, |tip| tip.header.bits.difficulty()),
    };
    Reply::capped(&body, is_truncated)
}

impl HashrateBody {
    fn of(rate: &HashRate) -> Self {
        Self {
            timestamp: rate.time,
            avg_hashrate: rate.hashes_per_second,
        }
    }
}

impl AdjustmentPoint {
    fn of(adjustment: &Adjustment) -> Self {
        Self {
            time: adjustment.time,
            height: adjustment.height,
            difficulty: adjustment.difficulty,
            adjustment: adjustment.factor,
        }
    }
}
