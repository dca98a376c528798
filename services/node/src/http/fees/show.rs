//! `GET /v1/fees`.

use axum::Extension;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::FeeEstimates;
use synod_service::ApiError;

use super::estimator::Estimator;
use crate::http::render::response;
use crate::state::AppState;

/// Returns the fee rates at which transactions confirm soon.
#[utoipa::path(
    get, path = "/v1/fees", tag = "mempool", operation_id = "getFees",
    summary = "Get fee estimates",
    description = "Fee rates in sat/vB by the number of blocks within which a transaction should \
                   confirm, estimated from the current mempool. If the next blocks have space \
                   left, that is the minimum rate of the mempool. On a network without fees the estimates are always 0.",
    responses(
        (status = 200, description = "The estimates", headers(("ETag" = String, description = "Changes with the response")), body = FeeEstimates, example = json!({
            "minimum_sat_vb": 1.0,
            "estimates": {"1": 12.5, "2": 4.0, "3": 1.0, "144": 1.0},
        })),
    )
)]
pub(crate) async fn get_fees(
    State(state): State<AppState>,
    Extension(estimator): Extension<Estimator>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let fees: FeeEstimates = estimator.reported(&state).await?;
    response::json(&headers, &fees)
}
