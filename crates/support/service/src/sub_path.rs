//! Responses of a service that a proxy serves under a sub-path. Services write their paths from the root.
//!
//! Security: a prefix goes into the response unescaped, so it can hold neither markup nor another host.

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};

use crate::ApiError;

/// The header in which a proxy names the sub-path that it has stripped.
pub const PREFIX_HEADER: &str = "x-forwarded-prefix";
const MAX_PREFIX_BYTES: usize = 200;
/// Far more than any page or OpenAPI document has.
const MAX_BODY_BYTES: usize = 16 << 20;
/// The files of the API reference that have a path, as the value of `url`.
const REFERENCE_FILES: [&str; 2] = ["/docs/swagger-initializer.js", "/openapi.json"];

/// Returns the sub-path of a request without a trailing slash; empty if there is none.
///
/// # Errors
/// It is not a plain path.
pub fn forwarded_prefix(headers: &HeaderMap) -> Result<String, String> {
    let value = headers.get(PREFIX_HEADER).map(HeaderValue::as_bytes);
    let value = String::from_utf8_lossy(value.unwrap_or_default());
    let prefix = value.trim_end_matches('/');
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte);
    let is_path = prefix.is_empty() || (prefix.starts_with('/') && !prefix.contains("//"));
    if is_path && prefix.len() <= MAX_PREFIX_BYTES && prefix.bytes().all(is_plain) {
        return Ok(prefix.to_owned());
    }
    Err(format!(
        "X-Forwarded-Prefix must be a path such as /explorer, of at most {MAX_PREFIX_BYTES} letters, digits and \
         characters of /-._~; correct the proxy's configuration."
    ))
}

/// Prefixes the paths that every service sends: in redirects, in the index and in the API reference. `path` is the
/// request's, without the prefix.
pub async fn prefix_own_paths(mut response: Response, path: &str, prefix: &str) -> Response {
    if prefix.is_empty() {
        return response;
    }
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let is_index = path == "/" && content_type.is_some_and(|it| it == "application/json");
    if let Some(location) = response.headers_mut().get_mut(header::LOCATION)
        && location.as_bytes().starts_with(b"/")
        && let Ok(prefixed) =
            HeaderValue::try_from([prefix.as_bytes(), location.as_bytes()].concat())
    {
        *location = prefixed;
    }
    if (REFERENCE_FILES.contains(&path) || is_index) && response.status() == StatusCode::OK {
        return prefix_body(response, &["\"url\": \""], prefix).await;
    }
    response
}

/// Inserts the prefix before each absolute path that follows one of the markers.
pub async fn prefix_body(response: Response, markers: &[&str], prefix: &str) -> Response {
    let insert = |text: String, marker: &&str| {
        text.replace(&format!("{marker}/"), &format!("{marker}{prefix}/"))
    };
    edit_body(response, |text| markers.iter().fold(text, insert)).await
}

/// Changes the text of a response, which must not be compressed or endless.
pub async fn edit_body(response: Response, edit: impl FnOnce(String) -> String) -> Response {
    let (mut parts, body) = response.into_parts();
    let text = match to_bytes(body, MAX_BODY_BYTES).await {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) => return ApiError::internal(error).into_response(),
    };
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(edit(text)))
}
