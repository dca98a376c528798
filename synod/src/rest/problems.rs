//! Failures of control commands, as problem documents.

use axum::http::StatusCode;
use serde::de::DeserializeOwned;
use synod_api::problem::code::STORAGE_FULL;
use synod_service::{ApiError, Json};

use crate::control::tx::UNKNOWN_TRANSACTION;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

synod_service::problems! {
    /// Why a control request failed; `code` is the one that the command has with `--json`.
    ControlProblem {
        /// The network cannot do it, or one of its services refused
        Refused = 409,
        /// A value is out of range, or contradicts another
        Usage = 422,
        /// A service of the network does not respond
        Unreachable = 502,
        /// The time limit has passed
        Timeout = 504,
    }

    /// Why a step finds no transaction.
    TransactionProblem {
        /// The transaction is unknown, or not in a mempool where the step needs it there
        NotFound = 404 => UNKNOWN_TRANSACTION,
    }
}

impl From<Failure> for ApiError {
    fn from(failure: Failure) -> Self {
        let status = match failure.exit() {
            _ if failure.code() == STORAGE_FULL => return Self::storage_full(failure.message()),
            Exit::Refused if failure.code() == UNKNOWN_TRANSACTION => StatusCode::NOT_FOUND,
            Exit::Refused => StatusCode::CONFLICT,
            Exit::Usage => StatusCode::UNPROCESSABLE_ENTITY,
            Exit::Unreachable => StatusCode::BAD_GATEWAY,
            Exit::Timeout => StatusCode::GATEWAY_TIMEOUT,
            Exit::NotFound => StatusCode::SERVICE_UNAVAILABLE,
            _ => return Self::internal(failure),
        };
        let error = Self::new(status, failure.code(), format!("{}.", failure.message()));
        match failure.own_hint() {
            Some(hint) => error.with_hint(hint),
            None => error,
        }
    }
}

/// Responds with what a command prints with `--json`.
pub(super) fn body<T: DeserializeOwned>(
    outcome: Result<CommandOutput, Failure>,
) -> Result<Json<T>, ApiError> {
    serde_json::from_value(outcome?.into_data())
        .map(Json)
        .map_err(ApiError::internal)
}

/// Refuses a number that the command line refuses too.
pub(super) fn check_range(name: &str, value: u32, most: u32) -> Result<(), Failure> {
    if (1..=most).contains(&value) {
        return Ok(());
    }
    let message = format!("{name} must be 1 to {most}");
    Err(Failure::new(Exit::Usage, "usage", message))
}
