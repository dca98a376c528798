//! `GET` and `POST /control/v1/nodes`, `PUT /control/v1/nodes/{name}/state` and `/link`.

use axum::extract::State;
use synod_api::control::{NetworkNodes, SetNodeLink, SetNodeState};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Path, Query};

use super::problems::ControlProblem;
use super::state::{ControlState, SuiteCommand};
use crate::control::node;

/// Lists the nodes.
#[utoipa::path(
    get, path = "/control/v1/nodes", tag = "nodes", operation_id = "listNetworkNodes",
    summary = "List the nodes",
    description = "The nodes of the network, their states, and their sides of a partition.",
    params(PageQuery),
    responses((status = 200, description = "The nodes", body = NetworkNodes), CursorGone)
)]
pub(super) async fn list(
    State(state): State<ControlState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<NetworkNodes>>, ApiError> {
    let page = query.select(state.nodes()?.list().nodes, ALL, |it| it.name.clone())?;
    Ok(Json(page.into_body(|nodes| NetworkNodes { nodes })))
}

/// Adds a node.
#[utoipa::path(
    post, path = "/control/v1/nodes", tag = "nodes", operation_id = "addNetworkNode",
    summary = "Add a node",
    description = "Starts one more node, which gets its blocks from the others. The response is sent when it has them; \
                   `endpoints.json` has its token.",
    security(("bearer" = [])),
    responses((status = 200, description = "All nodes; the new one is the last", body = NetworkNodes), ControlProblem)
)]
pub(super) async fn add(State(state): State<ControlState>) -> Result<Json<NetworkNodes>, ApiError> {
    let nodes = state.order(SuiteCommand::AddNode).await?;
    node::wait_for_chain(&state.network()).await?;
    Ok(Json(nodes))
}

/// Stops, freezes or starts a node.
#[utoipa::path(
    put, path = "/control/v1/nodes/{name}/state", tag = "nodes", operation_id = "setNodeState",
    summary = "Stop, freeze or start a node",
    description = "The response is sent when it is done. A node starts on its port and its files. A Lightning node, such as \
                   `lightning-2`, can be stopped and started too; then the response lists the Lightning nodes.",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The node's name", example = "node-2")),
    request_body = SetNodeState,
    responses((status = 200, description = "All nodes", body = NetworkNodes), ControlProblem)
)]
pub(super) async fn set_state(
    State(state): State<ControlState>,
    Path(name): Path<String>,
    Json(request): Json<SetNodeState>,
) -> Result<Json<NetworkNodes>, ApiError> {
    Ok(Json(state.nodes()?.set_state(&name, request).await?))
}

/// Sets the latency and message loss of a node.
#[utoipa::path(
    put, path = "/control/v1/nodes/{name}/link", tag = "nodes", operation_id = "setNodeLink",
    summary = "Delay or drop a node's traffic",
    description = "Applies to all connections between this node and others until it is changed, or the partition is \
                   ended.",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The node's name", example = "node-2")),
    request_body = SetNodeLink,
    responses((status = 200, description = "All nodes", body = NetworkNodes), ControlProblem)
)]
pub(super) async fn set_link(
    State(state): State<ControlState>,
    Path(name): Path<String>,
    Json(request): Json<SetNodeLink>,
) -> Result<Json<NetworkNodes>, ApiError> {
    Ok(Json(state.nodes()?.set_link(&name, request).await?))
}
