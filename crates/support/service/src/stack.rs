//! The middleware around every handler: request ids, tracing, access checks, limits and timeouts.

use std::net::{IpAddr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::{ConnectInfo, DefaultBodyLimit, MatchedPath, Request, State};
use axum::http::{HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router, middleware};
use futures_util::{FutureExt, StreamExt};
use synod_api::client::RequestContext;
use synod_api::problem::code;
use tokio::sync::Semaphore;
use tracing::Instrument;

use crate::disconnect::cancel_on_disconnect;
use crate::docs::{self, LazyDocument};
use crate::documented::DocumentedStatuses;
use crate::error::{ProblemMark, problem_body};
use crate::faults::Injected;
use crate::nearest_routes::{self, RouteWords};
use crate::per_address::{AddressSlot, AddressSlots, RequestRates};
use crate::request_id::{self, RequestId};
use crate::slots::Slots;
use crate::telemetry::{RequestSpan, Telemetry};
use crate::{
    AccessPolicy, ApiError, IdempotencyKeys, Limits, Metrics, RequestFaults, RouteClass, index,
};

/// A route's maximum request body size in bytes, in the request's extensions.
#[derive(Debug, Clone, Copy)]
pub struct BodyLimit(pub usize);

/// The timeout for a whole request body, in the request's extensions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BodyTimeout(pub(crate) Duration);

/// Overrides [`Limits::max_body_bytes`] for a route.
///
/// The result is a layer: `routes.layer(body_limit(8_000_000))`.
pub fn body_limit(max_bytes: usize) -> Extension<BodyLimit> {
    Extension(BodyLimit(max_bytes))
}

/// Returns the hint for a path at which users expect a route that the service lacks.
pub(crate) type RouteHints = fn(&str) -> Option<&'static str>;

const SEE_DOCS: &str = "See /docs for the routes of this service.";

/// The state of the outermost middleware.
pub(crate) struct Stack {
    pub(crate) access: AccessPolicy,
    pub(crate) metrics: Metrics,
    pub(crate) telemetry: Option<Telemetry>,
    /// What responses are checked against, in tests.
    pub(crate) documented: Option<DocumentedStatuses>,
    pub(crate) document: LazyDocument,
    /// The ids of the operations that `GET /` lists, read on first use.
    pub(crate) start_here: OnceLock<Vec<String>>,
    pub(crate) idempotency_keys: IdempotencyKeys,
    pub(crate) faults: Option<RequestFaults>,
    pub(crate) body_timeout: Duration,
    pub(crate) max_body_bytes: usize,
    pub(crate) route_hints: RouteHints,
    pub(crate) route_words: RouteWords,
}

impl Stack {
    /// Wraps all routes and fallbacks.
    pub(crate) fn wrap(self, router: Router) -> Router {
        router
            .fallback(|| async { no_such_route() })
            .method_not_allowed_fallback(|| async { no_such_method() })
            .layer(middleware::from_fn_with_state(
                Arc::new(self),
                handle_request,
            ))
    }

    /// Replaces the general hint for an unknown route or method by one that names the right route. This also applies to
    /// responses of a service's own fallback.
    fn suggest_routes(&self, response: &mut Response, path: &str) {
        let is_unknown = response.status() == StatusCode::NOT_FOUND;
        let Some(ProblemMark(problem)) = response.extensions_mut().get_mut() else {
            return;
        };
        let Some(hint) = problem.hint.as_mut().filter(|it| *it == SEE_DOCS) else {
            return;
        };
        if let Some(own) = (self.route_hints)(path) {
            own.clone_into(hint);
        } else if is_unknown
            && let Some(routes) = nearest_routes::describe(&self.document, path, self.route_words)
        {
            *hint = format!("The nearest routes: {routes}. {SEE_DOCS}");
        }
    }

    /// Adds the settings that extractors and inner middleware read.
    ///
    /// Speed: as layers, each of them would be allocated for every route, and cloned for every request.
    fn extend(&self, request: &mut Request) {
        DefaultBodyLimit::max(self.max_body_bytes).apply(request);
        let extensions = request.extensions_mut();
        extensions.insert(BodyLimit(self.max_body_bytes));
        extensions.insert(BodyTimeout(self.body_timeout));
        extensions.insert(self.idempotency_keys.clone());
    }
}

/// Returns the error for an unknown path.
#[must_use]
pub fn no_such_route() -> ApiError {
    ApiError::not_found("There is no such route.").with_hint(SEE_DOCS)
}

fn no_such_method() -> ApiError {
    let detail = "The route does not support this method.";
    ApiError::new(
        StatusCode::METHOD_NOT_ALLOWED,
        code::METHOD_NOT_ALLOWED,
        detail,
    )
    .with_hint(SEE_DOCS)
}

async fn handle_request(
    State(stack): State<Arc<Stack>>,
    mut request: Request,
    next: Next,
) -> Response {
    let started = Instant::now();
    let id = RequestId::of(request.headers());
    request.extensions_mut().insert(id.clone());
    stack.extend(&mut request);
    let method = request.method().clone();
    let path = request.uri().path().to_owned();
    let origin = stack.access.allowed_origin(request.headers()).cloned();
    let route = request
        .extensions()
        .get::<MatchedPath>()
        .map_or_else(|| "unmatched".to_owned(), |it| it.as_str().to_owned());
    let span = tracing::info_span!(parent: None, "request", id = id.as_str(), %method, path);
    let telemetry = stack.telemetry.as_ref();
    let traced = telemetry.map(|it| it.begin((&method, &route), request.headers(), &id));
    let context = RequestContext {
        id: id.as_str().to_owned(),
        trace_parent: traced.as_ref().map(RequestSpan::as_parent),
    };
    let responding = context.scope(respond(&stack, request, next));
    let mut response = responding.instrument(span.clone()).await;
    if let Some(documented) = &stack.documented
        && response.extensions().get::<Injected>().is_none()
    {
        response = documented.check(&method, &route, response);
    }
    stack
        .access
        .add_response_headers(&method, &path, origin, response.headers_mut());
    if path == "/" {
        let accept = HeaderValue::from_static("accept");
        response.headers_mut().append(header::VARY, accept);
    }
    stack.suggest_routes(&mut response, &path);
    write_id(&mut response, &id, &path);
    disable_proxy_buffering(&mut response);
    let status = response.status();
    let elapsed = started.elapsed();
    stack
        .metrics
        .observe_request(&method, &route, status, elapsed);
    if let Some(traced) = traced {
        traced.end(status);
    }
    let (status, ms) = (status.as_u16(), elapsed.as_millis());
    span.in_scope(|| tracing::debug!(status, ms, "responded"));
    response
}

async fn respond(stack: &Stack, request: Request, next: Next) -> Response {
    // Security: a body with two lengths enables request smuggling (RFC 9112, section 6.1), so the rest
    // of the connection cannot be trusted.
    let headers = request.headers();
    if headers.contains_key(header::CONTENT_LENGTH)
        && headers.contains_key(header::TRANSFER_ENCODING)
    {
        let detail = "The request has both Content-Length and Transfer-Encoding.";
        let mut response = ApiError::bad_request(detail).into_response();
        let close = HeaderValue::from_static("close");
        response.headers_mut().insert(header::CONNECTION, close);
        return response;
    }
    if let Err(error) = stack.access.check(&request) {
        return error.into_response();
    }
    if let Some(preflight) = stack.access.preflight(&request) {
        return preflight.into_response();
    }
    if index::is_requested(&request) {
        let read = || docs::start_here(&stack.document).unwrap_or_default();
        return index::respond(&stack.document, stack.start_here.get_or_init(read));
    }
    let handling = async {
        match &stack.faults {
            Some(faults) => Box::pin(faults.apply(request, next)).await,
            None => next.run(request).await,
        }
    };
    // Correctness: a panic in a handler ends that request only. Locks that it held are poisoned
    // and refused, never used half-changed.
    match AssertUnwindSafe(handling).catch_unwind().await {
        Ok(response) => response,
        Err(panic) => {
            let cause = panic
                .downcast_ref::<&str>()
                .map(|it| (*it).to_owned())
                .or_else(|| panic.downcast_ref::<String>().cloned())
                .unwrap_or_else(|| "a panic without a message".to_owned());
            ApiError::internal(cause).into_response()
        }
    }
}

/// Tells nginx to pass an event stream on at once; by default it waits until its buffer is full.
fn disable_proxy_buffering(response: &mut Response) {
    let headers = response.headers_mut();
    if headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it == "text/event-stream")
    {
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
    }
}

/// Writes the request id into the response header and into the problem document, if any.
fn write_id(response: &mut Response, id: &RequestId, path: &str) {
    if let Some(value) = id.to_header() {
        response
            .headers_mut()
            .insert(HeaderName::from_static(request_id::HEADER), value);
    }
    if let Some(ProblemMark(mut problem)) = response.extensions_mut().remove::<ProblemMark>() {
        id.as_str().clone_into(&mut problem.request_id);
        problem.instance.get_or_insert_with(|| path.to_owned());
        *response.body_mut() = problem_body(&problem);
        response
            .headers_mut()
            .remove(axum::http::header::CONTENT_LENGTH);
    }
}

/// The concurrency, rate and time limits of one class of routes.
#[derive(Clone)]
pub(crate) struct Gate {
    /// The class name, for error responses.
    class: &'static str,
    slots: Arc<Semaphore>,
    rate: Option<Arc<RequestRates>>,
    address_slots: Option<Arc<AddressSlots>>,
    timeout: Option<Duration>,
}

impl Gate {
    pub(crate) fn for_requests(
        class: RouteClass,
        limits: &Limits,
        rate: Option<&Arc<RequestRates>>,
    ) -> Self {
        Self {
            class: class.name,
            slots: Arc::new(Semaphore::new(class.max_requests)),
            rate: rate.map(Arc::clone),
            address_slots: None,
            timeout: Some(limits.request_timeout),
        }
    }

    pub(crate) fn for_streams(
        class: RouteClass,
        limits: &Limits,
        rate: Option<&Arc<RequestRates>>,
    ) -> Self {
        Self {
            class: class.name,
            rate: rate.map(Arc::clone),
            slots: Arc::new(Semaphore::new(class.max_requests)),
            address_slots: Some(AddressSlots::new(
                limits.max_streams_per_address,
                limits.counts_loopback,
            )),
            timeout: None,
        }
    }

    /// Takes a slot for the request's address, if those are counted; `None` if it is at its limit.
    fn address_slot(&self, request: &Request) -> Option<Option<AddressSlot>> {
        match (&self.address_slots, address_of(request)) {
            (Some(address_slots), Some(address)) => address_slots.take(address).map(Some),
            _ => Some(None),
        }
    }

    /// Counts the request against its address's rate limit.
    fn count(&self, request: &Request) -> Result<(), ApiError> {
        let (Some(rate), Some(address)) = (&self.rate, address_of(request)) else {
            return Ok(());
        };
        let counted = rate.count(address, Instant::now());
        counted.map_err(|wait| too_many("This address has exceeded the rate limit.", wait))
    }

    /// Applies this gate to requests that may wait, and `reading` to the others.
    pub(crate) fn wrap_long_polls(self, reading: Self, router: Router) -> Router {
        if !router.has_routes() {
            return router;
        }
        router.route_layer(middleware::from_fn(move |request: Request, next| {
            let query = axum::extract::Query::<Vec<(String, String)>>::try_from_uri(request.uri());
            let waits = query.is_ok_and(|it| it.iter().any(|(name, _)| name == "wait_ms"));
            let gate = if waits { &self } else { &reading };
            enforce_limits(State(gate.clone()), request, next)
        }))
    }

    pub(crate) fn wrap(self, router: Router) -> Router {
        if router.has_routes() {
            router.route_layer(middleware::from_fn_with_state(self, enforce_limits))
        } else {
            router
        }
    }
}

fn address_of(request: &Request) -> Option<IpAddr> {
    let address = request.extensions().get::<ConnectInfo<SocketAddr>>();
    address.map(|it| it.0.ip())
}

/// Returns 429 for an address that is at a limit.
fn too_many(detail: &str, wait: Duration) -> ApiError {
    let status = StatusCode::TOO_MANY_REQUESTS;
    // The header counts whole seconds.
    let seconds = wait.as_millis().div_ceil(1_000).clamp(1, 3_600);
    ApiError::new(status, code::TOO_MANY_REQUESTS, detail)
        .with_retry_after(Duration::from_secs(u64::try_from(seconds).unwrap_or(1)))
}

async fn enforce_limits(State(gate): State<Gate>, mut request: Request, next: Next) -> Response {
    if let Err(refusal) = gate.count(&request) {
        return refusal.into_response();
    }
    let Ok(slot) = Arc::clone(&gate.slots).try_acquire_owned() else {
        return ApiError::overloaded("The service has too many concurrent requests of this class.")
            .with("class", gate.class)
            .into_response();
    };
    let Some(address_slot) = gate.address_slot(&request) else {
        let detail = "This address has too many streams open.";
        return too_many(detail, Duration::from_secs(1)).into_response();
    };
    let is_head = *request.method() == Method::HEAD;
    match gate.timeout {
        None if is_head => next.run(request).await,
        None => {
            let connection = request.extensions_mut().remove::<Slots>();
            let stream = (slot, address_slot);
            let slots = match connection {
                Some(slots) => slots.and(stream),
                None => Slots::of(stream),
            };
            request.extensions_mut().insert(slots.clone());
            hold_slots(cancel_on_disconnect(next.run(request)).await, slots)
        }
        Some(timeout) => match tokio::time::timeout(timeout, next.run(request)).await {
            Ok(response) => response,
            Err(_) => {
                let detail = "The request timed out.";
                ApiError::new(StatusCode::SERVICE_UNAVAILABLE, code::TIMEOUT, detail)
                    .with_retry_after(Duration::from_secs(1))
                    .into_response()
            }
        },
    }
}

/// Holds the slots until the last byte of the response.
fn hold_slots(response: Response, held: Slots) -> Response {
    if !response.status().is_success() {
        return response;
    }
    let (parts, body) = response.into_parts();
    let stream = body.into_data_stream().map(move |chunk| {
        let _held = &held;
        chunk
    });
    Response::from_parts(parts, Body::from_stream(stream))
}
