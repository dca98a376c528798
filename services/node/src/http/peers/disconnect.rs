//! `DELETE /v1/peers/connections/{id}`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_primitives::PeerId;
use synod_service::{ApiError, Path};

use crate::http::problems::PeerProblem;
use crate::state::AppState;

/// Ends a connection.
#[utoipa::path(
    delete, path = "/v1/peers/connections/{id}", tag = "peers", operation_id = "disconnectPeer",
    summary = "End a connection",
    description = "Disconnects a peer. A configured one stays configured, and is dialed again after a minute.",
    security(("bearer" = [])),
    params(("id" = u64, Path, description = "The peer's id")),
    responses((status = 204, description = "The connection has ended"), PeerProblem)
)]
pub(crate) async fn disconnect_peer(
    State(state): State<AppState>,
    Path(id): Path<u64>,
) -> Result<StatusCode, ApiError> {
    if state.peers.disconnect(PeerId(id)) {
        Ok(StatusCode::NO_CONTENT)
    } else {
        Err(PeerProblem::NotFound.error("There is no such connection."))
    }
}
