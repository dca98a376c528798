//! `POST /control/v1/faults`: a test makes a request to a service fail.

use std::time::Duration;

use axum::extract::State;
use axum::http::uri::PathAndQuery;
use axum::http::{Method, StatusCode};
use synod_api::control::{FaultEffect, FaultyService, MAX_FAULT_DELAY_MS, ServiceFault};
use synod_service::{ApiError, Json, MAX_PENDING_FAULTS, RequestFault, RequestFaults};

use super::problems::{ControlProblem, check_range};
use super::state::ControlState;
use crate::failure::{Exit, Failure};

/// The longest path of a fault, in bytes.
const MAX_PATH_BYTES: usize = 2_048;
/// The methods that the services' routes have.
const METHODS: [Method; 6] = [
    Method::GET,
    Method::HEAD,
    Method::POST,
    Method::PUT,
    Method::PATCH,
    Method::DELETE,
];

/// The faults of a test network's services. They outlast the restart for a snapshot; clones share them.
#[derive(Clone, Default)]
pub(crate) struct ServiceFaults {
    pub(crate) wallet: RequestFaults,
    pub(crate) explorer: RequestFaults,
}

impl ServiceFaults {
    /// Removes all faults, and lets delayed requests go on.
    pub(crate) fn clear(&self) {
        self.wallet.clear();
        self.explorer.clear();
    }

    fn add(&self, fault: &ServiceFault) -> Result<(), Failure> {
        let service = match fault.service {
            FaultyService::Wallet => &self.wallet,
            _ => &self.explorer,
        };
        check_path(&fault.path)?;
        let method = fault.method.as_deref().map(parse_method).transpose()?;
        if service.add(method, &fault.path, effect(fault)?) {
            return Ok(());
        }
        let message = format!("{MAX_PENDING_FAULTS} faults already wait for their requests");
        Err(Failure::new(Exit::Refused, "too-many-faults", message)
            .hint("`synod net heal` removes them"))
    }
}

/// Makes a request fail.
#[utoipa::path(
    post, path = "/control/v1/faults", tag = "network", operation_id = "failNextRequest",
    summary = "Make the next request to a service fail",
    description = "The wallet service or the explorer refuses the next request to a path with 503, delays it, or executes \
                   it and closes the connection without a response. Each call affects one request. Requests of the \
                   network's own services are spared. Ending the partition or reverting removes the faults that still \
                   wait. Only under `synod up --test`.",
    security(("bearer" = [])),
    request_body = ServiceFault,
    responses((status = 204, description = "The fault waits for its request"), ControlProblem)
)]
pub(super) async fn add(
    State(state): State<ControlState>,
    Json(fault): Json<ServiceFault>,
) -> Result<StatusCode, ApiError> {
    let faults = state.faults().ok_or_else(|| {
        let message =
            "the network was not started with --test, so its services cannot be made to fail";
        Failure::new(Exit::Refused, "not-a-test-network", message)
            .hint("start a network for the test with `synod up --test`")
    })?;
    faults.add(&fault)?;
    Ok(StatusCode::NO_CONTENT)
}

/// Refuses a path that no request has, whose test would pass without a failure.
fn check_path(path: &str) -> Result<(), Failure> {
    let is_path = path.starts_with('/')
        && path.len() <= MAX_PATH_BYTES
        && !path.contains(['{', '*'])
        && path
            .parse::<PathAndQuery>()
            .is_ok_and(|it| it.path() == path);
    if !is_path {
        return Err(usage(
            "path must be a whole path without a query, placeholder or wildcard, such as /v1/wallets/shop/payments",
        ));
    }
    if path.starts_with("/services/") {
        return Err(usage(
            "path must be the service's own, without the shared port's /services/NAME",
        ));
    }
    Ok(())
}

fn parse_method(name: &str) -> Result<Method, Failure> {
    let mut methods = METHODS.into_iter();
    let method = methods.find(|it| it.as_str().eq_ignore_ascii_case(name));
    method.ok_or_else(|| usage("method must be GET, HEAD, POST, PUT, PATCH or DELETE"))
}

fn effect(fault: &ServiceFault) -> Result<RequestFault, Failure> {
    match (fault.effect, fault.delay_ms) {
        (FaultEffect::Refuse, None) => Ok(RequestFault::Refuse),
        (FaultEffect::LoseResponse, None) => Ok(RequestFault::LoseResponse),
        (FaultEffect::Delay, Some(delay_ms)) => {
            check_range("delay_ms", delay_ms, MAX_FAULT_DELAY_MS)?;
            Ok(RequestFault::Delay(Duration::from_millis(delay_ms.into())))
        }
        _ => Err(usage(
            "the effect delay needs delay_ms, and no other takes it",
        )),
    }
}

fn usage(message: &str) -> Failure {
    Failure::new(Exit::Usage, "usage", message)
}
