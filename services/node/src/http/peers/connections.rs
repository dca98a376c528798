//! `GET /v1/peers/connections`.

use std::net::SocketAddr;

use axum::extract::State;
use synod_api::node::connection::{PeerConnection, PeerConnections};
use synod_gossip::PeerState;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::list::body;
use crate::state::AppState;

/// Lists the open connections.
#[utoipa::path(
    get, path = "/v1/peers/connections", tag = "peers", operation_id = "listPeerConnections",
    summary = "List open connections",
    description = "The peers that are connected now, oldest first, and the traffic since the start.",
    security(("bearer" = [])),
    params(PageQuery),
    responses(
        (status = 200, description = "The connections", body = PeerConnections),
        CursorGone,
    )
)]
pub(crate) async fn list_connections(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<PeerConnections>>, ApiError> {
    let registry = state.peers.registry();
    let all = registry.connections().into_iter().map(|peer| {
        let mut connection = describe(peer.clone());
        connection.starting_height = peer.starting_height;
        registry.describe_times(&peer, &mut connection);
        connection
    });
    let page = query.select(all, ALL, |connection| connection.peer.id)?;
    let traffic = registry.total_traffic();
    Ok(Json(page.into_body(|items| {
        let mut connections = PeerConnections::default();
        connections.items = items;
        connections.bytes_received = traffic.received();
        connections.bytes_sent = traffic.sent();
        connections
    })))
}

fn describe(peer: PeerState) -> PeerConnection {
    let dialed = peer
        .url
        .as_ref()
        .map(|url| format!("{}:{}", url.host(), url.port()));
    let port = peer.listen_url().map_or(0, |url| url.port());
    let source = peer.address.map(|ip| SocketAddr::new(ip, port).to_string());
    let address = dialed.or(source).unwrap_or_default();
    let (origin, bytes, round_trip) = (peer.origin, peer.handshake_bytes, peer.round_trip);
    let mut connection = PeerConnection::new(body(peer), address, origin.is_manual());
    connection.handshake_bytes_received = bytes;
    connection.round_trip_s = round_trip.map(|time| time.as_secs_f64());
    connection
}
