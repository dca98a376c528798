//! `POST` and `DELETE /network/session`: signing in and out, for all forms.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use synod_service::ApiError;

use crate::actions::Actions;

/// Responds with the token of a new session.
pub(crate) async fn sign_in(actions: Actions, headers: HeaderMap) -> Result<String, ApiError> {
    Ok(actions.sign_in(&headers)?.reveal().to_owned())
}

/// Revokes the request's session.
pub(crate) async fn sign_out(actions: Actions, headers: HeaderMap) -> StatusCode {
    actions.sign_out(&headers);
    StatusCode::NO_CONTENT
}

/// Middleware that keeps what a token has opened out of all caches, also the browser's.
pub(crate) async fn keep_private(request: Request, next: Next) -> Response {
    let authorization = request.headers().get(header::AUTHORIZATION);
    let has_token = authorization.is_some_and(|it| !it.as_bytes().starts_with(b"Basic "));
    let mut response = next.run(request).await;
    if has_token {
        let never = HeaderValue::from_static("no-store");
        response.headers_mut().insert(header::CACHE_CONTROL, never);
    }
    response
}
