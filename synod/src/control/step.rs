//! Has the network's process execute a step. There it waits for its turn, and Ctrl-C cannot leave it half done.

use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use synod_api::Problem;
use synod_api::problem::code;

use super::NetworkArgs;
use super::network::RunningNetwork;
use crate::failure::{Exit, Failure};

/// Sends a request to a route under `/control/v1`, for as long as the network responds: steps have their own timeouts.
///
/// # Errors
/// No network runs, or the step has failed.
pub(super) async fn request<T: DeserializeOwned>(
    args: &NetworkArgs,
    method: Method,
    path: &str,
    body: &impl Serialize,
) -> Result<T, Failure> {
    request_with_key(args, method, path, body, None).await
}

/// As [`request`], with an idempotency key.
pub(super) async fn request_with_key<T: DeserializeOwned>(
    args: &NetworkArgs,
    method: Method,
    path: &str,
    body: &impl Serialize,
    key: Option<&str>,
) -> Result<T, Failure> {
    let mut network = RunningNetwork::find(args).await?;
    let control = network.services.control_endpoint()?;
    let client = synod_api::client::http_builder()
        .no_proxy()
        .build()
        .map_err(anyhow::Error::from)?;
    let mut request = client
        .request(method, format!("{}/control/v1/{path}", control.url))
        .bearer_auth(&control.token)
        .json(body);
    if let Some(key) = key {
        request = request.header("idempotency-key", key);
    }
    let exchange = async {
        let response = request.send().await?;
        if response.status().is_success() {
            return response.json().await.map(Ok);
        }
        response.json().await.map(Err)
    };
    let outcome = tokio::select! {
        outcome = exchange => outcome,
        failure = network.unresponsive() => return Err(failure),
    };
    match outcome {
        Ok(outcome) => outcome.map_err(to_failure),
        Err(error) => {
            let failure =
                Failure::of_request("no valid response from the control API", &error.into());
            Err(network.stopped_or(failure).await)
        }
    }
}

/// Restores the failure that a route has turned into a problem document.
fn to_failure(problem: Problem) -> Failure {
    let exit = match problem.status {
        404 | 409 => Exit::Refused,
        400 | 422 => Exit::Usage,
        502 => Exit::Unreachable,
        503 if problem.code == code::STORAGE_FULL => Exit::Unreachable,
        503 => Exit::NotFound,
        504 => Exit::Timeout,
        _ => Exit::Internal,
    };
    let message = problem.detail.strip_suffix('.').unwrap_or(&problem.detail);
    let failure = Failure::new(exit, &problem.code, message);
    match problem.hint {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}
