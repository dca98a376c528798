//! Completes the responses in an OpenAPI document: merges problems that share a status, and adds the
//! responses of the middleware.

use std::collections::BTreeMap;

use synod_api::problem::MEDIA_TYPE;
use utoipa::IntoResponses;
use utoipa::openapi::path::Operation;
use utoipa::openapi::{Components, Content, OpenApi, PathItem, Ref, RefOr, Response};
use utoipa_axum::router::OpenApiRouter;

/// A response that the middleware can return.
struct LayerResponse {
    status: &'static str,
    /// Its name among the document's components.
    name: &'static str,
    description: &'static str,
    /// Which operations can give it.
    applies: fn(&Traits) -> bool,
}

/// The properties of an operation that decide which middleware responses it can return.
struct Traits {
    is_write: bool,
    /// Concurrency limits and timeouts apply to it.
    is_limited: bool,
    needs_token: bool,
    has_body: bool,
    has_json_body: bool,
    /// Its response has an entity tag, so clients can send conditional requests.
    has_etag: bool,
}

const LAYER_RESPONSES: [LayerResponse; 12] = [
    LayerResponse {
        status: "304",
        name: "NotModified",
        description: "The client's cached response is still current (`If-None-Match`).",
        applies: |it| it.has_etag,
    },
    LayerResponse {
        status: "400",
        name: "BadRequest",
        description: "The path, the query, a header or the body is malformed (`bad-request`, \
                      `bad-json`).",
        applies: |_| true,
    },
    LayerResponse {
        status: "401",
        name: "Unauthorized",
        description: "The operator's token is missing or wrong (`unauthorized`).",
        applies: |it| it.needs_token,
    },
    LayerResponse {
        status: "403",
        name: "ForbiddenOrigin",
        description: "The cross-origin request is not allowed (`forbidden-origin`).",
        applies: |it| it.is_write,
    },
    LayerResponse {
        status: "408",
        name: "RequestTimeout",
        description: "The body did not arrive in time (`request-timeout`).",
        applies: |it| it.has_body,
    },
    LayerResponse {
        status: "413",
        name: "BodyTooLarge",
        description: "The body is too large (`body-too-large`); `limit` is the maximum size in bytes.",
        applies: |it| it.has_body,
    },
    LayerResponse {
        status: "415",
        name: "UnsupportedMediaType",
        description: "The body has an unsupported media type, or is compressed \
                      (`unsupported-media-type`).",
        applies: |it| it.has_body,
    },
    LayerResponse {
        status: "421",
        name: "MisdirectedHost",
        description: "The `Host` header does not match this service (`misdirected-host`).",
        applies: |_| true,
    },
    LayerResponse {
        status: "422",
        name: "BadBody",
        description: "The body is valid JSON but does not match the schema (`bad-body`); `field` \
                      names the field.",
        applies: |it| it.has_json_body,
    },
    LayerResponse {
        status: "429",
        name: "TooManyRequests",
        description: "This address sends too many requests, or has too many streams open \
                      (`too-many-requests`); `Retry-After` says when to try again.",
        applies: |it| it.is_limited,
    },
    LayerResponse {
        status: "500",
        name: "Internal",
        description: "The service failed (`internal`); its log has the cause.",
        applies: |_| true,
    },
    LayerResponse {
        status: "503",
        name: "Unavailable",
        description: "The service is overloaded (`overloaded`), timed out (`timeout`), has a full disk (`storage-full`), \
                      or is starting, stopping or waiting for another service (`unavailable`).",
        applies: |it| it.is_limited,
    },
];

/// Describes a response with a problem document.
pub(crate) fn problem_response(description: impl Into<String>) -> Response {
    let mut response = Response::new(description);
    let schema = Ref::from_schema_name("Problem");
    let content = Content::new(Some(schema));
    response
        .content
        .insert(MEDIA_TYPE.to_owned(), content.into());
    response
}

/// Adds the problems that a middleware can return to the documentation of all routes.
#[must_use]
pub fn with_problems<P: IntoResponses, S>(mut routes: OpenApiRouter<S>) -> OpenApiRouter<S>
where
    S: Clone + Send + Sync + 'static,
{
    let document = routes.get_openapi_mut();
    for (_, operation) in document.paths.paths.values_mut().flat_map(operations) {
        operation.responses.responses.extend(P::responses());
    }
    routes
}

/// Completes the responses of all operations. Health and metrics routes have no limits.
pub(super) fn complete(document: &mut OpenApi, is_limited: bool) {
    for operation in document.paths.paths.values_mut().flat_map(operations) {
        complete_operation(operation, is_limited);
    }
    let components = document.components.get_or_insert_with(Components::new);
    for answer in &LAYER_RESPONSES {
        let name = answer.name.to_owned();
        components.responses.insert(name, answer.response().into());
    }
}

/// Lists the operations of a path, each with whether it writes.
fn operations(item: &mut PathItem) -> impl Iterator<Item = (bool, &mut Operation)> {
    let reads = [&mut item.get].into_iter().flatten();
    let writes = [
        &mut item.post,
        &mut item.put,
        &mut item.patch,
        &mut item.delete,
    ];
    let writes = writes.into_iter().flatten();
    let reads = reads.map(|it| (false, it));
    reads.chain(writes.map(|it| (true, it)))
}

fn complete_operation((is_write, operation): (bool, &mut Operation), is_limited: bool) {
    let traits = Traits::of(operation, is_write, is_limited);
    let mut joined = BTreeMap::new();
    for (key, response) in std::mem::take(&mut operation.responses.responses) {
        let status = key.split(' ').next().unwrap_or_default();
        join(&mut joined, status, response);
    }
    for answer in LAYER_RESPONSES.iter().filter(|it| (it.applies)(&traits)) {
        if joined.contains_key(answer.status) {
            join(&mut joined, answer.status, answer.response().into());
        } else {
            joined.insert(answer.status.to_owned(), answer.reference());
        }
    }
    operation.responses.responses = joined;
}

/// Adds a response to those of its status: one text and all media types.
fn join(
    responses: &mut BTreeMap<String, RefOr<Response>>,
    status: &str,
    response: RefOr<Response>,
) {
    match (responses.get_mut(status), response) {
        (Some(RefOr::T(first)), RefOr::T(second)) => {
            first.description = format!("{} {}", first.description, second.description);
            first.content.extend(second.content);
            first.headers.extend(second.headers);
        }
        (_, response) => {
            responses.insert(status.to_owned(), response);
        }
    }
}

impl Traits {
    fn of(operation: &Operation, is_write: bool, is_limited: bool) -> Self {
        let body = match &operation.request_body {
            Some(RefOr::T(body)) => Some(body),
            _ => None,
        };
        let has_json = |kind: &String| kind.ends_with("json");
        Self {
            is_write,
            is_limited,
            needs_token: super::needs_token(operation),
            has_body: operation.request_body.is_some(),
            has_json_body: body.is_some_and(|it| it.content.keys().any(has_json)),
            has_etag: operation.responses.responses.values().any(has_etag),
        }
    }
}

fn has_etag(response: &RefOr<Response>) -> bool {
    matches!(response, RefOr::T(it) if it.headers.contains_key("ETag"))
}

impl LayerResponse {
    fn response(&self) -> Response {
        if self.status == "304" {
            return Response::new(self.description);
        }
        problem_response(self.description)
    }

    fn reference(&self) -> RefOr<Response> {
        let mut reference = Ref::from_response_name(self.name);
        reference.description = self.description.to_owned();
        RefOr::Ref(reference)
    }
}
