//! `POST /v1/start`.

use axum::extract::State as Extract;
use synod_api::validator::ValidatorStatus;
use synod_service::Json;

use crate::state::State;

/// Resume signing
///
/// Resumes signing; the clock check and doppelganger detection still apply.
#[utoipa::path(
    post,
    path = "/v1/start",
    operation_id = "start",
    tag = "validator",
    security(("bearer" = [])),
    responses(
        (status = 200, description = "The state afterwards.", body = ValidatorStatus),
    ),
)]
pub(crate) async fn start(Extract(state): Extract<State>) -> Json<ValidatorStatus> {
    state.is_running.send_replace(true);
    Json(state.status())
}
