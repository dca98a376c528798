//! `/api/v1/services`: mempool.space's transaction accelerator.
//!
//! A private chain has none, so the public lists are empty, and routes that buy something or need an account are
//! rejected.

use serde::Serialize;
use synod_service::routes;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The public read routes.
pub(super) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(pending))
        .routes(routes!(history))
        .routes(routes!(sums))
}

/// Rejects all other routes under `/services`.
pub(crate) async fn nothing_is_sold() -> Refusal {
    Refusal::forbidden(
        "This explorer sells no accelerations and has no accounts. To have a transaction mined sooner, \
         replace it by one with a higher fee, or spend its output with one.",
    )
}

/// Acceleration statistics.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = AccelerationSums)]
struct SumsBody {
    /// The number requested.
    #[serde(rename = "totalRequested")]
    requested: u64,
    /// The number accepted by a miner.
    #[serde(rename = "totalAccepted")]
    accepted: u64,
    /// Those that were mined.
    #[serde(rename = "totalCompleted")]
    completed: u64,
    /// What they cost in satoshis.
    #[serde(rename = "totalBidBoost")]
    bid_boost: u64,
    /// Their virtual bytes.
    #[serde(rename = "totalVsize")]
    vsize: u64,
}

/// List the transactions that are being accelerated
///
/// Always empty: there is no accelerator service. Routes under `/api/v1/services` that buy an acceleration or need an
/// account respond with 403.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations",
    operation_id = "listAccelerations",
    tag = "mempool-v1",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
async fn pending() -> HandlerResult {
    Reply::empty_list()
}

/// List the transactions that were accelerated
///
/// Always empty; filters are ignored.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations/history",
    operation_id = "listPastAccelerations",
    tag = "mempool-v1",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
async fn history() -> HandlerResult {
    Reply::empty_list()
}

/// Get acceleration statistics
///
/// All values are 0; filters are ignored.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations/stats",
    operation_id = "getAccelerationSums",
    tag = "mempool-v1",
    responses((status = 200, description = "The totals.", body = SumsBody)),
)]
async fn sums() -> HandlerResult {
    Reply::json(&SumsBody::default(), CachePolicy::Revalidate)
}
