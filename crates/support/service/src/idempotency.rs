//! The header `Idempotency-Key`: a repeated request gets the response of the first one.
//!
//! The keys are in memory, and shared by all routes of a service. The routes of a wallet do not use this module:
//! their keys are stored in its database. Other routes that pay also store the key with the payment
//! ([`idempotent_payment`]).

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, Method, Uri, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use serde_json::Value;
use synod_api::client::RequestContext;
use synod_api::problem::code;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument;
use utoipa::openapi::path::{Operation, Parameter, ParameterIn};
use utoipa::openapi::{Object, Required, Type};
use utoipa_axum::router::UtoipaMethodRouter;

use crate::error::ProblemMark;
use crate::extract::read_body;
use crate::{ApiError, ProblemKind, document_problems};

const HEADER: &str = "Idempotency-Key";
/// The header that marks the response to a repeated request.
const REPLAYED: &str = "idempotent-replayed";
/// The longest key, in bytes.
const MAX_KEY_BYTES: usize = 128;
/// How long a key is kept.
const LIFETIME: Duration = Duration::from_secs(24 * 3600);
/// The most keys that are kept; beyond it the oldest finished request is forgotten.
const MAX_KEYS: usize = 10_000;
/// The most bytes of kept responses; beyond it the oldest finished requests are forgotten.
const MAX_BYTES: usize = 32 * 1024 * 1024;
/// The most requests with a key that run at once; further ones are refused with 503.
const MAX_RUNNING: usize = 256;
/// The codes of requests that are refused before they have any effect. They do not use up their key.
const MALFORMED: [&str; 4] = [
    code::BAD_REQUEST,
    code::BAD_JSON,
    code::BAD_BODY,
    code::UNSUPPORTED_MEDIA_TYPE,
];

const DESCRIPTION: &str = "A unique text of up to 128 printable characters. A request that is repeated \
    with the same key is executed once and gets the first response, also if that was an error. The \
    service keeps the newest 10,000 keys for 24 hours, or until it stops.";

const PAYMENT_DESCRIPTION: &str = "A unique text of up to 128 printable characters. A key pays once, also \
    across a restart. A repeated request gets the first response, for up to 24 hours also if that was an error.";

const TAKEN: ProblemKind = ProblemKind {
    status: 409,
    code: "request-id-taken",
    meaning: "The `Idempotency-Key` was used for a different request",
};

/// Makes a POST route accept `Idempotency-Key`, and documents that:
/// `.routes(idempotent(routes!(chain::mine)))`.
///
/// A request with a key runs to its end even if the client disconnects.
pub fn idempotent<S>(routes: UtoipaMethodRouter<S>) -> UtoipaMethodRouter<S>
where
    S: Clone + Send + Sync + 'static,
{
    accept_key(routes, DESCRIPTION)
}

/// As [`idempotent`], for a handler that stores the [`IdempotencyKey`] with its payment, and so recognizes a key that
/// memory has lost.
pub fn idempotent_payment<S>(routes: UtoipaMethodRouter<S>) -> UtoipaMethodRouter<S>
where
    S: Clone + Send + Sync + 'static,
{
    accept_key(routes, PAYMENT_DESCRIPTION)
}

/// The validated key of a request, in its extensions.
#[derive(Clone, Debug)]
pub struct IdempotencyKey(pub String);

impl IdempotencyKey {
    /// Returns the refusal of a key that belongs to another request.
    pub fn taken() -> ApiError {
        let error = TAKEN.error("This Idempotency-Key was used for a different request.");
        error.with_hint("Use a new key for each new request.")
    }
}

fn accept_key<S>(
    (schemas, mut paths, router): UtoipaMethodRouter<S>,
    description: &str,
) -> UtoipaMethodRouter<S>
where
    S: Clone + Send + Sync + 'static,
{
    let posts = paths.paths.values_mut().filter_map(|it| it.post.as_mut());
    posts.for_each(|it| document(it, description));
    (schemas, paths, router.route_layer(from_fn(middleware)))
}

fn document(operation: &mut Operation, description: &str) {
    let mut key = Parameter::new(HEADER);
    key.parameter_in = ParameterIn::Header;
    key.required = Required::False;
    key.description = Some(description.to_owned());
    key.schema = Some(Object::with_type(Type::String).into());
    let parameters = operation.parameters.get_or_insert_default();
    parameters.push(key.into());
    let responses = &mut operation.responses.responses;
    responses.extend(document_problems(&[TAKEN]));
}

async fn middleware(request: Request, next: Next) -> Response {
    if request.method() != Method::POST || !request.headers().contains_key(HEADER) {
        return next.run(request).await;
    }
    run_once(request, next).await.into_response()
}

async fn run_once(request: Request, next: Next) -> Result<Response, ApiError> {
    let (mut parts, body) = request.into_parts();
    // Correctness: the task must not hold the keys, because dropping them is what ends it at shutdown.
    let keys = parts.extensions.remove::<IdempotencyKeys>();
    let keys =
        keys.ok_or_else(|| ApiError::internal("an idempotent route is outside of an App"))?;
    let body = read_body(Request::from_parts(parts.clone(), body)).await?;
    let key = parse_key(parts.headers.get(HEADER))?;
    parts.extensions.insert(IdempotencyKey(key.clone()));

    let fingerprint = keys.fingerprint(&parts.uri, &body);
    let request = Request::from_parts(parts, body.into());
    let work = execute(request, next, RequestContext::current()).in_current_span();
    let (mut outcome, is_replayed) = keys.start(key, fingerprint, Instant::now(), work)?;
    let outcome = outcome.wait_for(Option::is_some).await;
    let response = outcome.ok().and_then(|it| it.clone());
    let mut response = response.ok_or_else(|| ApiError::internal("the handler panicked"))?;
    if is_replayed {
        let replayed = HeaderValue::from_static("true");
        response.headers_mut().insert(REPLAYED, replayed);
    }
    Ok(response.map(Body::from))
}

fn parse_key(value: Option<&HeaderValue>) -> Result<String, ApiError> {
    let text = value.and_then(|it| it.to_str().ok()).unwrap_or_default();
    if text.is_empty() || text.len() > MAX_KEY_BYTES {
        let detail = format!("{HEADER} must have 1 to {MAX_KEY_BYTES} printable characters.");
        return Err(ApiError::bad_request(detail).with("field", HEADER));
    }
    Ok(text.to_owned())
}

/// Runs the handler and reads its whole response; `None` if that is too large to keep.
async fn execute(request: Request, next: Next, context: Option<RequestContext>) -> Outcome {
    let response = match context {
        Some(context) => context.scope(next.run(request)).await,
        None => next.run(request).await,
    };
    let (mut parts, body) = response.into_parts();
    // A retry with this key would only get this response again.
    parts.headers.remove(header::RETRY_AFTER);
    let body = to_bytes(body, MAX_BYTES).await.ok()?;
    Some(Response::from_parts(parts, body))
}

/// The response to a request, once there is one.
type Outcome = Option<Response<Bytes>>;

/// The idempotency keys of a service, in the extensions of each request.
#[derive(Clone, Default)]
pub struct IdempotencyKeys {
    /// The oldest first.
    entries: Arc<Mutex<VecDeque<Entry>>>,
    hasher: RandomState,
    _router: Option<Arc<RouterGuard>>,
}

impl std::fmt::Debug for IdempotencyKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IdempotencyKeys").finish_non_exhaustive()
    }
}

/// Ends the running requests when their router is dropped, even if the keys are kept for a restart.
struct RouterGuard(IdempotencyKeys);

impl Drop for RouterGuard {
    fn drop(&mut self) {
        self.0.entries().retain(|entry| !entry.is_running());
    }
}

struct Entry {
    key: String,
    fingerprint: u64,
    received: Instant,
    outcome: watch::Receiver<Outcome>,
    _task: AbortOnDropHandle<()>,
}

impl Entry {
    fn is_running(&self) -> bool {
        // The channel of a task that panicked is closed.
        self.outcome.has_changed().is_ok() && self.outcome.borrow().is_none()
    }

    fn is_malformed(&self) -> bool {
        let outcome = self.outcome.borrow();
        let problem = outcome.as_ref().and_then(|it| it.extensions().get());
        problem.is_some_and(|ProblemMark(it)| MALFORMED.contains(&it.code.as_str()))
    }

    fn size(&self) -> usize {
        let outcome = self.outcome.borrow();
        outcome.as_ref().map_or(0, |it| it.body().len())
    }
}

impl IdempotencyKeys {
    /// Forgets all finished requests, for when their effects have been undone.
    pub fn forget(&self) {
        self.entries().retain(Entry::is_running);
    }

    /// Returns the same keys for the lifetime of one router.
    pub(crate) fn for_router(self) -> Self {
        Self {
            _router: Some(Arc::new(RouterGuard(self.clone()))),
            ..self
        }
    }

    fn entries(&self) -> MutexGuard<'_, VecDeque<Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Identifies a request. White space and the order of JSON fields do not matter.
    fn fingerprint(&self, uri: &Uri, body: &[u8]) -> u64 {
        let body = crate::extract::or_empty_object(body);
        let content = serde_json::from_slice::<Value>(body).map_err(|_| body);
        self.hasher.hash_one((uri.path(), uri.query(), content))
    }

    /// Starts `work` unless the key is known; returns where its response will be, and whether it was known.
    fn start(
        &self,
        key: String,
        fingerprint: u64,
        now: Instant,
        work: impl Future<Output = Outcome> + Send + 'static,
    ) -> Result<(watch::Receiver<Outcome>, bool), ApiError> {
        let mut entries = self.entries();
        entries
            .retain(|it| it.is_running() || (now < it.received + LIFETIME && !it.is_malformed()));
        if let Some(entry) = entries.iter().find(|it| it.key == key) {
            if entry.fingerprint != fingerprint {
                return Err(IdempotencyKey::taken());
            }
            return Ok((entry.outcome.clone(), true));
        }
        if entries.iter().filter(|it| it.is_running()).count() >= MAX_RUNNING {
            let detail = "Too many requests with an Idempotency-Key are running.";
            return Err(ApiError::overloaded(detail));
        }
        evict(&mut entries, MAX_KEYS - 1, MAX_BYTES);
        let (sender, outcome) = watch::channel(None);
        let task = tokio::spawn(async move { drop(sender.send_replace(work.await)) });
        entries.push_back(Entry {
            key,
            fingerprint,
            received: now,
            outcome: outcome.clone(),
            _task: AbortOnDropHandle::new(task),
        });
        Ok((outcome, false))
    }
}

/// Forgets the oldest finished requests until the rest is within the limits.
fn evict(entries: &mut VecDeque<Entry>, max_keys: usize, max_bytes: usize) {
    let mut keys = entries.len();
    let mut bytes: usize = entries.iter().map(Entry::size).sum();
    entries.retain(|entry| {
        let is_kept = (keys <= max_keys && bytes <= max_bytes) || entry.is_running();
        if !is_kept {
            keys -= 1;
            bytes = bytes.saturating_sub(entry.size());
        }
        is_kept
    });
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// Sends a request whose response has ten bytes; returns whether it was a repetition.
    async fn send(keys: &IdempotencyKeys, key: &str, now: Instant) -> bool {
        let work = async { Some(Response::new(Bytes::from_static(b"0123456789"))) };
        let (mut outcome, is_replayed) = keys.start(key.to_owned(), 0, now, work).expect("started");
        outcome.wait_for(Option::is_some).await.expect("a response");
        is_replayed
    }

    #[tokio::test]
    async fn a_key_is_kept_until_it_expires_or_the_keys_are_cleared() {
        let (keys, now) = (IdempotencyKeys::default(), Instant::now());
        assert!(!send(&keys, "a", now).await);
        assert!(send(&keys, "a", now + LIFETIME - Duration::from_secs(1)).await);
        assert!(!send(&keys, "a", now + LIFETIME).await);
        keys.forget();
        assert!(!send(&keys, "a", now + LIFETIME).await);
    }

    #[tokio::test]
    async fn the_oldest_finished_requests_are_evicted_and_running_ones_never() {
        let (keys, now) = (IdempotencyKeys::default(), Instant::now());
        let running = keys.start("running".to_owned(), 0, now, pending());
        running.expect("started");
        for key in ["a", "b", "c", "d"] {
            send(&keys, key, now).await;
        }
        let left = |max_keys, max_bytes| {
            let mut entries = keys.entries();
            evict(&mut entries, max_keys, max_bytes);
            let left: Vec<&str> = entries.iter().map(|it| it.key.as_str()).collect();
            left.join(" ")
        };
        assert_eq!(left(5, 40), "running a b c d");
        assert_eq!(left(4, 40), "running b c d");
        assert_eq!(left(4, 29), "running c d");
        assert_eq!(left(0, 0), "running");
    }

    #[tokio::test]
    async fn running_requests_are_limited_and_end_with_the_service() {
        let (keys, now) = (IdempotencyKeys::default(), Instant::now());
        let start = |number: usize| keys.start(number.to_string(), 0, now, pending());
        let (mut first, _) = start(0).expect("started");
        assert!((1..MAX_RUNNING).all(|number| start(number).is_ok()));
        let refused = start(MAX_RUNNING).expect_err("one too many");
        assert_eq!(refused.problem().code, code::OVERLOADED);
        drop(keys);
        assert!(first.wait_for(Option::is_some).await.is_err());
    }
}
