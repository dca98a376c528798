//! `GET /v1/peers`.

use axum::extract::State as Extract;
use synod_api::lightning::{LightningPeer, LightningPeers};
use synod_service::Json;

use crate::state::State;

/// List other nodes
///
/// Those that are connected, and those that the node connects to again.
#[utoipa::path(
    get,
    path = "/v1/peers",
    operation_id = "listPeers",
    tag = "channels",
    security(("bearer" = [])),
    responses((status = 200, description = "The nodes.", body = LightningPeers)),
)]
pub(crate) async fn list(Extract(state): Extract<State>) -> Json<LightningPeers> {
    Json(peers(&state))
}

pub(super) fn peers(state: &State) -> LightningPeers {
    let peers = state
        .node
        .list_peers()
        .into_iter()
        .map(|peer| LightningPeer {
            node_id: peer.node_id.to_string(),
            address: state.relay.outer_address(&peer.address).to_string(),
            connected: peer.is_connected,
        });
    LightningPeers {
        peers: peers.collect(),
    }
}
