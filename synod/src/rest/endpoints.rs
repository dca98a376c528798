//! `GET /control/v1/endpoints` and `/control/v1/spec`: the two files that a caller on another machine cannot read.

use axum::extract::State;
use synod_api::endpoints::AllEndpoints;
use synod_service::{ApiError, Json};

use super::problems::ControlProblem;
use super::state::ControlState;
use crate::control;
use crate::data_dir::layout::SPEC_FILE;

/// Lists the services with their tokens.
#[utoipa::path(
    get, path = "/control/v1/endpoints", tag = "network", operation_id = "getNetworkEndpoints",
    summary = "Get the URLs and tokens of all services",
    description = "The content of `endpoints.json`. Through the port of `synod up --listen`, its URLs lead to that port, \
                   by the host and port of the request.",
    security(("bearer" = [])),
    responses((status = 200, description = "The services", body = AllEndpoints), ControlProblem)
)]
pub(super) async fn show(
    State(state): State<ControlState>,
) -> Result<Json<AllEndpoints>, ApiError> {
    Ok(Json(control::running_endpoints(&state.network()).await?))
}

/// Returns the chain spec.
#[utoipa::path(
    get, path = "/control/v1/spec", tag = "network", operation_id = "getNetworkSpec",
    summary = "Get the chain spec",
    description = "The network's `network.toml`, with which another node joins it: `synod-node run --network FILE`.",
    responses((status = 200, description = "The file", body = String, content_type = "text/plain"))
)]
pub(super) async fn spec(State(state): State<ControlState>) -> Result<String, ApiError> {
    synod_input::read_text(state.data().join(SPEC_FILE)).map_err(ApiError::internal)
}
