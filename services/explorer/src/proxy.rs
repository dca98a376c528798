//! Requests through a reverse proxy: detecting them, and serving the site under a sub-path.
//!
//! A proxy that strips a sub-path names it in `X-Forwarded-Prefix`. Handlers and templates write paths from the root, and
//! the middleware here puts the prefix before them.

use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{StatusCode, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use synod_service::sub_path::{PREFIX_HEADER, forwarded_prefix, prefix_body, prefix_own_paths};

/// Headers that reverse proxies add to a request.
const PROXY_HEADERS: [&str; 7] = [
    "forwarded",
    "via",
    "x-forwarded-for",
    "x-forwarded-host",
    PREFIX_HEADER,
    "x-forwarded-proto",
    "x-real-ip",
];

/// What precedes a path in a page. Templates escape quotation marks, so untrusted text never matches.
const LINK_ATTRIBUTES: [&str; 3] = ["href=\"", "src=\"", "action=\""];

/// Returns whether a request came through a reverse proxy.
///
/// With only `proxy_pass`, nginx adds no header but sends HTTP/1.0, which no browser or HTTP library does.
pub(crate) fn is_forwarded(request: &Parts) -> bool {
    let has_header = |name: &&str| request.headers.contains_key(*name);
    request.version < Version::HTTP_11 || PROXY_HEADERS.iter().any(has_header)
}

/// Middleware that prefixes the links of pages. It must run before compression.
pub(crate) async fn prefix_links(request: Request, next: Next) -> Response {
    let prefix = forwarded_prefix(request.headers()).unwrap_or_default();
    let response = next.run(request).await;
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let is_page = content_type.is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
    if prefix.is_empty() || !is_page {
        return response;
    }
    prefix_body(response, &LINK_ATTRIBUTES, &prefix).await
}

/// Middleware that refuses an invalid prefix, and applies a valid one to redirects and the API reference.
pub(crate) async fn prefix_redirects_and_reference(request: Request, next: Next) -> Response {
    let prefix = match forwarded_prefix(request.headers()) {
        Ok(prefix) => prefix,
        Err(detail) => return (StatusCode::BAD_REQUEST, detail + "\n").into_response(),
    };
    let path = request.uri().path().to_owned();
    prefix_own_paths(next.run(request).await, &path, &prefix).await
}
