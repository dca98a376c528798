//! `PUT` and `DELETE /control/v1/partition`.

use axum::extract::State;
use synod_api::control::{NetworkNodes, Partition};
use synod_service::{ApiError, Json};

use super::problems::ControlProblem;
use super::state::ControlState;

/// Partitions the network.
#[utoipa::path(
    put, path = "/control/v1/partition", tag = "nodes", operation_id = "partNetwork",
    summary = "Partition the network",
    description = "Nodes of different sides do not reach each other any more. The response is sent when no connection \
                   between them is left.",
    security(("bearer" = [])),
    request_body = Partition,
    responses((status = 200, description = "All nodes", body = NetworkNodes), ControlProblem)
)]
pub(super) async fn part(
    State(state): State<ControlState>,
    Json(request): Json<Partition>,
) -> Result<Json<NetworkNodes>, ApiError> {
    Ok(Json(state.nodes()?.part(&request).await?))
}

/// Ends a partition.
#[utoipa::path(
    delete, path = "/control/v1/partition", tag = "nodes", operation_id = "healNetwork",
    summary = "End the partition",
    description = "Lets all nodes reach each other again, without delays and losses; the response is sent when they have \
                   converged on the branch with more work. Also removes the faults of services.",
    security(("bearer" = [])),
    responses((status = 200, description = "All nodes", body = NetworkNodes), ControlProblem)
)]
pub(super) async fn heal(
    State(state): State<ControlState>,
) -> Result<Json<NetworkNodes>, ApiError> {
    if let Some(faults) = state.faults() {
        faults.clear();
    }
    Ok(Json(state.nodes()?.heal().await?))
}
