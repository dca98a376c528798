//! Serves the OpenAPI document at `/openapi.json` and a bundled Swagger UI at `/docs`.

mod conventions;
mod deferred;
mod examples;
mod guide;
mod responses;
mod schemas;
mod unions;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read};
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use bytes::Bytes;
use flate2::read::GzDecoder;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Components, OpenApi, PathItem, Server};
use utoipa_axum::router::OpenApiRouter;
use utoipa_swagger_ui::{Config, SwaggerFile};

pub(crate) use self::deferred::{LazyDocument, lazily, without_descriptions};
pub use self::deferred::{add_undescribed, describes_routes};
pub use self::guide::Guide;
pub(crate) use self::guide::start_here;
pub(crate) use self::responses::problem_response;
pub use self::responses::with_problems;
use crate::{ApiError, Health, Metrics, cache, health, metrics};

/// The name under which a document's operations require the bearer token.
pub const BEARER: &str = "bearer";

/// The content security policy; Swagger UI needs inline styles.
const PAGE_POLICY: &str = "default-src 'self'; style-src 'self' 'unsafe-inline'; \
    img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'";

/// The files of Swagger UI that are replaced, with their contents.
const OWN_FILES: [(&str, &str); 2] = [
    ("swagger-initializer.js", include_str!("docs/page.js")),
    ("index.css", include_str!("docs/page.css")),
];

/// Adds what all services' documents share: the common routes, the middleware's responses, the server
/// and the bearer scheme.
#[must_use]
pub fn complete(mut document: OpenApi) -> OpenApi {
    responses::complete(&mut document, true);
    let (_, mut own) = OpenApiRouter::new()
        .merge(health::routes(Health::default()))
        .merge(metrics::routes(Metrics::default()))
        .split_for_parts();
    responses::complete(&mut own, false);
    document.merge(own);
    schemas::correct(&mut document);
    conventions::complete(&mut document);
    document.servers = Some(vec![Server::new("/")]);
    // Operations are public unless they name a scheme.
    document.security.get_or_insert_default();
    let bearer = HttpBuilder::new()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some(
            "The operator's token from the 0600 file in the data directory. Under `synod up`, \
             `synod env` prints one that works on every service.",
        ))
        .build();
    document
        .components
        .get_or_insert_with(Components::new)
        .add_security_scheme(BEARER, SecurityScheme::Http(bearer));
    document
}

/// Returns the operations of a path, each with its HTTP method.
pub(crate) fn methods(item: &PathItem) -> impl Iterator<Item = (&'static str, &Operation)> {
    let all = [
        ("GET", &item.get),
        ("POST", &item.post),
        ("PUT", &item.put),
        ("PATCH", &item.patch),
        ("DELETE", &item.delete),
    ];
    all.into_iter()
        .filter_map(|(method, operation)| Some((method, operation.as_ref()?)))
}

/// Returns whether an operation always requires the token. An empty requirement beside it makes the token optional.
pub(crate) fn needs_token(operation: &Operation) -> bool {
    let choices = operation.security.as_deref().unwrap_or_default();
    !choices.is_empty() && !choices.contains(&SecurityRequirement::default())
}

/// Writes a document as it is served and committed: with its [`Guide`], pretty, with a final line break.
///
/// # Errors
/// The document has a part that is not JSON, or its guide is malformed.
pub fn to_json(document: &OpenApi) -> Result<String, serde_json::Error> {
    let mut document = serde_json::to_value(document)?;
    unions::inline(&mut document);
    guide::apply(&mut document)?;
    let ordered: IntroductionFirst = serde_json::from_value(document)?;
    Ok(serde_json::to_string_pretty(&ordered)? + "\n")
}

/// The order of a written document's fields; all others are sorted by name.
#[derive(Serialize, Deserialize)]
struct IntroductionFirst {
    openapi: Value,
    info: Value,
    paths: Value,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

/// A document, and its written form.
#[derive(Clone)]
pub(crate) struct Documents {
    document: LazyDocument,
    /// Serialized on first use, so that startup does not wait for it.
    written: Arc<OnceLock<WrittenDocument>>,
}

struct WrittenDocument {
    json: Bytes,
    etag: String,
}

impl Documents {
    pub(crate) fn new(document: LazyDocument) -> Self {
        Self {
            document,
            written: Arc::default(),
        }
    }

    fn written(&self) -> &WrittenDocument {
        self.written.get_or_init(|| {
            let json = to_json(&self.document).unwrap_or_else(|error| {
                tracing::error!(%error, "could not serialize the OpenAPI document");
                "{}\n".to_owned()
            });
            let mut hasher = DefaultHasher::new();
            (&json, OWN_FILES).hash(&mut hasher);
            WrittenDocument {
                etag: format!("\"{:016x}\"", hasher.finish()),
                json: json.into(),
            }
        })
    }
}

pub(crate) fn routes(documents: Documents) -> Router {
    Router::new()
        .route("/openapi.json", get(document))
        .route("/docs", get(|| async { Redirect::permanent("/docs/") }))
        .route("/docs/", get(index))
        .route("/docs/{*file}", get(file))
        .with_state(documents)
}

async fn document(State(documents): State<Documents>, headers: HeaderMap) -> Response {
    let written = documents.written();
    cache::revalidated(&headers, &written.etag, || {
        (
            [(header::CONTENT_TYPE, "application/json")],
            written.json.clone(),
        )
            .into_response()
    })
}

async fn index(State(documents): State<Documents>, headers: HeaderMap) -> Response {
    page(&documents, "", &headers)
}

async fn file(
    State(documents): State<Documents>,
    Path(file): Path<String>,
    headers: HeaderMap,
) -> Response {
    page(&documents, &file, &headers)
}

/// Serves a file of Swagger UI from the program itself.
fn page(documents: &Documents, file: &str, headers: &HeaderMap) -> Response {
    match utoipa_swagger_ui::serve(file, Arc::new(Config::default())) {
        Ok(Some(found)) => cache::revalidated(headers, &documents.written().etag, || {
            let fields = [
                (header::CONTENT_TYPE, found.content_type.as_str()),
                (header::CONTENT_SECURITY_POLICY, PAGE_POLICY),
            ];
            let own = OWN_FILES.iter().find(|it| it.0 == file);
            own.map_or_else(|| unpack(&found), |it| Ok(it.1.as_bytes().to_vec()))
                .map(|bytes| (fields, bytes))
                .map_err(ApiError::internal)
                .into_response()
        }),
        Ok(None) => ApiError::not_found("There is no such page.").into_response(),
        Err(error) => ApiError::internal(error).into_response(),
    }
}

/// Decompresses a file of Swagger UI. The programs embed these files compressed, which saves 3 MB.
fn unpack(file: &SwaggerFile) -> io::Result<Vec<u8>> {
    if !file.gzpipped {
        return Ok(file.bytes.to_vec());
    }
    let mut bytes = Vec::new();
    GzDecoder::new(&*file.bytes).read_to_end(&mut bytes)?;
    Ok(bytes)
}
