//! `GET /control/v1/members` and `POST /control/v1/members/changes`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::node::{ApprovedChange, ChangeMembers, MemberStatus};
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use super::problems::{ControlProblem, body};
use super::state::ControlState;
use crate::control::members;

/// Lists the members.
#[utoipa::path(
    get, path = "/control/v1/members", tag = "network", operation_id = "listNetworkMembers",
    summary = "List the members",
    description = "The members of a permissioned network, as its first node sees them. Refused \
                   under other engines.",
    responses((status = 200, description = "The members", body = MemberStatus), ControlProblem)
)]
pub(super) async fn list(
    State(state): State<ControlState>,
) -> Result<Json<MemberStatus>, ApiError> {
    body(members::list(&state.network()).await)
}

/// How a change is made.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ChangeOptions {
    /// Make the change even if too few members respond to form a quorum after it.
    #[serde(default)]
    force: bool,
}

/// Lets members join and leave.
#[utoipa::path(
    post, path = "/control/v1/members/changes", tag = "network", operation_id = "changeNetworkMembers",
    summary = "Add or remove a member",
    description = "All nodes of the network approve the change; the response is sent when it is decided.",
    security(("bearer" = [])),
    params(ChangeOptions),
    request_body = ChangeMembers,
    responses((status = 200, description = "The members after the change", body = ApprovedChange), ControlProblem)
)]
pub(super) async fn change(
    State(state): State<ControlState>,
    Query(options): Query<ChangeOptions>,
    Json(request): Json<ChangeMembers>,
) -> Result<Json<ApprovedChange>, ApiError> {
    Ok(Json(
        members::change(&state.network(), &request, options.force).await?,
    ))
}
