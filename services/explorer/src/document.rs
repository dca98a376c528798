//! The head of the OpenAPI document; its paths come from the routes.

use utoipa::OpenApi;

/// The document.
#[derive(OpenApi)]
#[openapi(
    info(
        title = "Synod explorer",
        description = "The chain and the mempool of a node: the Esplora API under `/api` (and at \
            the root of a listener of its own, and again under `/api/v1`), extras of \
            mempool.space under `/api/v1`, and routes of its own. Refusals of the first \
            two are plain text, of the last problem documents (RFC 9457).",
        license(name = "MIT OR Apache-2.0", identifier = "MIT OR Apache-2.0"),
    ),
    tags(
        (name = "esplora", description = "The Esplora API, as electrs serves it."),
        (name = "mempool-v1", description = "Additions of mempool.space's API."),
        (name = "lightning", description = "What mempool.space's API tells of announced payment channels."),
        (name = "synod", description = "Routes of this explorer alone."),
        (name = "service", description = "Health and metrics, the same in every service."),
    ),
)]
pub(crate) struct Document;
