//! gzip compression of text and JSON responses.

use axum::Router;
use axum::http::{Extensions, HeaderMap, HeaderValue, StatusCode, Version, header};
use axum::middleware::map_response;
use axum::response::Response;
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::{NotForContentType, Predicate as _, SizeAbove};

/// Shorter responses fit into one packet anyway.
const MIN_BYTES: u16 = 1000;

/// Compresses a router's `text/*` responses for clients that accept gzip. Event streams are left
/// alone, because the encoder would buffer them.
///
/// Security: compressed lengths leak content, so the responses must contain no secrets.
pub fn compress_text<S: Clone + Send + Sync + 'static>(router: Router<S>) -> Router<S> {
    compress(router, is_text)
}

/// Compresses a router's successful JSON responses for clients that accept gzip.
///
/// Security: a response with a secret must have `Cache-Control: no-store` or a status other than 200, which exempts it.
pub fn compress_json<S: Clone + Send + Sync + 'static>(router: Router<S>) -> Router<S> {
    compress(router, is_public_json)
}

fn compress<S: Clone + Send + Sync + 'static>(
    router: Router<S>,
    is_wanted: fn(StatusCode, Version, &HeaderMap, &Extensions) -> bool,
) -> Router<S> {
    let predicate = SizeAbove::new(MIN_BYTES)
        .and(NotForContentType::SSE)
        .and(is_wanted);
    let layer = CompressionLayer::new().quality(CompressionLevel::Fastest);
    router
        .layer(layer.compress_when(predicate))
        .layer(map_response(weaken_etag))
}

fn is_text(_: StatusCode, _: Version, headers: &HeaderMap, _: &Extensions) -> bool {
    let content_type = headers.get(header::CONTENT_TYPE);
    content_type.is_some_and(|it| it.as_bytes().starts_with(b"text/"))
}

fn is_public_json(status: StatusCode, _: Version, headers: &HeaderMap, _: &Extensions) -> bool {
    let has = |name, value: &str| headers.get(name).is_some_and(|found| found == value);
    status == StatusCode::OK
        && has(header::CONTENT_TYPE, "application/json")
        && !has(header::CACHE_CONTROL, "no-store")
}

/// A strong entity tag promises identical bytes, which a compressed response does not have.
async fn weaken_etag(mut response: Response) -> Response {
    let headers = response.headers_mut();
    if headers.contains_key(header::CONTENT_ENCODING)
        && let Some(tag) = headers.get_mut(header::ETAG)
        && !tag.as_bytes().starts_with(b"W/")
        && let Ok(weak) = HeaderValue::from_bytes(&[b"W/", tag.as_bytes()].concat())
    {
        *tag = weak;
    }
    response
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::extract::Request;
    use tower::ServiceExt as _;

    use super::*;

    #[tokio::test]
    async fn only_long_text_is_compressed_and_only_for_clients_that_accept_it() {
        for (content_type, length, accepted, is_compressed) in [
            ("text/html", 1000, "gzip, deflate, br", true),
            ("text/csv", 1000, "br;q=1.0, GZIP;q=0.5", true),
            ("text/html", 999, "gzip", false),
            ("text/html", 1000, "br", false),
            ("text/html", 1000, "gzip;q=0", false),
            ("text/html", 1000, "gzip; q=0", false),
            ("text/event-stream", 1000, "gzip", false),
            ("application/json", 1000, "gzip", false),
        ] {
            let headers = [("content-type", content_type), ("etag", "\"a\"")];
            let router =
                Router::new().fallback(move || async move { (headers, "x".repeat(length)) });
            let request = Request::get("/").header("accept-encoding", accepted);
            let request = request.body(Body::empty()).expect("a request");
            let response = compress_text(router)
                .oneshot(request)
                .await
                .expect("a response");
            let headers = response.headers();
            let expected = if is_compressed { "W/\"a\"" } else { "\"a\"" };
            let case = format!("{content_type}, {length}, {accepted}");
            assert_eq!(
                headers.contains_key("content-encoding"),
                is_compressed,
                "{case}"
            );
            assert_eq!(headers["etag"], expected, "{case}");
        }
    }
}
