//! `POST /v1/stop`.

use axum::extract::State as Extract;
use synod_api::validator::ValidatorStatus;
use synod_service::Json;

use crate::state::State;

/// Pause signing
///
/// Pauses until `POST /v1/start`. A signature in progress is still sent.
#[utoipa::path(
    post,
    path = "/v1/stop",
    operation_id = "stop",
    tag = "validator",
    security(("bearer" = [])),
    responses(
        (status = 200, description = "The state afterwards.", body = ValidatorStatus),
    ),
)]
pub(crate) async fn stop(Extract(state): Extract<State>) -> Json<ValidatorStatus> {
    state.is_running.send_replace(false);
    Json(state.status())
}
