//! `/api/v1/services`: where mempool.space sells places in blocks.
//!
//! Nobody sells them on a private chain. So the public lists are empty, whatever they are filtered by, and what would buy
//! something or needs an account is refused.

use serde::Serialize;
use synod_service::routes;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use crate::http::reply::{Answer, CachePolicy, Refusal, Reply};
use crate::http::state::Explorer;

/// The routes that anybody may read.
pub(super) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(pending))
        .routes(routes!(history))
        .routes(routes!(sums))
}

/// Refuses all other routes under `/services`.
pub(crate) async fn nothing_is_sold() -> Refusal {
    Refusal::forbidden(
        "This explorer sells no accelerations and has no accounts. To have a transaction mined sooner, \
         replace it by one with a higher fee, or spend its output with one.",
    )
}

/// Sums over accelerations.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = AccelerationSums)]
struct SumsBody {
    /// Those that were asked for.
    #[serde(rename = "totalRequested")]
    requested: u64,
    /// Those that a miner took on.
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
/// There are none: nobody sells places in blocks here. Routes under `/api/v1/services` that would buy one, or that need an
/// account, answer 403.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations",
    operation_id = "listAccelerations",
    tag = "mempool-v1",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
async fn pending() -> Answer {
    Reply::empty_list()
}

/// List the transactions that were accelerated
///
/// There are none, whatever the query filters by.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations/history",
    operation_id = "listPastAccelerations",
    tag = "mempool-v1",
    responses((status = 200, description = "An empty list.", body = Vec<Object>)),
)]
async fn history() -> Answer {
    Reply::empty_list()
}

/// Get the sums over accelerations
///
/// Each is 0, whatever the query filters by.
#[utoipa::path(
    get,
    path = "/services/accelerator/accelerations/stats",
    operation_id = "getAccelerationSums",
    tag = "mempool-v1",
    responses((status = 200, description = "The sums.", body = SumsBody)),
)]
async fn sums() -> Answer {
    Reply::json(&SumsBody::default(), CachePolicy::Revalidate)
}
