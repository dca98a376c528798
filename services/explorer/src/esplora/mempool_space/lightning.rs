//! `/api/v1/lightning`: mempool.space's API for announced channels and their nodes.

mod channel;
mod geolocation;
mod network_types;
mod node;
mod node_channels;
mod rankings;
mod search;
mod statistics;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::extract::{FromRequestParts, Request};
use axum::http::request::Parts;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use synod_api::lightning::MAX_GRAPH_CHANNELS;
use synod_explorer_index::lightning::Network;
use synod_primitives::hex;
use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::truncation::truncated_header;

/// The routes.
pub(super) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(statistics::latest))
        .routes(routes!(statistics::history))
        .routes(routes!(search::search))
        .routes(routes!(node::node))
        .routes(routes!(node::history))
        .routes(routes!(rankings::both))
        .routes(routes!(rankings::liquidity))
        .routes(routes!(rankings::connectivity))
        .routes(routes!(rankings::age))
        .routes(routes!(network_types::networks))
        .routes(routes!(network_types::providers))
        .routes(routes!(channel::channel))
        .routes(routes!(channel::of_transactions))
        .routes(routes!(node_channels::node_channels))
        .routes(routes!(geolocation::countries))
        .routes(routes!(geolocation::in_country))
        .routes(routes!(geolocation::at_provider))
        .routes(routes!(geolocation::on_map))
        .routes(routes!(geolocation::of_node_on_map))
        .route_layer(middleware::from_fn(mark_truncated))
}

/// Set by [`Announced`] if the graph has reached its limit, so that any list or total may be incomplete.
#[derive(Clone, Default)]
struct IsTruncated(Arc<AtomicBool>);

async fn mark_truncated(mut request: Request, next: Next) -> Response {
    let flag = IsTruncated::default();
    request.extensions_mut().insert(flag.clone());
    let response = next.run(request).await;
    (truncated_header(flag.0.load(Ordering::Relaxed)), response).into_response()
}

/// The network that a request is served from.
struct Announced(Arc<Network>);

impl FromRequestParts<Explorer> for Announced {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, explorer: &Explorer) -> Result<Self, Refusal> {
        // The graph comes first, so that no reader of the index waits for the Lightning node.
        let graph = explorer.lightning.graph().await;
        let graph = graph.map_err(|error| Refusal::unavailable(error.to_string()))?;
        if let Some(IsTruncated(flag)) = parts.extensions.get() {
            flag.store(
                graph.channels.len() >= MAX_GRAPH_CHANNELS,
                Ordering::Relaxed,
            );
        }
        let mut snapshot = explorer.snapshot().await?;
        Ok(Self(
            explorer.lightning.network(graph, &mut snapshot).await?,
        ))
    }
}

/// Rejects anything but a public key in hex.
fn check_key(text: &str) -> Result<(), Refusal> {
    let key = hex::decode_array::<33>(text);
    key.map(drop)
        .map_err(|_| Refusal::bad("Invalid public key"))
}
