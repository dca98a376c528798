//! The head of the OpenAPI document; its paths come from the routes.

use utoipa::OpenApi;

/// The document.
#[derive(OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod explorer",
        description = "The chain and the mempool of a node. The Esplora API is under `/api` and \
            `/api/v1`, and at the root of a second listener; mempool.space's extensions are under \
            `/api/v1`. Both report errors as plain text. The explorer's own routes report them as \
            problem details (RFC 9457).",
        license(name = "MIT OR Apache-2.0", identifier = "MIT OR Apache-2.0"),
    ),
    tags(
        (name = "synod", description = "Routes specific to Synod."),
        (name = "records", description = "Key-value records; the wallet service writes them."),
        (name = "service", description = "Health and metrics, the same in every service."),
        (name = "esplora", description = "The Esplora API, compatible with electrs."),
        (name = "mempool-v1", description = "The extensions of mempool.space's API."),
        (name = "lightning", description = "mempool.space's API for announced Lightning channels."),
    ),
)]
pub(crate) struct Document;

const GUIDE: synod_service::docs::Guide = synod_service::docs::Guide::new(
    include_str!("../../../openapi/guides/explorer.toml"),
    include_str!("../../../openapi/examples/explorer.json"),
);
