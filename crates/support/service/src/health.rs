//! Liveness and readiness checks. Each check logs its changes, and has a gauge.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::{MetricType, gauge::ConstGauge};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use crate::ApiError;

/// The response header in which a service that still serves reads tells its clients why it is not ready.
pub const DEGRADED_HEADER: &str = "synod-degraded";

/// The named readiness checks of a service.
///
/// Clones share their state. A service without checks is ready.
#[derive(Debug, Clone, Default)]
pub struct Health {
    checks: Arc<Mutex<BTreeMap<&'static str, Outcome>>>,
}

/// The state of a check.
#[derive(Debug)]
struct Outcome {
    level: Level,
    /// What clients see.
    text: String,
    /// What only the log shows.
    cause: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Level {
    Starting,
    Passing,
    Warning,
    Failing,
}

impl Outcome {
    fn is_ready(&self) -> bool {
        matches!(self.level, Level::Passing | Level::Warning)
    }

    /// Returns the texts without their numbers, which count seconds and blocks.
    fn wording(&self) -> impl Iterator<Item = char> {
        let cause = self.cause.as_deref().unwrap_or_default();
        self.text
            .chars()
            .chain(cause.chars())
            .filter(|it| !it.is_ascii_hexdigit())
    }
}

/// One readiness check.
#[derive(Debug, Clone)]
pub struct Check {
    name: &'static str,
    health: Health,
}

impl Health {
    /// Adds a check that fails until [`Check::pass`] is called.
    #[must_use]
    pub fn check(&self, name: &'static str) -> Check {
        let check = Check {
            name,
            health: self.clone(),
        };
        check.starting("starting");
        check
    }

    /// Returns whether every check passes.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.lock().values().all(Outcome::is_ready)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, Outcome>> {
        // Correctness: each change is one insertion, so a panic leaves nothing half-done.
        self.checks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Collector for Health {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "0 while this check of /health/ready fails";
        let mut metric =
            encoder.encode_descriptor("synod_health_check", help, None, MetricType::Gauge)?;
        for (name, outcome) in self.lock().iter() {
            let gauge = ConstGauge::new(i64::from(outcome.is_ready()));
            gauge.encode(metric.encode_family(&[("check", *name)])?)?;
        }
        Ok(())
    }
}

impl Check {
    /// Marks the check as passing.
    pub fn pass(&self) {
        self.set(Level::Passing, "ok".to_owned(), None);
    }

    /// Reports a problem despite which the service is ready.
    pub fn warn(&self, warning: impl Into<String>) {
        self.set(Level::Warning, warning.into(), None);
    }

    /// Marks the check as failing; the reason is shown to untrusted clients.
    pub fn fail(&self, reason: impl Into<String>) {
        self.set(Level::Failing, reason.into(), None);
    }

    /// As [`Self::fail`], with a cause that only the log shows.
    pub fn fail_with(&self, reason: impl Into<String>, cause: &dyn fmt::Display) {
        self.set(Level::Failing, reason.into(), Some(cause.to_string()));
    }

    /// As [`Self::fail`], for a step of every start, which is not logged.
    pub fn starting(&self, reason: impl Into<String>) {
        self.set(Level::Starting, reason.into(), None);
    }

    fn set(&self, level: Level, text: String, cause: Option<String>) {
        let (check, now) = (self.name, Outcome { level, text, cause });
        let mut checks = self.health.lock();
        if let Some(before) = checks.get(check)
            && (before.level != level || before.wording().ne(now.wording()))
        {
            let (reason, cause) = (now.text.as_str(), now.cause.as_deref());
            match (before.level, level) {
                (_, Level::Starting) | (Level::Starting, Level::Passing) => {}
                (_, Level::Passing) => tracing::info!(check, "health check passes"),
                (_, Level::Warning) => tracing::warn!(check, reason, "health check warns"),
                (_, Level::Failing) => tracing::warn!(check, reason, cause, "health check fails"),
            }
        }
        checks.insert(check, now);
    }
}

/// The response of the health routes.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HealthBody {
    /// `live` or `ready`.
    #[schema(examples("ready"))]
    status: &'static str,
    /// The checks by name: `ok`, or the reason for the failure.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    checks: BTreeMap<&'static str, String>,
}

pub(crate) fn routes(health: Health) -> OpenApiRouter {
    OpenApiRouter::new()
        .routes(crate::routes!(live))
        .routes(crate::routes!(ready))
        .with_state(health)
}

/// Check that the process is alive
///
/// Responds as long as the process handles requests.
#[utoipa::path(
    get,
    path = "/health/live",
    operation_id = "getLive",
    tag = "service",
    responses((status = 200, description = "The process is alive.", body = HealthBody)),
)]
async fn live() -> Response {
    respond("live", BTreeMap::new())
}

/// Check that the service is ready
///
/// Returns 200 when everything that the service depends on is available.
#[utoipa::path(
    get,
    path = "/health/ready",
    operation_id = "getReady",
    tag = "service",
    responses(
        (status = 200, description = "The service is ready.", body = HealthBody),
        (status = 503, description = "A check fails; see `checks`.",
            body = synod_api::Problem, content_type = "application/problem+json"),
    ),
)]
async fn ready(State(health): State<Health>) -> Response {
    let checks: BTreeMap<_, _> = health
        .lock()
        .iter()
        .map(|(name, outcome)| (*name, outcome.text.clone()))
        .collect();
    if health.is_ready() {
        return respond("ready", checks);
    }
    let checks: serde_json::Map<_, _> = checks
        .into_iter()
        .map(|(name, it)| (name.to_owned(), it.into()))
        .collect();
    ApiError::unavailable("The service is not ready yet.")
        .with("checks", checks)
        .into_response()
}

fn respond(status: &'static str, checks: BTreeMap<&'static str, String>) -> Response {
    let no_store = [(axum::http::header::CACHE_CONTROL, "no-store")];
    (no_store, axum::Json(HealthBody { status, checks })).into_response()
}
