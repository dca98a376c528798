//! The two routes, `POST /` and `POST /wallet/NAME`: authentication, limits and dispatch.

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{ConnectInfo, Request as HttpRequest, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use futures_util::FutureExt as _;
use percent_encoding::percent_decode_str;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use serde_json::Value;
use synod_service::Metrics;

use crate::auth::{Credential, is_authorized};
use crate::call::{Arguments, Call};
use crate::context::Context;
use crate::envelope::{Body, Request};
use crate::error::{Code, Result};
use crate::table;

/// The largest request body, as in Core.
const MAX_BODY_BYTES: usize = 32 * 1024 * 1024;
/// The timeout for a whole request body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Once the response to a batch is this large, its remaining requests fail without being run.
const MAX_RESPONSE_BYTES: usize = 256 * 1024 * 1024;
/// The delay after a wrong password, as in Core.
const WRONG_PASSWORD_DELAY: Duration = Duration::from_millis(250);

struct Server {
    context: Arc<Context>,
    credentials: Vec<Credential>,
    calls: Family<CallLabels, Counter>,
}

/// Security: the method's name comes from the table, so clients cannot create series.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CallLabels {
    method: &'static str,
    code: i32,
}

pub(crate) fn routes(
    context: Arc<Context>,
    credentials: Vec<Credential>,
    metrics: &Metrics,
) -> Router {
    let calls = Family::default();
    let help = "JSON-RPC calls by method and error code; 0 is success";
    metrics.register(|registry| registry.register("rpc_calls", help, calls.clone()));
    Router::new()
        .route("/", post(handle))
        .route("/wallet/", post(handle))
        .route("/wallet/{*name}", post(handle))
        .with_state(Arc::new(Server {
            context,
            credentials,
            calls,
        }))
}

async fn handle(State(server): State<Arc<Server>>, request: HttpRequest) -> Response {
    let (parts, body) = request.into_parts();
    let client = parts.extensions.get::<ConnectInfo<SocketAddr>>();
    if !client.is_some_and(|it| server.context.allows(it.ip())) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let authorization = parts.headers.get(header::AUTHORIZATION);
    if !authorization.is_some_and(|it| is_authorized(&server.credentials, it)) {
        if authorization.is_some() {
            tokio::time::sleep(WRONG_PASSWORD_DELAY).await;
        }
        let challenge = [(header::WWW_AUTHENTICATE, "Basic realm=\"jsonrpc\"")];
        return (StatusCode::UNAUTHORIZED, challenge).into_response();
    }
    let bytes = match read_body(&parts.headers, body).await {
        Ok(bytes) => bytes,
        Err((status, message)) => {
            let (error, mut output) = (Code::INVALID_REQUEST.error(message), Vec::new());
            Request::invalid(error.clone()).write_response(&Err(error), &mut output);
            return respond(status, output);
        }
    };
    let wallet = parts.uri.path().strip_prefix("/wallet/");
    let wallet = wallet.map(|it| percent_decode_str(it).decode_utf8_lossy());
    match Body::parse(&bytes) {
        Body::Single(request) => {
            let result = server.call(&request, wallet.as_deref()).await;
            let status = request.status(&result);
            respond(status, request.append_response(result, Vec::new()).await)
        }
        Body::Batch(requests) => server.batch(&requests, wallet.as_deref()).await,
    }
}

async fn read_body(
    headers: &HeaderMap,
    body: axum::body::Body,
) -> Result<bytes::Bytes, (StatusCode, String)> {
    let too_large = || {
        let message = format!("The request body is incomplete or exceeds {MAX_BODY_BYTES} bytes");
        (StatusCode::PAYLOAD_TOO_LARGE, message)
    };
    let length = headers.get(header::CONTENT_LENGTH);
    let length = length.and_then(|it| it.to_str().ok()?.parse::<u64>().ok());
    if length.is_some_and(|it| it > MAX_BODY_BYTES as u64) {
        return Err(too_large());
    }
    match tokio::time::timeout(BODY_TIMEOUT, axum::body::to_bytes(body, MAX_BODY_BYTES)).await {
        Ok(bytes) => bytes.map_err(|_| too_large()),
        Err(_) => Err((
            StatusCode::REQUEST_TIMEOUT,
            "The request body did not arrive in time".to_owned(),
        )),
    }
}

fn respond(status: StatusCode, mut json: Vec<u8>) -> Response {
    if status == StatusCode::NO_CONTENT {
        return status.into_response();
    }
    json.push(b'\n');
    (status, [(header::CONTENT_TYPE, "application/json")], json).into_response()
}

impl Server {
    /// Runs the requests in order; each fails alone.
    async fn batch(&self, requests: &[Request<'_>], wallet: Option<&str>) -> Response {
        let mut output = vec![b'['];
        for request in requests {
            let result = if output.len() < MAX_RESPONSE_BYTES {
                self.call(request, wallet).await
            } else {
                Err(Code::MISC.error("The response to this batch is too large; split the batch"))
            };
            if !request.is_notification() {
                output.extend((output.len() > 1).then_some(b','));
                output = request.append_response(result, output).await;
            }
            // Some methods never wait, and thousands of them would keep this thread from all other requests.
            tokio::task::coop::consume_budget().await;
        }
        let status = if output.len() == 1 && !requests.is_empty() {
            StatusCode::NO_CONTENT
        } else {
            StatusCode::OK
        };
        output.push(b']');
        respond(status, output)
    }

    async fn call(&self, request: &Request<'_>, wallet: Option<&str>) -> Result<Value> {
        let (name, params) = request.call.as_ref().map_err(Clone::clone)?;
        let method = table::find(name, self.context.wallet.is_some());
        let run = async {
            let method = method.ok_or_else(|| Code::METHOD_NOT_FOUND.error("Method not found"))?;
            let call = Call {
                context: Arc::clone(&self.context),
                wallet: wallet.map(str::to_owned),
                arguments: Arguments::bind(method, *params)?,
            };
            (method.handler)(call).await
        };
        // A bug in a handler fails its own call, not the connection or the rest of a batch.
        let result = AssertUnwindSafe(run)
            .catch_unwind()
            .await
            .unwrap_or_else(|panic| {
                let cause = panic
                    .downcast_ref::<String>()
                    .map(String::as_str)
                    .or_else(|| panic.downcast_ref::<&str>().copied());
                tracing::error!(method = name.as_str(), cause, "the handler panicked");
                Err(Code::INTERNAL.error("Internal bug detected; see the log"))
            });
        let labels = CallLabels {
            method: method.map_or("unknown", |it| it.name),
            code: result.as_ref().map_or_else(|it| it.code.0, |_| 0),
        };
        tracing::debug!(method = labels.method, code = labels.code, "called");
        self.calls.get_or_create(&labels).inc();
        result
    }
}
