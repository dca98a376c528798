//! `POST /v1/peers`.

use axum::extract::State as Extract;
use ldk_node::NodeError;
use synod_api::lightning::{ConnectLightningPeer, LightningPeers};
use synod_service::{ApiError, Json};

use super::list::peers;
use super::{parse_peer, unreachable};
use crate::http::problems::{PeerProblem, unexpected};
use crate::state::State;

/// Connect to a node
///
/// The node connects to it again after a restart.
#[utoipa::path(
    post,
    path = "/v1/peers",
    operation_id = "connectPeer",
    tag = "channels",
    security(("bearer" = [])),
    request_body = ConnectLightningPeer,
    responses(
        (status = 200, description = "All nodes, this one among them.", body = LightningPeers),
        PeerProblem,
    ),
)]
pub(crate) async fn connect(
    Extract(state): Extract<State>,
    Json(wanted): Json<ConnectLightningPeer>,
) -> Result<Json<LightningPeers>, ApiError> {
    let (id, address) = parse_peer(&wanted.peer)?;
    let address = state.relay.inner_address(&address);
    let connected = state.ask(move |node| {
        let mut peers = node.list_peers().into_iter();
        if peers.any(|it| it.node_id == id && !it.is_connected && it.address != address) {
            // The node would go on with the address that it has known first.
            node.disconnect(id)?;
        }
        node.connect(id, address, true)
    });
    let connected = connected.await?;
    match connected {
        Ok(()) => Ok(Json(peers(&state))),
        Err(NodeError::ConnectionFailed) => Err(unreachable()),
        Err(other) => Err(unexpected(other)),
    }
}
