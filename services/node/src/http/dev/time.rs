//! `GET` and `POST /dev/v1/time`, and `POST /dev/v1/time/forward`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::node::{DevClock, DevForward, DevTime};
use synod_service::{ApiError, Json};

use crate::clock;
use crate::http::problems::DevControlProblem;
use crate::state::AppState;
use crate::tasks::expire_mempool;

/// Shows the clock.
#[utoipa::path(
    get, path = "/dev/v1/time", tag = "dev", operation_id = "getTime",
    summary = "Get the clock",
    description = "The time of this process's clock, and whether it is stopped.",
    responses((status = 200, description = "The clock", body = DevClock))
)]
pub(crate) async fn get_time() -> Json<DevClock> {
    Json(DevClock {
        unix: u32::try_from(clock::now()).unwrap_or(u32::MAX),
        is_fixed: clock::is_fixed(),
    })
}

/// Sets the clock.
#[utoipa::path(
    post, path = "/dev/v1/time", tag = "dev", operation_id = "setTime",
    summary = "Set the clock",
    description = "Stops the clock of this process at a given time; null lets it run again. Exists only under \
                   the engine `pow`.",
    request_body = DevTime,
    responses(
        (status = 204, description = "The clock is set"),
    )
)]
pub(crate) async fn set_time(
    State(state): State<AppState>,
    Json(request): Json<DevTime>,
) -> StatusCode {
    match request.unix {
        Some(unix) => clock::freeze_at(unix),
        None => clock::set(None),
    }
    expire_mempool(&state).await;
    StatusCode::NO_CONTENT
}

/// Moves the clock forward.
#[utoipa::path(
    post, path = "/dev/v1/time/forward", tag = "dev", operation_id = "forwardTime",
    summary = "Move the clock forward",
    description = "Moves the clock of this process to a later time; an earlier one changes nothing. A running clock \
                   keeps running. Only under `synod up`, where all nodes and validators share the clock.",
    security(("bearer" = [])),
    request_body = DevForward,
    responses((status = 200, description = "The clock", body = DevClock), DevControlProblem)
)]
pub(crate) async fn forward_time(
    State(state): State<AppState>,
    Json(request): Json<DevForward>,
) -> Result<Json<DevClock>, ApiError> {
    super::check_shared_clock(&state)?;
    clock::forward_to(request.unix.into());
    expire_mempool(&state).await;
    Ok(get_time().await)
}
