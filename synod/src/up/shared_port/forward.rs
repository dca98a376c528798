//! Passes one request to a service, and its response back. Bodies stream, and the service applies its own limits.
//!
//! Correctness: each request has a connection of its own. A pooled one could be closed by a snapshot's restart just as
//! a payment is sent on it.

use std::mem;
use std::net::{IpAddr, Ipv4Addr};

use axum::body::{Body, HttpBody as _};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Version, header};
use axum::response::Response;
use futures_util::FutureExt as _;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use synod_service::sub_path::{PREFIX_HEADER, forwarded_prefix, prefix_own_paths};
use synod_service::{ApiError, lost_response};
use tokio::io::{self, DuplexStream};
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedWriteHalf;
use tokio_util::sync::CancellationToken;

use super::routes::Route;

const BUFFER_BYTES: usize = 64 * 1024;

/// Forwards the request of a caller.
///
/// # Errors
/// The service does not respond, like a node that was stopped.
pub(super) async fn forward(
    mut request: Request,
    caller: IpAddr,
    route: Route,
) -> Result<Response, ApiError> {
    let upgrade = hyper::upgrade::on(&mut request);
    let outer = forwarded_prefix(request.headers()).map_err(ApiError::bad_request)?;
    let mut prefix = outer + &route.prefix;
    request.headers_mut().remove(PREFIX_HEADER);
    if route.name == "explorer" && !prefix.is_empty() {
        // It prefixes its own paths, also those in pages.
        let value = HeaderValue::try_from(mem::take(&mut prefix)).map_err(ApiError::internal)?;
        request.headers_mut().insert(PREFIX_HEADER, value);
    }
    if !prefix.is_empty() || route.lists_services {
        ask_for_plain_body(&mut request);
    }
    prepare(&mut request, caller, &route)?;
    let path = request.uri().path().to_owned();
    let mut response = match send(request, &route.url).await {
        Ok(response) => response,
        Err(error) if has_lost_response(&route, &error) => return Ok(lost_response()),
        Err(error) => {
            let detail = format!("The service {} does not respond: {error}.", route.name);
            return Err(ApiError::new(
                StatusCode::BAD_GATEWAY,
                "unreachable",
                detail,
            ));
        }
    };
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        tokio::spawn(join(upgrade, hyper::upgrade::on(&mut response)));
        return Ok(response);
    }
    remove_hop_headers(response.headers_mut());
    Ok(prefix_own_paths(response, &path, &prefix).await)
}

/// Returns whether a service that a test can make fail has closed the connection without a response. The caller then sees
/// the same as at that service's own port.
fn has_lost_response(route: &Route, error: &anyhow::Error) -> bool {
    let cause = error.downcast_ref::<hyper::Error>();
    matches!(route.name.as_str(), "wallet" | "explorer" | "esplora")
        && cause.is_some_and(hyper::Error::is_incomplete_message)
}

/// Turns a caller's request into the service's. `Host`, `Origin` and the token stay, for the service to check.
fn prepare(request: &mut Request, caller: IpAddr, route: &Route) -> Result<(), ApiError> {
    let target = request.uri().path_and_query().map_or("", |it| it.as_str());
    let target = target.strip_prefix(&route.prefix).unwrap_or(target);
    let slash = if target.starts_with('/') { "" } else { "/" };
    *request.uri_mut() = format!("{slash}{target}")
        .parse()
        .map_err(|_| ApiError::bad_request("The request's target is invalid."))?;
    *request.version_mut() = Version::HTTP_11;
    let headers = request.headers_mut();
    if !headers.contains_key(header::UPGRADE) {
        remove_hop_headers(headers);
    }
    // Security: a proxy or a tunnel on this machine must not get gossip's exceptions for loopback.
    let caller = match caller.to_canonical() {
        it if it.is_loopback() => Ipv4Addr::UNSPECIFIED.into(),
        it => it,
    };
    let value = |text: String| HeaderValue::try_from(text).map_err(ApiError::internal);
    headers.insert("x-forwarded-for", value(caller.to_string())?);
    if let Some(key) = &route.peer_key {
        headers.insert(
            header::AUTHORIZATION,
            value(format!("Bearer {}", key.reveal()))?,
        );
    }
    Ok(())
}

/// Asks for a response that can be edited. HEAD needs the body too, to give its length after the edit.
fn ask_for_plain_body(request: &mut Request) {
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    if request.method() == Method::HEAD {
        *request.method_mut() = Method::GET;
    }
}

/// Removes the headers that describe one connection (RFC 9110, section 7.6.1).
fn remove_hop_headers(headers: &mut HeaderMap) {
    headers.remove(header::CONNECTION);
    headers.remove("keep-alive");
    if headers.remove(header::TRANSFER_ENCODING).is_some() {
        headers.remove(header::CONTENT_LENGTH);
    }
}

/// Sends a request. Dropping the future or the response closes the connection.
async fn send(request: Request, url: &str) -> anyhow::Result<Response> {
    let stream = TcpStream::connect(url.trim_start_matches("http://")).await?;
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.into_split();
    let stream = TokioIo::new(io::join(reader, without_write_errors(writer)));
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
    tokio::spawn(connection.with_upgrades());
    let response = sender.send_request(await_consent(request)).await?;
    Ok(response.map(Body::new))
}

/// Holds back the body of a request with `Expect: 100-continue` until the service asks for it.
///
/// The first read tells the caller to send. After a refusal its writes would fail, which can hide the response.
fn await_consent(mut request: Request) -> Request {
    let expectation = request.headers().get(header::EXPECT);
    let waits = expectation.is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(b"100-continue"));
    if !waits || request.body().is_end_stream() {
        return request;
    }
    let consent = CancellationToken::new();
    let given = consent.clone().cancelled_owned();
    hyper::ext::on_informational(&mut request, move |_| consent.cancel());
    request.map(|body| Body::from_stream(given.map(|()| body.into_data_stream()).flatten_stream()))
}

/// Returns a writer that discards what the service no longer accepts.
///
/// A service that refuses a request closes the connection without reading the body. hyper would report the failed write
/// instead of the response.
fn without_write_errors(mut service: OwnedWriteHalf) -> DuplexStream {
    let (writer, mut written) = io::duplex(BUFFER_BYTES);
    tokio::spawn(async move {
        match io::copy(&mut written, &mut service).await {
            Err(_) => io::copy(&mut written, &mut io::sink()).await,
            copied => copied,
        }
    });
    writer
}

/// Joins the two sides of a WebSocket until one closes.
async fn join(caller: OnUpgrade, service: OnUpgrade) -> anyhow::Result<()> {
    let (caller, service) = tokio::try_join!(caller, service)?;
    io::copy_bidirectional(&mut TokioIo::new(caller), &mut TokioIo::new(service)).await?;
    Ok(())
}
