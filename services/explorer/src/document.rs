//! The head of the OpenAPI document; its paths come from the routes.

use utoipa::OpenApi;

/// The document.
#[derive(OpenApi)]
#[openapi(
    info(
        title = "Synod explorer",
        description = "The chain and the mempool of a node. The Esplora API is under `/api` and \
            `/api/v1`, and at the root of a second listener; mempool.space's extensions are under \
            `/api/v1`. Both report errors as plain text. The explorer's own routes report them as \
            problem details (RFC 9457).",
        license(name = "MIT OR Apache-2.0", identifier = "MIT OR Apache-2.0"),
    ),
    tags(
        (name = "esplora", description = "The Esplora API, compatible with electrs."),
        (name = "mempool-v1", description = "The extensions of mempool.space's API."),
        (name = "lightning", description = "mempool.space's API for announced Lightning channels."),
        (name = "records", description = "Key-value records; the wallet service writes them."),
        (name = "synod", description = "Routes specific to Synod."),
        (name = "service", description = "Health and metrics, the same in every service."),
    ),
)]
pub(crate) struct Document;
