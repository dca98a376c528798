//! Responses of the Esplora API: text, JSON or bytes, and plain-text errors.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::IntoResponses;
use utoipa::openapi::{Content, Object, RefOr, Response as OpenApiResponse, Type};

use crate::state::refusal::{Refusal, TEXT};
use crate::truncation::truncated_header;

const JSON: &str = "application/json";
const BYTES: &str = "application/octet-stream";

/// How long a response may be cached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CachePolicy {
    /// For ever: it is named by its hash.
    Immutable,
    /// Until the next block or transaction; asked for again each time.
    Revalidate,
    /// Not at all.
    NoStore,
}

/// A successful response.
#[derive(Debug)]
pub(crate) struct Reply {
    content_type: &'static str,
    body: Vec<u8>,
    cache: CachePolicy,
    is_truncated: bool,
}

impl Reply {
    /// Text without a line break at its end.
    #[expect(clippy::needless_pass_by_value, reason = "callers pass temporaries")]
    pub(crate) fn text(text: impl ToString, cache: CachePolicy) -> Self {
        Self {
            content_type: TEXT,
            body: text.to_string().into_bytes(),
            cache,
            is_truncated: false,
        }
    }

    /// A JSON document.
    pub(crate) fn json<T: Serialize>(body: &T, cache: CachePolicy) -> Result<Self, Refusal> {
        let body = serde_json::to_vec(body).map_err(Refusal::internal)?;
        Ok(Self {
            content_type: JSON,
            body,
            cache,
            is_truncated: false,
        })
    }

    /// A JSON document with a list that may be cut off at a limit.
    pub(crate) fn capped<T: Serialize>(body: &T, is_truncated: bool) -> Result<Self, Refusal> {
        let mut reply = Self::json(body, CachePolicy::Revalidate)?;
        reply.is_truncated = is_truncated;
        Ok(reply)
    }

    /// The list of what a private network has nothing of.
    pub(crate) fn empty_list() -> Result<Self, Refusal> {
        Self::json(&[(); 0], CachePolicy::Revalidate)
    }

    /// Raw bytes.
    pub(crate) fn bytes(body: Vec<u8>, cache: CachePolicy) -> Self {
        Self {
            content_type: BYTES,
            body,
            cache,
            is_truncated: false,
        }
    }
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response {
        let mut hasher = DefaultHasher::new();
        (&self.body, self.is_truncated).hash(&mut hasher);
        let etag = format!("\"{:016x}\"", hasher.finish());
        let control = match self.cache {
            CachePolicy::Immutable => "public, max-age=31536000, immutable",
            CachePolicy::Revalidate => "no-cache",
            CachePolicy::NoStore => "no-store",
        };
        let mut response = (truncated_header(self.is_truncated), self.body).into_response();
        let headers = response.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static(self.content_type),
        );
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(control));
        if self.cache != CachePolicy::NoStore
            && let Ok(etag) = HeaderValue::from_str(&etag)
        {
            headers.insert(header::ETAG, etag);
        }
        response
    }
}

/// 404 as text, for `responses(...)` of handlers.
pub(crate) struct NotFound;

impl IntoResponses for NotFound {
    fn responses() -> BTreeMap<String, RefOr<OpenApiResponse>> {
        let response = text_response("Not found in the chain or the mempool.");
        BTreeMap::from([("404".to_owned(), response.into())])
    }
}

/// 422 as text, for the routes that continue after a transaction.
pub(crate) struct AfterTxidGone;

impl IntoResponses for AfterTxidGone {
    fn responses() -> BTreeMap<String, RefOr<OpenApiResponse>> {
        let response = text_response(
            "The transaction to continue after is unknown, or was replaced or reorganized. Start again from the first page.",
        );
        BTreeMap::from([("422".to_owned(), response.into())])
    }
}

/// Describes an error for the OpenAPI document.
pub(crate) fn text_response(description: &str) -> OpenApiResponse {
    let text = Object::with_type(Type::String);
    OpenApiResponse::builder()
        .description(description)
        .content(TEXT, Content::new(Some(text)))
        .build()
}

/// What a handler of the Esplora API returns.
pub(crate) type HandlerResult = Result<Reply, Refusal>;

/// Responds with 304 if the client's copy is current.
pub(crate) async fn not_modified(request: Request, next: Next) -> Response {
    let known: Vec<String> = request
        .headers()
        .get_all(header::IF_NONE_MATCH)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .map(|tag| tag.trim().trim_start_matches("W/").to_owned())
        .collect();
    let mut response = next.run(request).await;
    let etag = response
        .headers()
        .get(header::ETAG)
        .and_then(|value| value.to_str().ok());
    let is_known = etag.is_some_and(|etag| known.iter().any(|tag| tag == etag || tag == "*"));
    if response.status() == StatusCode::OK && is_known {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        *response.body_mut() = axum::body::Body::empty();
        response.headers_mut().remove(header::CONTENT_LENGTH);
        response.headers_mut().remove(header::CONTENT_TYPE);
    }
    response
}
