//! `GET /api/v1/mining/difficulty-adjustments` and `/api/v1/mining/difficulty-adjustments/{interval}`.

use axum::extract::{Path, State};

use super::interval::IntervalPath;
use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::Explorer;

/// List all difficulty adjustments
///
/// Each is an array of Unix time, height, new difficulty, and the ratio of new to old difficulty; newest first, up to
/// 1,000, with `X-Truncated: true` if there are more.
#[utoipa::path(
    get,
    path = "/mining/difficulty-adjustments",
    operation_id = "listAllDifficultyAdjustments",
    tag = "mempool-v1",
    responses((status = 200, description = "The adjustments.", body = Vec<[f64; 4]>)),
)]
pub(crate) async fn whole(State(explorer): State<Explorer>) -> HandlerResult {
    reply(&explorer, "").await
}

/// List the difficulty adjustments of a time period
///
/// The period ends at the latest block. Each is an array of Unix time, height, new difficulty, and the ratio of new to
/// old difficulty; newest first, up to 1,000, with `X-Truncated: true` if there are more.
#[utoipa::path(
    get,
    path = "/mining/difficulty-adjustments/{interval}",
    operation_id = "listDifficultyAdjustments",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The adjustments.", body = Vec<[f64; 4]>)),
)]
pub(crate) async fn adjustments(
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
    let rows = adjustments.iter().rev();
    let rows: Vec<(u32, u32, f64, f64)> = rows
        .map(|it| (it.time, it.height, it.difficulty, it.factor))
        .collect();
    Reply::capped(&rows, is_truncated)
}
