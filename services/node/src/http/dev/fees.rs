//! `PUT /dev/v1/fees`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::control::{FeeLevel, MAX_STEP_SAT_PER_VB};
use synod_service::{ApiError, Json};

use crate::http::error;
use crate::state::AppState;

/// The record with the rate in sat/vB, as a little-endian double; empty if none is set.
const FEE_LEVEL_RECORD: &str = "fee_level";

/// Overrides the fee estimates.
#[utoipa::path(
    put, path = "/dev/v1/fees", tag = "dev", operation_id = "setFees",
    summary = "Override the fee estimates",
    description = "Makes `GET /v1/fees` report this rate for every target, also after a restart; null ends that. The \
                   mempool accepts the same transactions as before.",
    security(("bearer" = [])),
    request_body = FeeLevel,
    responses((status = 204, description = "The level is set"))
)]
pub(crate) async fn set_fees(
    State(state): State<AppState>,
    Json(request): Json<FeeLevel>,
) -> Result<StatusCode, ApiError> {
    let rate = request.sat_per_vb;
    if rate.is_some_and(|it| !(1.0..=MAX_STEP_SAT_PER_VB).contains(&it)) {
        let detail = format!("sat_per_vb must be 1 to {MAX_STEP_SAT_PER_VB}.");
        return Err(ApiError::bad_request(detail));
    }
    let record: Vec<u8> = rate.into_iter().flat_map(f64::to_le_bytes).collect();
    let saving = state
        .chain
        .run(move |node, _| node.set_record(FEE_LEVEL_RECORD, record.into()));
    saving.await.map_err(error::unavailable)?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the rate that overrides the estimates, in sat/vB. It applies only while the routes for tests exist.
pub(crate) async fn fee_level(state: &AppState) -> Result<Option<f64>, ApiError> {
    if state.dev.is_none() {
        return Ok(None);
    }
    let record = state.reader.record(FEE_LEVEL_RECORD).await;
    let record = record.map_err(ApiError::internal)?;
    Ok(record.and_then(|it| Some(f64::from_le_bytes(*it.first_chunk()?))))
}
