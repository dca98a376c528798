//! The miner's REST API.

mod mine;
pub(crate) mod problems;
mod set_payout;
mod set_policy;
mod set_threads;
mod start;
mod status;
mod stop;
mod unset_payout;
mod unset_policy;
mod unset_threads;

use synod_service::{Token, docs, idempotent, routes};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::state::State;

/// The miner's name and description in its document.
#[derive(OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod miner",
        description = "Mines a node's block templates: status, start, stop, threads, \
            payout, policy, and blocks on request.",
        contact(name = "Synod")
    ),
    tags(
        (name = "miner", description = "Status and control of the miner."),
        (name = "service", description = "Health and metrics, the same in every service."),
    )
)]
struct Document;

const GUIDE: docs::Guide = docs::Guide::new(
    include_str!("../../../openapi/guides/miner.toml"),
    include_str!("../../../openapi/examples/miner.json"),
);

/// Returns the document that the service's own routes are added to.
pub(crate) fn document() -> utoipa::openapi::OpenApi {
    Document::openapi()
}

/// Routes that respond immediately.
pub(crate) fn routes(token: &Token) -> OpenApiRouter<State> {
    OpenApiRouter::new()
        .routes(routes!(status::status))
        .merge(token.protect(writes()))
}

/// Routes that respond when the work is done.
pub(crate) fn streams(token: &Token) -> OpenApiRouter<State> {
    token.protect(slow_writes())
}

fn writes() -> OpenApiRouter<State> {
    OpenApiRouter::new()
        .routes(routes!(start::start))
        .routes(routes!(stop::stop))
        .routes(routes!(
            set_threads::set_threads,
            unset_threads::unset_threads
        ))
        .routes(routes!(set_payout::set_payout, unset_payout::unset_payout))
        .routes(routes!(set_policy::set_policy, unset_policy::unset_policy))
}

fn slow_writes() -> OpenApiRouter<State> {
    OpenApiRouter::new().routes(idempotent(routes!(mine::mine)))
}

/// Returns the OpenAPI document of the miner, as `/openapi.json` serves it.
#[must_use]
pub fn openapi() -> utoipa::openapi::OpenApi {
    let (_, own) = OpenApiRouter::with_openapi(document())
        .routes(routes!(status::status))
        .merge(writes())
        .merge(slow_writes())
        .split_for_parts();
    docs::complete(own)
}
