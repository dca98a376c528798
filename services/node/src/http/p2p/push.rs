//! `POST /p2p/v1/push/...`: data that a peer posts on request, or because this node cannot connect to it.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::p2p::{
    MAX_REQUESTED_BLOCKS, MAX_REQUESTED_TRANSACTIONS, Posted, TransactionRequests,
};
use synod_gossip::wire::{self, WireError};
use synod_service::{ApiError, Json};

use super::announce::hex;
use super::session::{BinaryBody, PeerSession};
use crate::http::problems::SessionProblem;
use crate::state::AppState;

/// Handles headers of a peer's chain.
#[utoipa::path(
    post, path = "/p2p/v1/push/headers", tag = "p2p", operation_id = "hearHeaders",
    summary = "Post headers",
    description = "Headers of the sender's chain, lowest first, in the format and with the limits \
                   of `/p2p/v1/headers`. A page below the limits is the last one. The response \
                   names the headers and blocks to post next.",
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses(
        (status = 200, description = "What to post next", body = Posted),
        SessionProblem,
    )
)]
pub(crate) async fn handle_headers(
    State(state): State<AppState>,
    PeerSession(peer): PeerSession,
    BinaryBody(body): BinaryBody,
) -> Result<Json<Posted>, ApiError> {
    state.peers.registry().count_traffic(peer, body.len(), 0);
    let page = wire::read_headers(body).map_err(|error| refused(&error))?;
    let posted = state
        .peers
        .downloads()
        .handle_headers(peer, page.headers, page.has_more);
    let posted = posted.await;
    Ok(Json(body_of(&posted)))
}

/// Handles blocks that the peer was asked for.
#[utoipa::path(
    post, path = "/p2p/v1/push/blocks", tag = "p2p", operation_id = "hearBlocks",
    summary = "Post blocks",
    description = "Blocks that a response has requested, each after its length in 4 bytes \
                   little-endian. An empty body asks what to post.",
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses(
        (status = 200, description = "What to post next", body = Posted),
        SessionProblem,
    )
)]
pub(crate) async fn handle_blocks(
    State(state): State<AppState>,
    PeerSession(peer): PeerSession,
    BinaryBody(body): BinaryBody,
) -> Result<Json<Posted>, ApiError> {
    state.peers.registry().count_traffic(peer, body.len(), 0);
    let raws = wire::read_frames(body, MAX_REQUESTED_BLOCKS).map_err(|error| refused(&error))?;
    Ok(Json(body_of(
        &state.peers.downloads().handle_blocks(peer, raws).await,
    )))
}

/// Handles transactions that the peer was asked for.
#[utoipa::path(
    post, path = "/p2p/v1/push/transactions", tag = "p2p", operation_id = "hearTransactions",
    summary = "Post transactions",
    description = "Transactions that a response has requested, or that are forwarded to a member, each after its length in 4 bytes \
                   little-endian.",
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses(
        (status = 200, description = "Transactions to announce again, and parents to post", body = TransactionRequests),
        SessionProblem,
    )
)]
pub(crate) async fn handle_transactions(
    State(state): State<AppState>,
    PeerSession(peer): PeerSession,
    BinaryBody(body): BinaryBody,
) -> Result<Json<TransactionRequests>, ApiError> {
    state.peers.registry().count_traffic(peer, body.len(), 0);
    let raws =
        wire::read_frames(body, MAX_REQUESTED_TRANSACTIONS).map_err(|error| refused(&error))?;
    let outcome = state.peers.relay().handle_transactions(peer, raws).await;
    let parents = outcome.parents.iter();
    Ok(Json(TransactionRequests {
        send: Vec::new(),
        retry: hex(&outcome.retry),
        parents: parents
            .map(|it| HashHex::from_internal(it.to_bytes()))
            .collect(),
    }))
}

fn refused(error: &WireError) -> ApiError {
    ApiError::bad_request(format!("{error}."))
}

fn body_of(posted: &synod_gossip::PushReply) -> Posted {
    let hash = |it: &synod_primitives::BlockHash| HashHex::from_internal(it.to_bytes());
    Posted {
        next: posted.next.as_ref().map(hash),
        send: posted.send.iter().map(hash).collect(),
        wait_ms: posted.wait_ms,
    }
}
