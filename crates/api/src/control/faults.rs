//! The failure of a service that a test asks for.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The longest delay of a request, in milliseconds.
pub const MAX_FAULT_DELAY_MS: u32 = 600_000;

/// Makes the next request to a path fail: `POST /control/v1/faults`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"service": "wallet", "path": "/v1/wallets/till/payments", "method": "POST", "effect": "lose-response"})))]
#[non_exhaustive]
pub struct ServiceFault {
    /// The service that gets the request.
    pub service: FaultyService,
    /// The whole path as that service sees it, without a query.
    pub path: String,
    /// The request's method; any by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// What happens to the request.
    pub effect: FaultEffect,
    /// How long the request waits; only for the effect `delay`, which needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 600_000)]
    pub delay_ms: Option<u32>,
}

/// A service that a test can make fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FaultyService {
    /// The wallet service.
    Wallet,
    /// The explorer, at both of its HTTP ports.
    Explorer,
}

/// What happens to a request that is to fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FaultEffect {
    /// It is not executed, and gets 503.
    Refuse,
    /// It waits, and is then executed, even if its client has given up.
    Delay,
    /// It is executed, and its connection is closed without a response.
    LoseResponse,
}

impl ServiceFault {
    /// Has the next request to a path refused with 503.
    #[must_use]
    pub fn refuse(service: FaultyService, path: &str) -> Self {
        Self {
            service,
            path: path.to_owned(),
            method: None,
            effect: FaultEffect::Refuse,
            delay_ms: None,
        }
    }

    /// Has the next request to a path wait before it is executed.
    #[must_use]
    pub fn delay(service: FaultyService, path: &str, delay_ms: u32) -> Self {
        Self {
            effect: FaultEffect::Delay,
            delay_ms: Some(delay_ms),
            ..Self::refuse(service, path)
        }
    }

    /// Has the next request to a path executed, and its response lost.
    #[must_use]
    pub fn lose_response(service: FaultyService, path: &str) -> Self {
        Self {
            effect: FaultEffect::LoseResponse,
            ..Self::refuse(service, path)
        }
    }

    /// Spares the requests with other methods.
    #[must_use]
    pub fn with_method(mut self, method: &str) -> Self {
        self.method = Some(method.to_owned());
        self
    }
}
