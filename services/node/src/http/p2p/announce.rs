//! `POST /p2p/v1/announce`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::p2p::{Announcement, MAX_ANNOUNCED_TRANSACTIONS, TransactionRequests};
use synod_primitives::Wtxid;
use synod_service::{ApiError, Json};

use super::session::PeerSession;
use crate::http::problems::SessionProblem;
use crate::state::AppState;

/// Handles an announcement of transactions and returns which are wanted.
#[utoipa::path(
    post, path = "/p2p/v1/announce", tag = "p2p", operation_id = "hearAnnouncement",
    summary = "Announce transactions",
    description = "Announces transactions to this node. The response names those that the sender \
                   should post, and those that it should announce again later, since another peer \
                   was asked for them.",
    request_body = Announcement,
    responses(
        (status = 200, description = "The transactions to post and to announce again", body = TransactionRequests),
        SessionProblem,
    )
)]
pub(crate) async fn handle_announcement(
    State(state): State<AppState>,
    PeerSession(peer): PeerSession,
    Json(announcement): Json<Announcement>,
) -> Result<Json<TransactionRequests>, ApiError> {
    if announcement.transactions.len() > MAX_ANNOUNCED_TRANSACTIONS {
        return Err(ApiError::bad_request(
            "Too many transactions are announced at once.",
        ));
    }
    let wtxids: Vec<Wtxid> = announcement
        .transactions
        .iter()
        .map(|it| Wtxid::from_bytes(it.to_internal()))
        .collect();
    state
        .peers
        .registry()
        .count_traffic(peer, 32 * wtxids.len(), 0);
    let wanted = state.peers.relay().handle_announcement(peer, &wtxids);
    Ok(Json(TransactionRequests {
        send: hex(&wanted.send),
        retry: hex(&wanted.retry),
        parents: Vec::new(),
    }))
}

pub(super) fn hex(wtxids: &[Wtxid]) -> Vec<HashHex> {
    wtxids
        .iter()
        .map(|it| HashHex::from_internal(it.to_bytes()))
        .collect()
}
