//! `POST /v1/peers/connections`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::node::connection::{Dial, DialPeer};
use synod_gossip::{PeerUrl, UrlPolicy};
use synod_service::{ApiError, Json};

use crate::http::problems::PeerProblem;
use crate::state::AppState;

/// Sets how a peer is dialed.
#[utoipa::path(
    post, path = "/v1/peers/connections", tag = "peers", operation_id = "dialPeer",
    summary = "Set how a peer is dialed",
    description = "`once` connects without reconnecting. `always` adds a configured peer, and `never` reverts that \
                   while an open connection stays. The response does not wait for the connection.",
    security(("bearer" = [])),
    request_body = DialPeer,
    responses((status = 204, description = "Done"), PeerProblem)
)]
pub(crate) async fn dial_peer(
    State(state): State<AppState>,
    Json(request): Json<DialPeer>,
) -> Result<StatusCode, ApiError> {
    let url = PeerUrl::parse(&request.url, UrlPolicy::Operator)
        .map_err(|error| ApiError::bad_request(format!("{error}.")))?;
    let peers = &state.peers;
    match (request.dial, peers.registry().find_configured(&url)) {
        (Dial::Never, Some(peer)) => {
            peers.registry().stop_dialing(peer.id);
            Ok(peer.id)
        }
        (Dial::Never, None) => {
            return Err(PeerProblem::NotFound.error("The peer is not configured."));
        }
        (Dial::Always, Some(_)) => {
            return Err(PeerProblem::Exists.error("The peer is already configured."));
        }
        (Dial::Always, None) => peers.add(url),
        _ => peers.connect_once(url),
    }
    .map_err(|error| PeerProblem::TooMany.error(format!("{error}.")))?;
    Ok(StatusCode::NO_CONTENT)
}
