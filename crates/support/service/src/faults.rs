//! Requests that fail because a test has asked for that. A service has none unless its process adds them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::Request;
use axum::http::{Method, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use synod_api::client::SERVICE_USER_AGENT;
use tokio_util::sync::CancellationToken;

use crate::ApiError;
use crate::extract::read_body;

/// The most faults that wait for their requests; further ones are refused.
pub const MAX_PENDING_FAULTS: usize = 1_000;

/// What happens to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestFault {
    /// It is not executed, and gets 503.
    Refuse,
    /// It waits before it is executed.
    Delay(Duration),
    /// It is executed, and its connection is closed without a response.
    LoseResponse,
}

/// The faults of one service, each for one request. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct RequestFaults(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The oldest first.
    pending: Vec<Pending>,
    /// Ends the delays that have begun.
    cleared: CancellationToken,
}

#[derive(Debug)]
struct Pending {
    method: Option<Method>,
    path: String,
    fault: RequestFault,
}

/// Marks the response of a fault, which no OpenAPI document has to list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Injected {
    Refusal,
    Loss,
}

impl RequestFaults {
    /// Adds a fault for the next request to a path that has none yet. Returns `false` beyond [`MAX_PENDING_FAULTS`].
    #[must_use]
    pub fn add(&self, method: Option<Method>, path: &str, fault: RequestFault) -> bool {
        let mut state = self.lock();
        let has_capacity = state.pending.len() < MAX_PENDING_FAULTS;
        if has_capacity {
            let path = path.trim_end_matches('/').to_owned();
            state.pending.push(Pending {
                method,
                path,
                fault,
            });
        }
        has_capacity
    }

    /// Removes all faults, and lets delayed requests go on.
    pub fn clear(&self) {
        std::mem::take(&mut *self.lock()).cleared.cancel();
    }

    /// Handles a request, with the fault that waits for it.
    pub(crate) async fn apply(&self, request: Request, next: Next) -> Response {
        let fault = self.take(&request);
        match fault {
            None => {}
            Some((RequestFault::Refuse, _)) => {
                // A client that is still sending would see a closed connection instead of the refusal.
                let _ = read_body(request).await;
                let detail = "A test has asked for this request to be refused.";
                let mut response = ApiError::unavailable(detail).into_response();
                response.extensions_mut().insert(Injected::Refusal);
                return response;
            }
            Some((RequestFault::Delay(delay), cleared)) => {
                let _ = tokio::time::timeout(delay, cleared.cancelled()).await;
            }
            Some((RequestFault::LoseResponse, _)) => {
                drop(next.run(request).await);
                return lost_response();
            }
        }
        next.run(request).await
    }

    fn take(&self, request: &Request) -> Option<(RequestFault, CancellationToken)> {
        let agent = request.headers().get(header::USER_AGENT);
        if agent.is_some_and(|it| it == SERVICE_USER_AGENT) {
            return None;
        }
        let path = request.uri().path().trim_end_matches('/');
        let mut state = self.lock();
        let index = state.pending.iter().position(|pending| {
            let method = pending.method.as_ref();
            pending.path == path && method.is_none_or(|it| it == request.method())
        })?;
        Some((state.pending.remove(index).fault, state.cleared.clone()))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns a response that [`serve`](crate::serve) does not send: it closes the connection instead.
#[must_use]
pub fn lost_response() -> Response {
    let mut response = Response::default();
    response.extensions_mut().insert(Injected::Loss);
    response
}
