//! Extractors for paths, queries and bodies that reject invalid requests with problem documents.

use std::error::Error as _;
use std::iter::successors;
use std::time::Duration;

use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_path_to_error::Error as FieldError;
use synod_api::problem::code;

use crate::ApiError;
use crate::nearest_name::nearest_name;
use crate::stack::{BodyLimit, BodyTimeout};

/// The media type that command-line tools send by default.
const FORM: &str = "application/x-www-form-urlencoded";
/// The limit on a body where no layer has set one.
const DEFAULT_LIMIT: usize = 1024 * 1024;
/// The time for a body where no layer has set one.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
/// How much of an oversized body is read and discarded, so that the client sees the response.
const DRAIN_BYTES: usize = 64 * 1024 * 1024;
/// How long that may take.
const DRAIN_TIME: Duration = Duration::from_secs(5);

/// A JSON body: `application/json`, one document, the type's fields and no others (where the type
/// denies unknown fields), nesting to 127. A missing or empty body is `{}`.
///
/// As a response it writes JSON.
#[derive(Debug, Clone, Copy)]
pub struct Json<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Json<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        Self::read_rest(request, &[]).await
    }
}

impl<T: DeserializeOwned> Json<T> {
    /// Reads a body whose fields `taken` have been removed, and which a hint may still name.
    ///
    /// # Errors
    /// As the extractor.
    pub async fn read_rest(request: Request, taken: &[&str]) -> Result<Self, ApiError> {
        let body = read_json(request).await?;
        let mut json = serde_json::Deserializer::from_slice(or_empty_object(&body));
        let value = serde_path_to_error::deserialize(&mut json);
        let value = value.map_err(|error| body_error(&error, body.is_empty(), taken))?;
        json.end().map_err(|error| syntax_error(&error))?;
        Ok(Self(value))
    }
}

impl<T: Serialize> axum::response::IntoResponse for Json<T> {
    fn into_response(self) -> axum::response::Response {
        axum::Json(self.0).into_response()
    }
}

/// Reads a body that is empty or declared as JSON.
fn read_json(request: Request) -> BoxFuture<'static, Result<Bytes, ApiError>> {
    let kind = media_type(request.headers()).unwrap_or_default();
    let is_json =
        kind == "application/json" || (kind.starts_with("application/") && kind.ends_with("+json"));
    // Security: `curl -d` declares a form, and so does a form on any web page. Only a browser sends `Origin`.
    let is_curl = kind == FORM && !request.headers().contains_key(header::ORIGIN);
    Box::pin(async move {
        let body = read_body(request).await?;
        let looks_like_json = matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
        if is_json || body.is_empty() || (is_curl && looks_like_json) {
            return Ok(body);
        }
        let error = unsupported("The Content-Type must be application/json.");
        Err(error.with_hint("Send JSON with the header `Content-Type: application/json`."))
    })
}

/// Returns the body, or `{}` in place of an empty one.
pub(crate) fn or_empty_object(body: &[u8]) -> &[u8] {
    if body.is_empty() { b"{}" } else { body }
}

fn syntax_error(error: &serde_json::Error) -> ApiError {
    let detail = format!("The body is not valid JSON: {error}.");
    ApiError::new(StatusCode::BAD_REQUEST, code::BAD_JSON, detail)
}

fn body_error(error: &FieldError<serde_json::Error>, is_empty: bool, taken: &[&str]) -> ApiError {
    let cause = error.inner();
    if !cause.is_data() {
        return syntax_error(cause);
    }
    let field = field_of(error);
    let message = cause.to_string();
    let nearest = nearest_field(&message, taken);
    let detail = match &field {
        Some(field) if is_empty => format!("The request needs a JSON body with `{field}`."),
        None if is_empty => "The request needs a JSON body.".to_owned(),
        Some(field) => format!("The body does not match the schema at `{field}`: {cause}."),
        None => format!("The body does not match the schema: {cause}."),
    };
    let error = ApiError::unprocessable(code::BAD_BODY, detail);
    let error = match nearest {
        Some(name) => error.with_hint(format!("Did you mean `{name}`?")),
        None => error,
    };
    match field {
        // serde's message names a Rust type.
        Some(field)
            if (field.ends_with("_sat") || field == "amount")
                && message.contains("expected u64") =>
        {
            error
                .with("field", field)
                .with_hint("Amounts are whole satoshis, without quotes: 0.001 BTC is 100000.")
        }
        Some(field) => error.with("field", field),
        None => error,
    }
}

/// Returns the field that an unknown one resembles. serde has the names only in its message, each in backticks.
fn nearest_field<'a>(message: &'a str, taken: &[&'a str]) -> Option<&'a str> {
    let names = message.strip_prefix("unknown field `")?;
    let mut names = names.split('`').step_by(2);
    let unknown = names.next()?;
    // A taken field is known only at the top level, so it is no correction of itself.
    let taken = taken.iter().copied().filter(|it| *it != unknown);
    nearest_name(unknown, names.chain(taken))
}

fn query_error(rejection: &QueryRejection) -> ApiError {
    let mut causes = successors(rejection.source(), |&it| it.source());
    let error = causes.find_map(|it| it.downcast_ref::<FieldError<serde::de::value::Error>>());
    match error.and_then(|it| Some((field_of(it)?, it.inner()))) {
        Some((field, cause)) => {
            let detail = format!("The query parameter `{field}` is invalid: {cause}.");
            ApiError::bad_request(detail).with("field", field)
        }
        None => ApiError::bad_request(rejection.body_text()),
    }
}

/// Returns the path of the field that an error is about, such as `recipients[0].amount_sat`.
fn field_of(error: &FieldError<impl ToString>) -> Option<String> {
    let path = error.path().iter().next().map(|_| error.path().to_string());
    // serde reports these two at the enclosing object, and has the name only in its message.
    let message = error.inner().to_string();
    let mut prefixes = ["missing field `", "duplicate field `"].into_iter();
    let name = prefixes.find_map(|it| message.strip_prefix(it)?.split('`').next());
    match (path, name) {
        (Some(path), Some(name)) => Some(format!("{path}.{name}")),
        (path, name) => path.or(name.map(str::to_owned)),
    }
}

/// Parts of the path.
#[derive(Debug, Clone, Copy)]
pub struct Path<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for Path<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        match axum::extract::Path::<T>::from_request_parts(parts, state).await {
            Ok(axum::extract::Path(value)) => Ok(Self(value)),
            Err(rejection) if rejection.status().is_server_error() => {
                Err(ApiError::internal(rejection))
            }
            Err(rejection) => Err(ApiError::bad_request(rejection.body_text())),
        }
    }
}

/// The query.
#[derive(Debug, Clone, Copy, Default)]
pub struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        match axum::extract::Query::<T>::from_request_parts(parts, state).await {
            Ok(axum::extract::Query(value)) => Ok(Self(value)),
            Err(rejection) => Err(query_error(&rejection)),
        }
    }
}

/// A block or transaction as it travels in requests: raw bytes, or hex as text.
///
/// `application/octet-stream` is raw, `text/plain` is hex; without a type (or with the one that
/// command-line tools send by default) it is hex if all of it is hex. White space around hex is
/// ignored, and so is its case.
#[derive(Debug, Clone)]
pub struct RawOrHex(pub Bytes);

impl<S: Send + Sync> FromRequest<S> for RawOrHex {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let kind = media_type(request.headers());
        let body = match kind.as_deref() {
            Some("application/octet-stream") => read_body(request).await?,
            Some("text/plain") => decode_hex(&read_body(request).await?)
                .ok_or_else(|| ApiError::bad_request("The body is not hex."))?,
            None | Some(FORM) => {
                let body = read_body(request).await?;
                decode_hex(&body).unwrap_or(body)
            }
            Some(_) => {
                let detail = "The body must be application/octet-stream, or hex as text/plain.";
                return Err(unsupported(detail));
            }
        };
        if body.is_empty() {
            return Err(ApiError::bad_request("The body is empty."));
        }
        Ok(Self(body))
    }
}

fn decode_hex(body: &[u8]) -> Option<Bytes> {
    let text = body.trim_ascii();
    if !text.iter().all(u8::is_ascii_hexdigit) {
        return None;
    }
    const_hex::decode(text).ok().map(Bytes::from)
}

fn media_type(headers: &HeaderMap) -> Option<String> {
    let text = headers.get(header::CONTENT_TYPE)?.to_str().unwrap_or("?");
    Some(
        text.split(';')
            .next()
            .unwrap_or_default()
            .trim()
            .to_ascii_lowercase(),
    )
}

fn unsupported(detail: &str) -> ApiError {
    ApiError::new(
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        code::UNSUPPORTED_MEDIA_TYPE,
        detail,
    )
}

/// Reads a request's body within the route's limits on size and time.
///
/// Security: compressed bodies are refused, so no body grows after it was measured.
///
/// # Errors
/// 413 past the limit, 415 for a compressed body, 408 when it does not arrive in time, 400 when
/// the connection breaks.
pub fn read_body(request: Request) -> BoxFuture<'static, Result<Bytes, ApiError>> {
    Box::pin(async move {
        let encoding = request.headers().get(header::CONTENT_ENCODING);
        if encoding.is_some_and(|it| it != "identity") {
            return Err(unsupported("The body must not be compressed."));
        }
        let limit = request
            .extensions()
            .get::<BodyLimit>()
            .map_or(DEFAULT_LIMIT, |it| it.0);
        let timeout = request
            .extensions()
            .get::<BodyTimeout>()
            .map_or(DEFAULT_TIMEOUT, |it| it.0);
        let claimed = request
            .headers()
            .get(header::CONTENT_LENGTH)
            .and_then(|it| it.to_str().ok()?.parse::<u64>().ok());
        let waits_for_consent = request.headers().contains_key(header::EXPECT);
        let body = request.into_body();
        if claimed.is_some_and(|it| it > limit as u64) {
            if !waits_for_consent {
                drain(body).await;
            }
            return Err(too_large(limit));
        }
        let late = ApiError::new(
            StatusCode::REQUEST_TIMEOUT,
            code::REQUEST_TIMEOUT,
            "The body did not arrive in time.",
        );
        tokio::time::timeout(timeout, collect(body, limit))
            .await
            .map_err(|_| late)?
    })
}

async fn collect(body: Body, limit: usize) -> Result<Bytes, ApiError> {
    let mut stream = body.into_data_stream();
    let mut first = Bytes::new();
    let mut all: Vec<u8> = Vec::new();
    while let Some(chunk) = stream.next().await {
        let chunk = chunk.map_err(|_| ApiError::bad_request("The body ended early."))?;
        if all.len() + first.len() + chunk.len() > limit {
            drain(Body::from_stream(stream)).await;
            return Err(too_large(limit));
        }
        // A body of one piece is not copied.
        if first.is_empty() && all.is_empty() {
            first = chunk;
        } else {
            all.extend_from_slice(&std::mem::take(&mut first));
            all.extend_from_slice(&chunk);
        }
    }
    Ok(if all.is_empty() { first } else { all.into() })
}

fn too_large(limit: usize) -> ApiError {
    let detail = format!("The body is larger than {limit} bytes.");
    ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, code::TOO_LARGE, detail).with("limit", limit)
}

/// Discards the rest of a body: closing a connection with unread bytes can lose the response.
async fn drain(body: Body) {
    let mut stream = body.into_data_stream();
    let mut left = DRAIN_BYTES;
    let all = async {
        while let Some(Ok(chunk)) = stream.next().await {
            left = left.saturating_sub(chunk.len());
            if left == 0 {
                return;
            }
        }
    };
    // The response is the same whether or not the body ended.
    let _ = tokio::time::timeout(DRAIN_TIME, all).await;
}
