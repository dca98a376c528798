//! The REST routes of a node: one folder per resource, one file per operation.

mod blocks;
pub(crate) mod chain;
pub(crate) mod dev;
mod duties;
pub mod error;
mod events;
mod evidence;
mod fees;
mod finality;
pub(crate) mod members;
mod mempool;
mod mining;
mod outputs;
mod p2p;
mod peers;
pub(crate) mod problems;
mod render;
pub mod response_cache;
mod submit;
mod transactions;
mod validators;

use axum::Router;
use synod_service::{AccessPolicy, App, Health, Limits, Metrics, RouteClass, docs};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::config::RouteLimits;
use crate::state::AppState;

/// The head of the OpenAPI document; the paths come from the routes.
#[derive(OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod node",
        description = "Chain, blocks, transactions, mempool, mining templates and peers of a \
                       Synod node. Hashes are in display order, amounts in satoshis. Errors are \
                       problem documents (RFC 9457) whose code is Bitcoin Core's reject string.",
        license(name = "MIT OR Apache-2.0", identifier = "MIT OR Apache-2.0"),
        contact(name = "The Synod developers"),
    ),
    tags(
        (name = "chain", description = "The active chain, its branches and its coins"),
        (name = "blocks", description = "Blocks"),
        (name = "transactions", description = "Transactions and outputs"),
        (name = "mempool", description = "Unconfirmed transactions and their fees"),
        (name = "mining", description = "Block templates and found work"),
        (name = "validators", description = "Validators, their duties, finality, and evidence of equivocation"),
        (name = "members", description = "The members of a permissioned network"),
        (name = "peers", description = "Managing peers, for the operator"),
        (name = "events", description = "Server-sent events"),
        (name = "dev", description = "For tests, with --dev and on loopback only"),
        (name = "service", description = "Health and metrics, the same in every service"),
        (name = "p2p", description = "The peer-to-peer protocol between nodes"),
    )
)]
struct Document;

const GUIDE: docs::Guide = docs::Guide::new(
    include_str!("../../../openapi/guides/node.toml"),
    include_str!("../../../openapi/examples/node.json"),
);

/// Returns the OpenAPI document of a node with all its routes.
#[must_use]
pub fn openapi() -> utoipa::openapi::OpenApi {
    let mut routes = OpenApiRouter::with_openapi(Document::openapi())
        .merge(peers::routes())
        .merge(duties::list_routes())
        .merge(duties::vote_routes())
        .merge(members::operator_routes())
        .merge(mempool::operator_routes())
        .merge(outputs::operator_routes())
        .merge(events::routes())
        .merge(mining::template_routes())
        .merge(p2p::stream_routes(None))
        .merge(dev::routes(None));
    for (_, reads) in request_routes(&RouteLimits::default(), None) {
        routes = routes.merge(reads);
    }
    docs::complete(routes.split_for_parts().1)
}

/// Returns the routes that respond at once and need no token, with their limits.
///
/// With a state, requests of peers have to be signed where the network has members.
fn request_routes(
    limits: &RouteLimits,
    state: Option<&AppState>,
) -> [(RouteClass, OpenApiRouter<AppState>); 16] {
    [
        (limits.reads(), chain::routes()),
        (limits.barriers(), chain::barrier_routes()),
        (limits.heavy_reads(), blocks::routes()),
        (limits.reads(), blocks::header_routes()),
        (limits.reads(), transactions::routes()),
        (limits.reads(), outputs::routes()),
        (limits.reads(), mempool::routes()),
        (limits.heavy_reads(), mempool::entries_routes()),
        (limits.reads(), fees::routes()),
        (limits.submits(), submit::routes()),
        (limits.submits(), mining::submit_routes()),
        (limits.reads(), validators::routes()),
        (limits.reads(), finality::routes()),
        (limits.reads(), members::routes()),
        (limits.submits(), evidence::routes()),
        (limits.peers(), p2p::routes(state)),
    ]
}

/// What the routers need besides the shared state.
pub struct Wiring {
    /// Limits of the listener.
    pub limits: Limits,
    /// Limits of the routes.
    pub classes: RouteLimits,
    /// Allowed hosts and origins.
    pub access: AccessPolicy,
    /// The checks of `/health/ready`.
    pub health: Health,
    /// The metrics of `/metrics`.
    pub metrics: Metrics,
    /// Whether the routes of `/dev` exist.
    pub has_dev: bool,
    /// The idempotency keys of the main listener.
    pub idempotency_keys: synod_service::IdempotencyKeys,
}

/// Builds the router of the main listener.
pub fn router(state: &AppState, wiring: Wiring) -> Router {
    let state = state.clone();
    App::deferred(move || app(&state, &wiring))
}

fn app(state: &AppState, wiring: &Wiring) -> App {
    let mut app = App::new(Document::openapi(), &wiring.limits)
        .access(wiring.access.clone())
        .idempotency_keys(&wiring.idempotency_keys)
        .health(&wiring.health)
        .metrics(&wiring.metrics)
        .route_words(&[
            ("tx", "transactions"),
            ("send", "transactions"),
            ("broadcast", "transactions"),
            ("status", "chain"),
            ("height", "chain"),
            ("supply", "state"),
            ("utxo", "outputs"),
        ])
        .route_hints(route_hint);
    for (class, routes) in request_routes(&wiring.classes, Some(state)) {
        app = app.routes_of(class, routes.with_state(state.clone()));
    }
    let operator = wiring.classes.operator();
    let protected = peers::routes()
        .merge(mempool::operator_routes())
        .merge(outputs::operator_routes())
        .merge(members::operator_routes())
        .merge(duties::vote_routes());
    let protected = state.token.protect(protected);
    app = app.routes_of(operator, protected.with_state(state.clone()));
    let duties = state.token.protect(duties::list_routes());
    app = app.streams(duties.with_state(state.clone()));
    app = app.streams(events::routes().with_state(state.clone()));
    app = app.streams(mining::template_routes().with_state(state.clone()));
    app = app.streams(p2p::stream_routes(Some(state)).with_state(state.clone()));
    if wiring.has_dev {
        app = app.routes_of(operator, dev::routes_of(state).with_state(state.clone()));
    }
    app
}

/// Names the service that has a route which users look for on the node.
fn route_hint(path: &str) -> Option<&'static str> {
    Some(match path {
        "/" => {
            "A node serves REST, not JSON-RPC. Under `synod up`, post JSON-RPC to the SYNOD_URL_RPC that `synod env` prints."
        }
        "/v1/blocks" => {
            "The explorer's GET /v1/blocks lists blocks. Here, GET /v1/chain/headers lists their headers."
        }
        _ if path.starts_with("/v1/address") => {
            "A node has no address index; use the explorer's GET /v1/addresses/{address}."
        }
        _ if path.starts_with("/v1/wallet") => {
            "A node has no wallets; use the wallet service's GET /v1/wallets."
        }
        _ if path.starts_with("/api/") => "The explorer serves the Esplora API.",
        _ => return None,
    })
}

/// Builds the router of the listener for peers.
pub fn peer_router(state: &AppState, wiring: Wiring) -> Router {
    App::new(Document::openapi(), &wiring.limits)
        .access(wiring.access)
        .routes_of(
            wiring.classes.peers(),
            p2p::routes(Some(state)).with_state(state.clone()),
        )
        .streams(p2p::stream_routes(Some(state)).with_state(state.clone()))
        .build()
}
