//! `GET /v1/node`.

use axum::extract::State as Extract;
use synod_api::lightning::LightningNode;
use synod_service::Json;

use crate::state::State;

/// Get the node's identity
///
/// Its public key, its address for others, and how far it has followed the chain.
#[utoipa::path(
    get,
    path = "/v1/node",
    operation_id = "getNode",
    tag = "node",
    responses((status = 200, description = "The node.", body = LightningNode)),
)]
pub(crate) async fn node(Extract(state): Extract<State>) -> Json<LightningNode> {
    let node = &state.node;
    let count = |it: usize| u32::try_from(it).unwrap_or(u32::MAX);
    let usable = node
        .list_channels()
        .iter()
        .filter(|it| it.is_usable)
        .count();
    let peers = node.list_peers();
    let connected = peers.iter().filter(|it| it.is_connected).count();
    let node_id = node.node_id().to_string();
    Json(LightningNode {
        address: format!("{node_id}@{}", state.peer_address),
        node_id,
        alias: node
            .node_alias()
            .map(|it| it.to_string())
            .unwrap_or_default(),
        height: node.status().current_best_block.height,
        usable_channels: count(usable),
        connected_peers: count(connected),
        ticker: state.chain.ticker(),
    })
}
