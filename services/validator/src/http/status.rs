//! `GET /v1/status`.

use axum::extract::State as Extract;
use serde::Deserialize;
use synod_api::validator::ValidatorStatus;
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use super::problems::VotingProblem;
use crate::state::State;
use crate::voting;

/// The query of the status.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StatusQuery {
    /// Require that the validator votes, as a readiness probe that protects the quorum must. One
    /// that has no vote to give, such as a standby, passes while the network has a voter to spare.
    #[serde(default)]
    voting: bool,
}

/// Read the validator's state
///
/// What it does or waits for, its keys with what they last signed, its nodes, and counts.
#[utoipa::path(
    get,
    path = "/v1/status",
    operation_id = "getStatus",
    tag = "validator",
    params(StatusQuery),
    responses((status = 200, description = "The state.", body = ValidatorStatus), VotingProblem),
)]
pub(crate) async fn status(
    Extract(state): Extract<State>,
    Query(query): Query<StatusQuery>,
) -> Result<Json<ValidatorStatus>, ApiError> {
    let report = state.status();
    match voting::objection(report.phase, &state.progress()) {
        Some(cause) if query.voting => Err(VotingProblem::NotVoting.error(format!(
            "This validator does not count toward the quorum: {cause}. GET /v1/status has its state."
        ))),
        _ => Ok(Json(report)),
    }
}
