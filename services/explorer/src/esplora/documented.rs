//! Extractors and OpenAPI responses shared by all Esplora-style routes.

use axum::middleware;
use utoipa::openapi::path::Operation;
use utoipa::openapi::{Header, Object, RefOr, Type};
use utoipa_axum::router::OpenApiRouter;

use super::reply::{not_modified, text_response};
use super::{examples, parameters};
use crate::state::Explorer;

/// Adds conditional requests (304), and documents them and the plain-text errors.
pub(super) fn revalidated(mut routes: OpenApiRouter<Explorer>) -> OpenApiRouter<Explorer> {
    for (path, item) in &mut routes.get_openapi_mut().paths.paths {
        item.get.iter_mut().for_each(document_etag);
        for operation in [&mut item.get, &mut item.post].into_iter().flatten() {
            parameters::describe(path, operation);
            document_refusals(operation);
            examples::show(operation);
        }
    }
    routes.layer(middleware::from_fn(not_modified))
}

fn document_etag(operation: &mut Operation) {
    if let Some(RefOr::T(response)) = operation.responses.responses.get_mut("200") {
        let mut etag = Header::new(Object::with_type(Type::String));
        etag.description = Some("Changes with the response.".to_owned());
        response.headers.insert("ETag".to_owned(), etag.into());
    }
}

fn document_refusals(operation: &mut Operation) {
    let takes_input = operation.parameters.is_some() || operation.request_body.is_some();
    let malformed = "The path, the query or the body is malformed; the response says why.";
    let refusals = [
        ("400", malformed, takes_input),
        ("500", "Internal error; see the explorer's log.", true),
        (
            "503",
            "The index is not ready, or the node is unreachable; try again.",
            true,
        ),
    ];
    for (status, description, applies) in refusals {
        let responses = &mut operation.responses.responses;
        if applies && !responses.contains_key(status) {
            responses.insert(status.to_owned(), text_response(description).into());
        }
    }
}
