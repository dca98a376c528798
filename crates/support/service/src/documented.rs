//! Checks in tests that the service's OpenAPI document lists the status of every response.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use utoipa::openapi::HttpMethod;

use crate::ApiError;
use crate::docs::LazyDocument;

/// The code of the response that replaces one with an undocumented status.
const UNDOCUMENTED_STATUS: &str = "undocumented-status";

/// Returns whether `SYNOD_SELF_CHECKS=1` enables the check for the whole process, as the test commands do.
pub(crate) fn is_requested() -> bool {
    std::env::var_os("SYNOD_SELF_CHECKS").is_some_and(|value| value == "1")
}

/// The statuses that each operation documents.
#[derive(Clone)]
pub(crate) struct DocumentedStatuses(LazyDocument);

impl DocumentedStatuses {
    pub(crate) fn new(document: LazyDocument) -> Self {
        Self(document)
    }

    /// Passes on a response with a documented status. Any other becomes 500, so that every test that
    /// meets it fails.
    ///
    /// Routes outside the document, such as pages, are not checked.
    pub(crate) fn check(&self, method: &Method, route: &str, response: Response) -> Response {
        let status = response.status();
        if self.allows(method, route, status) {
            return response;
        }
        let detail = format!(
            "{method} {route} returned {status}, which its OpenAPI document does not list."
        );
        tracing::error!(%method, route, status = status.as_u16(), "undocumented status");
        ApiError::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            UNDOCUMENTED_STATUS,
            detail,
        )
        .into_response()
    }

    fn allows(&self, method: &Method, route: &str, status: StatusCode) -> bool {
        let method = match *method {
            Method::GET | Method::HEAD => HttpMethod::Get,
            Method::POST => HttpMethod::Post,
            Method::PUT => HttpMethod::Put,
            Method::PATCH => HttpMethod::Patch,
            Method::DELETE => HttpMethod::Delete,
            _ => return true,
        };
        let lists = |key: &str| key == status.as_str() || (key == "2XX" && status.is_success());
        self.0
            .paths
            .get_path_operation(route, method)
            .is_none_or(|it| it.responses.responses.keys().any(|key| lists(key)))
    }
}
