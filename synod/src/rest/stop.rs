//! `POST /control/v1/stop`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::control::StopNetwork;
use synod_service::Json;

use super::state::ControlState;

/// Stops the network.
#[utoipa::path(
    post, path = "/control/v1/stop", tag = "network", operation_id = "stopNetwork",
    summary = "Stop the network",
    description = "Shuts down all services cleanly, and then the process; the response is sent first. With \
                   `delete` the process deletes the network's files before it exits.",
    security(("bearer" = [])),
    request_body = StopNetwork,
    responses((status = 202, description = "It is stopping"))
)]
pub(super) async fn stop(
    State(state): State<ControlState>,
    Json(request): Json<StopNetwork>,
) -> StatusCode {
    if request.delete {
        state.delete_files_at_end();
    }
    state.shutdown().begin();
    StatusCode::ACCEPTED
}
