//! `GET /`: links to a service's documentation and to the operations of its section "Start here".

use axum::extract::{MatchedPath, Request};
use axum::http::{Method, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::openapi::OpenApi;

use crate::{ApiError, docs};

#[derive(Serialize)]
struct Index<'a> {
    name: &'a str,
    version: &'a str,
    description: Option<&'a str>,
    documentation: [Link<'a>; 2],
    resources: Vec<Link<'a>>,
}

#[derive(Serialize)]
struct Link<'a> {
    method: &'static str,
    url: &'a str,
    summary: Option<&'a str>,
    needs_token: bool,
}

/// Returns whether a request is for the index. If the service has its own route at `/`, such as a home page, only
/// requests for JSON get the index.
pub(crate) fn is_requested(request: &Request) -> bool {
    if request.uri().path() != "/" || !matches!(*request.method(), Method::GET | Method::HEAD) {
        return false;
    }
    let accept = request.headers().get(header::ACCEPT);
    let wants_json = accept.is_some_and(|it| it.as_bytes().starts_with(b"application/json"));
    wants_json || request.extensions().get::<MatchedPath>().is_none()
}

/// Responds with the index, which lists the operations with these ids. It is indented because people read it in a terminal.
pub(crate) fn respond(document: &OpenApi, ids: &[String]) -> Response {
    let page = |url, summary| Link {
        method: "GET",
        url,
        summary: Some(summary),
        needs_token: false,
    };
    let index = Index {
        name: &document.info.title,
        version: &document.info.version,
        description: document.info.description.as_deref(),
        documentation: [
            page("/docs/", "Browse and try all routes"),
            page("/openapi.json", "Get the OpenAPI document"),
        ],
        resources: ids.iter().filter_map(|id| link(document, id)).collect(),
    };
    let json = serde_json::to_string_pretty(&index).map_err(ApiError::internal);
    let response = json.map(|it| ([(header::CONTENT_TYPE, "application/json")], it + "\n"));
    response.into_response()
}

/// Returns the link to an operation; `None` if this listener does not serve it.
fn link<'a>(document: &'a OpenApi, id: &str) -> Option<Link<'a>> {
    document.paths.paths.iter().find_map(|(url, item)| {
        let (method, operation) =
            docs::methods(item).find(|it| it.1.operation_id.as_deref() == Some(id))?;
        Some(Link {
            method,
            url,
            summary: operation.summary.as_deref(),
            needs_token: docs::needs_token(operation),
        })
    })
}
