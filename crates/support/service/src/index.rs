//! `GET /`: links to a service's documentation and main resources, derived from its OpenAPI document.

use axum::extract::{MatchedPath, Request};
use axum::http::{Method, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use utoipa::openapi::OpenApi;
use utoipa::openapi::path::Operation;

use crate::ApiError;

/// The most segments in the path of a main resource, as in `/control/v1/status`.
const MAX_SEGMENTS: usize = 3;
/// The prefix of the protocol between nodes, which is not for applications.
pub(crate) const PEER_PREFIX: &str = "/p2p/";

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

/// Returns whether a request is for the index. A service with a route of its own at `/` keeps that,
/// except for clients that ask for JSON.
pub(crate) fn is_requested(request: &Request) -> bool {
    if request.uri().path() != "/" || !matches!(*request.method(), Method::GET | Method::HEAD) {
        return false;
    }
    let accept = request.headers().get(header::ACCEPT);
    let wants_json = accept.is_some_and(|it| it.as_bytes().starts_with(b"application/json"));
    wants_json || request.extensions().get::<MatchedPath>().is_none()
}

/// Responds with the index, indented because people read it in a terminal.
pub(crate) fn respond(document: &OpenApi) -> Response {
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
        resources: resources(document),
    };
    let json = serde_json::to_string_pretty(&index).map_err(ApiError::internal);
    let response = json.map(|it| ([(header::CONTENT_TYPE, "application/json")], it + "\n"));
    response.into_response()
}

/// Lists the short paths without parameters that are not below another path.
fn resources(document: &OpenApi) -> Vec<Link<'_>> {
    let paths = &document.paths.paths;
    let is_main = |path: &str| {
        let parent = path.rsplit_once('/').map_or("", |it| it.0);
        !path.contains('{')
            && !path.starts_with(PEER_PREFIX)
            && path.matches('/').count() <= MAX_SEGMENTS
            && !paths.contains_key(parent)
    };
    let mut links = Vec::new();
    for (url, item) in paths.iter().filter(|it| is_main(it.0)) {
        let methods = [("GET", &item.get), ("POST", &item.post), ("PUT", &item.put)];
        for (method, operation) in methods {
            links.extend(operation.as_ref().map(|it| link(method, url, it)));
        }
    }
    links
}

fn link<'a>(method: &'static str, url: &'a str, operation: &'a Operation) -> Link<'a> {
    Link {
        method,
        url,
        summary: operation.summary.as_deref(),
        needs_token: crate::docs::needs_token(operation),
    }
}
