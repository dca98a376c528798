//! `GET` and `PUT /control/v1/explorer/node`.

use axum::extract::State;
use synod_api::control::FollowedNode;
use synod_service::{ApiError, Json};

use super::problems::ControlProblem;
use super::state::ControlState;

/// Names the explorer's node.
#[utoipa::path(
    get, path = "/control/v1/explorer/node", tag = "nodes", operation_id = "getFollowedNode",
    summary = "Get the node that the explorer follows",
    description = "It is `node-1` after each start and revert.",
    responses((status = 200, description = "The node", body = FollowedNode))
)]
pub(super) async fn show(
    State(state): State<ControlState>,
) -> Result<Json<FollowedNode>, ApiError> {
    Ok(Json(FollowedNode::new(state.nodes()?.followed())))
}

/// Moves the explorer to another node.
#[utoipa::path(
    put, path = "/control/v1/explorer/node", tag = "nodes", operation_id = "setFollowedNode",
    summary = "Choose the node that the explorer follows",
    description = "Wallets, the faucet and later steps use this node's side of a partition too. The explorer keeps \
                   the blocks that it has reported as final, even if this node lacks them.",
    security(("bearer" = [])),
    request_body = FollowedNode,
    responses((status = 200, description = "The node", body = FollowedNode), ControlProblem)
)]
pub(super) async fn follow(
    State(state): State<ControlState>,
    Json(request): Json<FollowedNode>,
) -> Result<Json<FollowedNode>, ApiError> {
    state.nodes()?.follow(&request.node).await?;
    Ok(Json(request))
}
