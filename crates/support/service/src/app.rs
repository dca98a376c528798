//! The router builder, which adds the shared middleware and the index, health, metrics and
//! documentation routes.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::{Extension, Router};
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::docs::{self, Documents, LazyDocument};
use crate::documented::{self, DocumentedStatuses};
use crate::health::{self, Health};
use crate::nearest_routes::RouteWords;
use crate::per_address::RequestRates;
use crate::stack::{BodyTimeout, Gate, RouteHints, Stack};
use crate::telemetry::Telemetry;
use crate::{AccessPolicy, IdempotencyKeys, Limits, Metrics, RequestFaults, RouteClass, metrics};

/// The timeout of a request of [`App::transfers`], including its body.
const TRANSFER_TIMEOUT: Duration = Duration::from_hours(1);

/// Builds the router of a service.
///
/// Health and metrics respond even when all request slots are taken.
pub struct App {
    document: OpenApi,
    /// The routes of each class; the first class is the default.
    classes: Vec<(RouteClass, Router)>,
    streams: Router,
    long_polls: Router,
    visitor_streams: Router,
    transfers: Router,
    access: AccessPolicy,
    limits: Limits,
    health: Health,
    metrics: Metrics,
    idempotency_keys: IdempotencyKeys,
    faults: Option<RequestFaults>,
    checks_statuses: bool,
    route_hints: RouteHints,
    route_words: RouteWords,
}

impl App {
    /// Starts from a document that has the service's name, version and description.
    #[must_use]
    pub fn new(document: OpenApi, limits: &Limits) -> Self {
        Self {
            document,
            classes: vec![(
                RouteClass {
                    name: "requests",
                    max_requests: limits.max_requests,
                },
                Router::new(),
            )],
            streams: Router::new(),
            long_polls: Router::new(),
            visitor_streams: Router::new(),
            transfers: Router::new(),
            access: AccessPolicy::default(),
            limits: limits.clone(),
            health: Health::default(),
            metrics: Metrics::default(),
            idempotency_keys: IdempotencyKeys::default(),
            faults: None,
            checks_statuses: documented::is_requested(),
            route_hints: |_| None,
            route_words: &[],
        }
    }

    /// Sets whether a status that the document does not list becomes 500. It is off unless `SYNOD_SELF_CHECKS=1`.
    #[must_use]
    pub fn check_statuses(mut self, is_enabled: bool) -> Self {
        self.checks_statuses = is_enabled;
        self
    }

    /// Adds ordinary routes, which have a concurrency limit and a timeout.
    #[must_use]
    pub fn routes(self, routes: OpenApiRouter) -> Self {
        let class = self.classes[0].0;
        self.routes_of(class, routes)
    }

    /// Adds routes that share the concurrency limit of their class, independently of other classes.
    #[must_use]
    pub fn routes_of(mut self, class: RouteClass, routes: OpenApiRouter) -> Self {
        let (router, document) = routes.split_for_parts();
        self.document.merge(document);
        self.add(class, router);
        self
    }

    fn add(&mut self, class: RouteClass, router: Router) {
        match self.classes.iter_mut().find(|it| it.0.name == class.name) {
            Some((_, routes)) => *routes = std::mem::take(routes).merge(router),
            None => self.classes.push((class, router)),
        }
    }

    /// Adds long polls and event streams, which have a concurrency limit but no timeout. Whatever their method, they
    /// are cancelled when the client disconnects.
    #[must_use]
    pub fn streams(mut self, routes: OpenApiRouter) -> Self {
        let (router, document) = routes.split_for_parts();
        self.document.merge(document);
        self.streams = self.streams.merge(router);
        self
    }

    /// Adds routes that count as streams if the query has `wait_ms`, and otherwise as requests. So waiting clients do not
    /// block those that read.
    #[must_use]
    pub fn long_polls(mut self, routes: OpenApiRouter) -> Self {
        let (router, document) = routes.split_for_parts();
        self.document.merge(document);
        self.long_polls = self.long_polls.merge(router);
        self
    }

    /// As [`App::streams`], for those that open pages hold. They are counted apart, in all and per address, so that
    /// visitors cannot take the streams of other services.
    #[must_use]
    pub fn visitor_streams(mut self, routes: OpenApiRouter) -> Self {
        let (router, document) = routes.split_for_parts();
        self.document.merge(document);
        self.visitor_streams = self.visitor_streams.merge(router);
        self
    }

    /// Adds routes that move whole databases, and get an hour instead of the usual timeouts. They must require a token.
    #[must_use]
    pub fn transfers(mut self, routes: OpenApiRouter) -> Self {
        let routes = routes.layer(Extension(BodyTimeout(TRANSFER_TIMEOUT)));
        let (router, document) = routes.split_for_parts();
        self.document.merge(document);
        self.transfers = self.transfers.merge(router);
        self
    }

    /// Adds routes that are not part of the documented interface, such as pages.
    #[must_use]
    pub fn pages(mut self, router: Router) -> Self {
        let class = self.classes[0].0;
        self.add(class, router);
        self
    }

    /// Sets the hints, by path, for requests with an unknown route or method. They name the route that does the job.
    #[must_use]
    pub fn route_hints(mut self, hints: RouteHints) -> Self {
        self.route_hints = hints;
        self
    }

    /// Sets the words by which an unknown path finds its nearest routes, each with its path segment: `("send", "payments")`.
    #[must_use]
    pub fn route_words(mut self, words: RouteWords) -> Self {
        self.route_words = words;
        self
    }

    /// Sets which hosts and origins are accepted.
    #[must_use]
    pub fn access(mut self, access: AccessPolicy) -> Self {
        self.access = access;
        self
    }

    /// Sets what `/health/ready` checks.
    #[must_use]
    pub fn health(mut self, health: &Health) -> Self {
        self.health = health.clone();
        self
    }

    /// Sets what `/metrics` reports besides request metrics.
    #[must_use]
    pub fn metrics(mut self, metrics: &Metrics) -> Self {
        self.metrics = metrics.clone();
        self
    }

    /// Uses keys that outlive the router, for a service that is restarted within its process.
    #[must_use]
    pub fn idempotency_keys(mut self, keys: &IdempotencyKeys) -> Self {
        self.idempotency_keys = keys.clone();
        self
    }

    /// Lets a test make requests fail.
    #[must_use]
    pub fn faults(mut self, faults: Option<&RequestFaults>) -> Self {
        self.faults = faults.cloned();
        self
    }

    /// Returns the router, to be given to [`serve`](crate::serve).
    pub fn build(mut self) -> Router {
        let title = self.document.info.title.clone();
        let described = std::mem::take(&mut self.document);
        self.into_router(&title, docs::lazily(move || described))
    }

    /// As [`App::build`], but the OpenAPI document is built only when it is needed, by calling `app` a second time.
    pub fn deferred(app: impl Fn() -> Self + Send + 'static) -> Router {
        let undescribed = docs::without_descriptions(&app);
        let title = undescribed.document.info.title.clone();
        undescribed.into_router(&title, docs::lazily(move || app().document))
    }

    fn into_router(self, title: &str, document: LazyDocument) -> Router {
        let documented = self
            .checks_statuses
            .then(|| DocumentedStatuses::new(Arc::clone(&document)));
        let documents = Documents::new(Arc::clone(&document));
        self.metrics.register_health(&self.health);
        let (own, _) = OpenApiRouter::new()
            .merge(health::routes(self.health))
            .merge(metrics::routes(self.metrics.clone()))
            .split_for_parts();
        let rate = self.limits.rate;
        let rate = rate.map(|rate| Arc::new(RequestRates::new(rate, self.limits.counts_loopback)));
        let streams = |name, max_requests| {
            Gate::for_streams(
                RouteClass { name, max_requests },
                &self.limits,
                rate.as_ref(),
            )
        };
        let waiting = streams("streams", self.limits.max_streams);
        let reading = Gate::for_requests(self.classes[0].0, &self.limits, rate.as_ref());
        let mut router = waiting
            .clone()
            .wrap(self.streams)
            .merge(waiting.wrap_long_polls(reading, self.long_polls))
            .merge(streams("visitors", self.limits.max_visitors()).wrap(self.visitor_streams));
        let class = RouteClass {
            name: "transfers",
            ..self.classes[0].0
        };
        let limits = Limits {
            request_timeout: TRANSFER_TIMEOUT,
            ..self.limits.clone()
        };
        router =
            router.merge(Gate::for_requests(class, &limits, rate.as_ref()).wrap(self.transfers));
        for (class, routes) in self.classes {
            let gate = Gate::for_requests(class, &self.limits, rate.as_ref());
            router = router.merge(gate.wrap(routes));
        }
        let router = router.merge(own).merge(docs::routes(documents));
        let stack = Stack {
            access: self.access,
            metrics: self.metrics,
            telemetry: Telemetry::from_environment(title),
            documented,
            document,
            start_here: OnceLock::new(),
            idempotency_keys: self.idempotency_keys.for_router(),
            faults: self.faults,
            body_timeout: self.limits.body_timeout,
            max_body_bytes: self.limits.max_body_bytes,
            route_hints: self.route_hints,
            route_words: self.route_words,
        };
        stack.wrap(router)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::body::{Body, to_bytes};
    use axum::http::Request;
    use tower::ServiceExt as _;
    use utoipa::Modify as _;

    use super::*;

    /// Read the bell
    #[utoipa::path(get, path = "/bell", responses((status = 200, description = "Its state")))]
    async fn show() -> &'static str {
        "silent"
    }

    /// Ring the bell
    #[utoipa::path(post, path = "/bell", responses((status = 200, description = "Its sound")))]
    async fn ring() -> &'static str {
        "ding"
    }

    fn app() -> App {
        let routes = OpenApiRouter::new().routes(crate::idempotent(crate::routes!(show, ring)));
        let guide = "walkthrough = ''\nsections = [{ operations = ['ring'] }]";
        let mut document = OpenApi::default();
        crate::docs::Guide::new(guide, "{}").modify(&mut document);
        App::new(document, &Limits::default()).routes(routes)
    }

    async fn body(router: &Router, method: &str, path: &str) -> String {
        let request = Request::builder().method(method).uri(path);
        let request = request.header("host", "localhost").body(Body::empty());
        let response = router.clone().oneshot(request.expect("a request")).await;
        let body = to_bytes(response.expect("a response").into_body(), usize::MAX).await;
        String::from_utf8_lossy(&body.expect("a body")).into_owned()
    }

    #[tokio::test]
    async fn only_transfers_outlast_the_timeouts_of_body_and_request() {
        let limits = Limits {
            body_timeout: Duration::ZERO,
            request_timeout: Duration::ZERO,
            ..Limits::default()
        };
        let echo =
            |path| OpenApiRouter::new().route(path, axum::routing::post(crate::extract::read_body));
        let app = App::new(OpenApi::default(), &limits).check_statuses(false);
        let router = app
            .routes(echo("/ordinary"))
            .transfers(echo("/transfer"))
            .build();
        let send = |path, body| {
            let request = Request::post(path).header("host", "localhost").body(body);
            router.clone().oneshot(request.expect("a request"))
        };
        // The body of the transfer arrives when a later, ordinary request has timed out.
        let stalled = futures_util::stream::pending::<std::io::Result<String>>();
        let ordinary = send("/ordinary", Body::from_stream(stalled));
        let late = futures_util::stream::once(async {
            let status = ordinary.await.expect("a response").status();
            assert!(matches!(status.as_u16(), 408 | 503));
            tokio::task::yield_now().await;
            std::io::Result::Ok("data")
        });
        let response = send("/transfer", Body::from_stream(late)).await;
        assert_eq!(response.expect("a response").status(), 200);
    }

    #[tokio::test]
    async fn a_deferred_document_is_built_once_when_it_is_read_and_is_complete() {
        static DESCRIBED: AtomicUsize = AtomicUsize::new(0);
        let router = App::deferred(|| {
            let app = app().check_statuses(false);
            let is_described = app.document.paths.paths["/bell"].post.is_some();
            DESCRIBED.fetch_add(is_described.into(), Ordering::Relaxed);
            app
        });
        assert_eq!(DESCRIBED.load(Ordering::Relaxed), 0);
        assert_eq!(body(&router, "GET", "/bell").await, "silent");
        assert_eq!(body(&router, "POST", "/bell").await, "ding");
        assert_eq!(DESCRIBED.load(Ordering::Relaxed), 0);
        let eager = app().build();
        for path in ["/", "/openapi.json"] {
            let deferred = body(&router, "GET", path).await;
            assert!(deferred.contains("Ring the bell"), "{deferred}");
            assert_eq!(deferred, body(&eager, "GET", path).await);
        }
        assert_eq!(DESCRIBED.load(Ordering::Relaxed), 1);
    }
}
