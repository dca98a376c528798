//! `POST /p2p/v1/blocks/{hash}/transactions`.

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use synod_api::HashHex;
use synod_api::p2p::{BlockTransactionsRequest, MAX_MISSING};
use synod_gossip::{transactions_by_rank, wire};
use synod_primitives::{Block, BlockHash};
use synod_service::{ApiError, Json, Path};

use super::member_auth::LastHeight;
use super::session::{PeerSession, SourceAddress};
use crate::http::error;
use crate::http::problems::{AbsentProblem, SessionProblem};
use crate::long_reads::MAX_INLINE_BYTES;
use crate::peers::block_up_to;
use crate::state::AppState;

/// Sends transactions of a block.
#[utoipa::path(
    post, path = "/p2p/v1/blocks/{hash}/transactions", tag = "p2p", operation_id = "sendBlockTransactions",
    summary = "Get transactions of a block",
    description = "The transactions with the requested ranks, each after its length in 4 bytes \
                   little-endian. The rank of a transaction is how many of the block's \
                   transactions without the coinbase have a smaller hash under the nonce: \
                   SipHash-2-4 of the wtxid, keyed with the first 16 bytes of the SHA-256 of the \
                   header and the nonce (BIP152).",
    params(("hash" = HashHex, Path, description = "The block")),
    request_body = BlockTransactionsRequest,
    responses(
        (status = 200, description = "Transactions", body = Vec<u8>, content_type = "application/octet-stream"),
        SessionProblem,
        AbsentProblem,
    )
)]
pub(crate) async fn send_block_transactions(
    State(state): State<AppState>,
    PeerSession(peer): PeerSession,
    SourceAddress(address): SourceAddress,
    Path(hash): Path<HashHex>,
    LastHeight(last): LastHeight,
    Json(request): Json<BlockTransactionsRequest>,
) -> Result<Response, ApiError> {
    if request.ranks.len() > MAX_MISSING || !request.ranks.is_sorted_by(|a, b| a < b) {
        return Err(ApiError::bad_request("Ranks must be ascending and unique."));
    }
    super::upload_limit::check(&state, address)?;
    let hash = BlockHash::from_bytes(hash.to_internal());
    let raw = block_up_to(&state.reader, hash, last)
        .await
        .map_err(error::store)?;
    let raw = raw.ok_or_else(|| AbsentProblem::NotFound.error("Block not found."))?;
    let is_long = raw.len() > MAX_INLINE_BYTES;
    let frames = async move { frames(&raw, &request) };
    let body = state.long_reads.excerpts.run_if(is_long, frames).await?;
    state.peers.registry().count_traffic(peer, 0, body.len());
    state.peers.inbound().record_upload(address, body.len());
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body).into_response())
}

fn frames(raw: &Bytes, request: &BlockTransactionsRequest) -> Result<Vec<u8>, ApiError> {
    let block = Block::decode(raw).map_err(ApiError::internal)?;
    let mut body = Vec::new();
    let transactions = transactions_by_rank(&block, request.nonce.into(), &request.ranks);
    let not_there = || ApiError::bad_request("A rank is not in the block.");
    for raw in transactions.ok_or_else(not_there)? {
        wire::write_frame(&mut body, &raw);
    }
    Ok(body)
}
