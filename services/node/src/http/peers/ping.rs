//! `POST /v1/peers/ping`.

use axum::extract::State;
use axum::http::StatusCode;

use crate::state::AppState;

/// Measures the round trips to outbound peers.
#[utoipa::path(
    post, path = "/v1/peers/ping", tag = "peers", operation_id = "pingPeers",
    summary = "Ping the peers",
    description = "Repeats the handshake with each outbound peer. Its duration appears in `GET /v1/peers/connections`.",
    security(("bearer" = [])),
    responses((status = 204, description = "The handshakes are requested"))
)]
pub(crate) async fn ping_peers(State(state): State<AppState>) -> StatusCode {
    state.peers.registry().ping();
    StatusCode::NO_CONTENT
}
