//! `POST /p2p/v1/blocks`.

use axum::body::Body;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use synod_api::p2p::{BlocksRequest, MAX_REQUESTED_BLOCKS};
use synod_gossip::wire;
use synod_primitives::{BlockHash, Height};
use synod_service::{ApiError, Json};
use synod_sqlite::{Reader, StoreError};

use super::member_auth::LastHeight;
use super::session::{SessionToken, SourceAddress};
use super::upload_limit;
use crate::http::error;
use crate::state::AppState;

/// Streams blocks by hash.
#[utoipa::path(
    post, path = "/p2p/v1/blocks", tag = "p2p", operation_id = "sendBlocks",
    summary = "Get blocks",
    description = "The blocks in the requested order, each after its length in 4 bytes \
                   little-endian. The response ends before the first block that the node does not \
                   have, or after 8 MiB.",
    request_body = BlocksRequest,
    responses(
        (status = 200, description = "Blocks", body = Vec<u8>, content_type = "application/octet-stream"),
    )
)]
pub(crate) async fn send_blocks(
    State(state): State<AppState>,
    SourceAddress(address): SourceAddress,
    SessionToken(session): SessionToken,
    LastHeight(last): LastHeight,
    Json(request): Json<BlocksRequest>,
) -> Result<Response, ApiError> {
    if request.hashes.len() > MAX_REQUESTED_BLOCKS {
        let detail = format!("At most {MAX_REQUESTED_BLOCKS} blocks can be requested at once.");
        return Err(ApiError::bad_request(detail));
    }
    upload_limit::check(&state, address)?;
    let peer = session.and_then(|it| state.peers.registry().find_session(it));
    let hashes = request
        .hashes
        .iter()
        .map(|it| BlockHash::from_bytes(it.to_internal()));
    let hashes: Vec<BlockHash> = hashes.collect();
    let hashes = stored(&state, hashes, last).await?;
    let start = (state, hashes.into_iter(), 0);
    let frames = stream::try_unfold(start, move |(state, mut hashes, sent)| async move {
        let Some(hash) = hashes.next() else {
            return Ok(None);
        };
        if sent >= wire::BLOCKS_RESPONSE_BYTES {
            return Ok(None);
        }
        let Some(frame) = load_frame(&state.reader, hash).await? else {
            return Ok(None);
        };
        state.peers.inbound().record_upload(address, frame.len());
        if let Some(peer) = peer {
            state.peers.registry().count_traffic(peer, 0, frame.len());
        }
        let sent = sent + frame.len();
        Ok::<_, StoreError>(Some((frame, (state, hashes, sent))))
    });
    Ok((
        [(CONTENT_TYPE, "application/octet-stream")],
        Body::from_stream(frames),
    )
        .into_response())
}

/// Returns the hashes before the first block that is not stored, or is above `last`.
async fn stored(
    state: &AppState,
    hashes: Vec<BlockHash>,
    last: Option<Height>,
) -> Result<Vec<BlockHash>, ApiError> {
    let stored = state.chain.query(move |node, _| {
        let mut stored = Vec::new();
        for hash in hashes {
            if !node.chain().has_block(hash)? {
                break;
            }
            if let Some(last) = last
                && node.chain().header(hash)?.is_none_or(|it| it.height > last)
            {
                break;
            }
            stored.push(hash);
        }
        Ok(stored)
    });
    stored.await.map_err(error::unavailable)
}

/// Reads a block into a frame.
///
/// Correctness: the store checks every part against its checksum, and the block against its hash.
async fn load_frame(reader: &Reader, hash: BlockHash) -> Result<Option<Bytes>, StoreError> {
    let found = reader.block_after(hash, wire::FRAME_PREFIX_BYTES).await?;
    Ok(found.map(|mut frame| {
        wire::fill_frame_prefix(&mut frame);
        frame.into()
    }))
}
