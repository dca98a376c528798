//! `GET` and `PUT /control/v1/time`, and `POST /control/v1/time/advance`.

use std::time::Duration;

use axum::extract::State;
use synod_api::control::{AdvanceTime, NetworkTime, SetNetworkTime};
use synod_service::{ApiError, Json};

use super::effects::date_arrivals;
use super::problems::{ControlProblem, body, check_range};
use super::state::ControlState;
use crate::control::time::{self, AdvanceArgs, SetArgs, TimeCommand};
use crate::unix_time::UnixTime;

/// Shows the time.
#[utoipa::path(
    get, path = "/control/v1/time", tag = "network", operation_id = "getNetworkTime",
    summary = "Get the network's time",
    description = "The time of all nodes, and whether their clock is stopped.",
    responses((status = 200, description = "The time", body = NetworkTime), ControlProblem)
)]
pub(super) async fn show(State(state): State<ControlState>) -> Result<Json<NetworkTime>, ApiError> {
    body(time::execute(&TimeCommand::Show(state.network())).await)
}

/// Changes the time.
#[utoipa::path(
    put, path = "/control/v1/time", tag = "network", operation_id = "setNetworkTime",
    summary = "Set the network's time",
    description = "Stops the clock of all nodes and the miner at a given time, or lets it run again. That needs \
                   regtest's rules under `pow`. Under the other engines the clock only moves forward, and is not stopped.",
    security(("bearer" = [])),
    request_body = SetNetworkTime,
    responses((status = 200, description = "The time", body = NetworkTime), ControlProblem)
)]
pub(super) async fn set(
    State(state): State<ControlState>,
    Json(request): Json<SetNetworkTime>,
) -> Result<Json<NetworkTime>, ApiError> {
    let network = state.network();
    let command = match request.unix {
        Some(unix) => TimeCommand::Set(SetArgs {
            moment: UnixTime(unix),
            network,
        }),
        None => TimeCommand::Reset(network),
    };
    date_arrivals(&state).await;
    body(time::execute(&command).await)
}

/// Moves the time forward.
#[utoipa::path(
    post, path = "/control/v1/time/advance", tag = "network", operation_id = "advanceNetworkTime",
    summary = "Advance the network's time",
    description = "Moves the clock of all nodes forward. The next block has the new time, and the median time past, \
                   which time locks are checked against, has it six blocks later.",
    security(("bearer" = [])),
    request_body = AdvanceTime,
    responses((status = 200, description = "The time", body = NetworkTime), ControlProblem)
)]
pub(super) async fn advance(
    State(state): State<ControlState>,
    Json(request): Json<AdvanceTime>,
) -> Result<Json<NetworkTime>, ApiError> {
    check_range("seconds", request.seconds, u32::MAX)?;
    let args = AdvanceArgs {
        by: Duration::from_secs(request.seconds.into()),
        network: state.network(),
    };
    date_arrivals(&state).await;
    body(time::execute(&TimeCommand::Advance(args)).await)
}
