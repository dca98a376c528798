//! `GET /api/v1/mining/blocks/audit/…` and `/predictions/{interval}`: block audit scores.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::index::Audit;
use utoipa::ToSchema;

use super::interval::IntervalPath;
use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Scores in one response, and points of a history.
const PAGE: u32 = 15;
const POINTS: u32 = 1000;

/// The audit score of a block.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = AuditScore)]
pub(crate) struct ScoreBody {
    /// The block's hash.
    hash: String,
    /// The percentage of expected transactions that it contains.
    match_rate: f64,
    /// The fees that were expected, in satoshis.
    expected_fees: i64,
    /// The weight that was expected.
    expected_weight: i64,
}

impl ScoreBody {
    fn of(audit: &Audit) -> Self {
        Self {
            hash: audit.hash.to_string(),
            match_rate: audit.match_rate(),
            expected_fees: audit.expected_fees_sat,
            expected_weight: audit.expected_weight,
        }
    }
}

async fn list(explorer: &Explorer, height: Option<u32>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let height = height.unwrap_or(snapshot.tip.height);
    let audits = snapshot.reader.audits_down_from(height, PAGE).await?;
    let scores: Vec<ScoreBody> = audits.iter().map(ScoreBody::of).collect();
    Reply::json(&scores, CachePolicy::Revalidate)
}

/// List the latest audit scores
///
/// Up to 15 blocks that this explorer saw arrive.
#[utoipa::path(
    get,
    path = "/mining/blocks/audit/scores",
    operation_id = "listLatestAuditScores",
    tag = "mempool-v1",
    responses((status = 200, description = "The scores.", body = Vec<ScoreBody>)),
)]
pub(crate) async fn latest_scores(State(explorer): State<Explorer>) -> HandlerResult {
    list(&explorer, None).await
}

/// List audit scores from a height down
#[utoipa::path(
    get,
    path = "/mining/blocks/audit/scores/{height}",
    operation_id = "listAuditScores",
    tag = "mempool-v1",
    params(("height" = u32, Path, description = "The height to go down from.")),
    responses((status = 200, description = "The scores.", body = Vec<ScoreBody>)),
)]
pub(crate) async fn scores(
    State(explorer): State<Explorer>,
    Path(height): Path<String>,
) -> HandlerResult {
    list(&explorer, Some(parse::number(&height)?)).await
}

/// Get the audit score of a block
#[utoipa::path(
    get,
    path = "/mining/blocks/audit/score/{hash}",
    operation_id = "getAuditScore",
    tag = "mempool-v1",
    params(("hash" = String, Path, description = "The block's hash in hex.")),
    responses((status = 200, description = "The score.", body = ScoreBody), NotFound),
)]
pub(crate) async fn score(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let hash = parse::block_hash(&hash)?;
    let audit = explorer.snapshot().await?.reader.audit(hash).await?;
    let audit = audit.ok_or_else(|| Refusal::missing("This block has not been audited."))?;
    Reply::json(&ScoreBody::of(&audit), CachePolicy::Revalidate)
}

/// List audit scores over time
///
/// Each is an array of Unix time, height, and the percentage of expected transactions that the block contains; newest
/// first. Of more than 1,000, each step is represented by the block that lacks the most transactions.
#[utoipa::path(
    get,
    path = "/mining/blocks/predictions/{interval}",
    operation_id = "listBlockPredictions",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The blocks.", body = Vec<[f64; 3]>)),
)]
pub(crate) async fn predictions(
    State(explorer): State<Explorer>,
    Path(path): Path<IntervalPath>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let from = snapshot.begin_of(&path.interval).await?;
    let audits = snapshot.reader.worst_audits(from, POINTS).await?;
    let heights: Vec<u32> = audits.iter().map(|audit| audit.height).collect();
    let stamps = snapshot.reader.stamps(&heights).await?;
    let point = |audit: &Audit| {
        let (_, time) = stamps.get(&audit.height)?;
        Some((*time, audit.height, audit.match_rate()))
    };
    let points: Vec<(u32, u32, f64)> = audits.iter().filter_map(point).collect();
    Reply::json(&points, CachePolicy::Revalidate)
}
