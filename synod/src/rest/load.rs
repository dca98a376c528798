//! `POST /control/v1/load`.

use axum::extract::State;
use synod_api::control::{LoadReport, SendLoad};
use synod_service::{ApiError, Json};

use super::problems::ControlProblem;
use super::state::ControlState;
use crate::control::load;

/// Sends payments at a steady rate.
#[utoipa::path(
    post, path = "/control/v1/load", tag = "network", operation_id = "sendLoad",
    summary = "Send payments at a steady rate",
    description = "Takes coins from the faucet, which needs a block except under `--mine manual`, and then posts signed payments to all nodes that \
                   run. The response is sent at the end, and reports what the nodes rejected.",
    security(("bearer" = [])),
    request_body = SendLoad,
    responses((status = 200, description = "The results of the payments", body = LoadReport), ControlProblem)
)]
pub(super) async fn send(
    State(state): State<ControlState>,
    Json(request): Json<SendLoad>,
) -> Result<Json<LoadReport>, ApiError> {
    Ok(Json(load::send(&state.network(), request).await?))
}
