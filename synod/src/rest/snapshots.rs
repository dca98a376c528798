//! `/control/v1/snapshots`.

use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use synod_api::control::{NetworkSnapshot, NetworkSnapshots, SaveSnapshot};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, IdempotencyKeys, Json, Path, Query};

use super::problems::ControlProblem;
use super::state::{ControlState, SnapshotOperation, SuiteCommand};
use crate::data_dir::snapshots;
use crate::failure::Failure;

/// Lists the snapshots.
#[utoipa::path(
    get, path = "/control/v1/snapshots", tag = "snapshots", operation_id = "listSnapshots",
    summary = "List snapshots",
    description = "All snapshots of the network, the oldest first.",
    params(PageQuery),
    responses((status = 200, description = "The snapshots", body = NetworkSnapshots), CursorGone)
)]
pub(super) async fn list(
    State(state): State<ControlState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<NetworkSnapshots>>, ApiError> {
    let all = snapshots::list(state.data()).map_err(Failure::from)?;
    let page = query.select(all.snapshots, ALL, |it| it.name.clone())?;
    Ok(Json(
        page.into_body(|snapshots| NetworkSnapshots { snapshots }),
    ))
}

/// Saves a snapshot.
#[utoipa::path(
    post, path = "/control/v1/snapshots", tag = "snapshots", operation_id = "saveSnapshot",
    summary = "Save a snapshot",
    description = "Saves chains, mempools, index and wallets at one point in time. All services stop for it; the \
                   response is sent when they run again.",
    security(("bearer" = [])),
    request_body = SaveSnapshot,
    responses((status = 200, description = "The snapshot", body = NetworkSnapshot), ControlProblem)
)]
pub(super) async fn save(
    State(state): State<ControlState>,
    Json(request): Json<SaveSnapshot>,
) -> Result<Json<NetworkSnapshot>, ApiError> {
    let order = |reply| SuiteCommand::Snapshot(SnapshotOperation::Save(request.name), reply);
    Ok(Json(state.order(order).await?))
}

/// Goes back to a snapshot.
#[utoipa::path(
    post, path = "/control/v1/snapshots/{name}/revert", tag = "snapshots", operation_id = "revertToSnapshot",
    summary = "Revert to a snapshot",
    description = "Reverts the whole network to a snapshot; later changes are lost. All services stop for it; the \
                   response is sent when they run again.",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The snapshot's name", example = "before-the-sale")),
    responses((status = 200, description = "The snapshot", body = NetworkSnapshot), ControlProblem)
)]
pub(super) async fn revert(
    State(state): State<ControlState>,
    Extension(keys): Extension<IdempotencyKeys>,
    Path(name): Path<String>,
) -> Result<Json<NetworkSnapshot>, ApiError> {
    let order = |reply| SuiteCommand::Snapshot(SnapshotOperation::Revert(name), reply);
    let snapshot = state.order(order).await?;
    // A kept response may describe blocks and payments that no longer exist.
    keys.forget();
    Ok(Json(snapshot))
}

/// Deletes a snapshot.
#[utoipa::path(
    delete, path = "/control/v1/snapshots/{name}", tag = "snapshots", operation_id = "deleteSnapshot",
    summary = "Delete a snapshot",
    description = "Deletes a snapshot; the network stays as it is.",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The snapshot's name", example = "before-the-sale")),
    responses((status = 204, description = "It is gone"), ControlProblem)
)]
pub(super) async fn delete(
    State(state): State<ControlState>,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    super::lease::delete_snapshot(&state, &name)?;
    Ok(StatusCode::NO_CONTENT)
}
