//! `GET /v1/peers`.

use axum::extract::State as Extract;
use synod_api::lightning::{LightningPeer, LightningPeers};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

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
    params(PageQuery),
    responses((status = 200, description = "The nodes.", body = LightningPeers), CursorGone),
)]
pub(crate) async fn list(
    Extract(state): Extract<State>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<LightningPeers>>, ApiError> {
    let mut all = peers(&state).peers;
    all.sort_by(|first, second| first.node_id.cmp(&second.node_id));
    let page = query.select(all, ALL, |it| it.node_id.clone())?;
    Ok(Json(page.into_body(|peers| LightningPeers { peers })))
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
