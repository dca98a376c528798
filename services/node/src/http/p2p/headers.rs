//! `POST /p2p/v1/headers`.

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use synod_api::p2p::{HeadersRequest, MAX_HEADERS, MAX_LOCATOR};
use synod_gossip::wire;
use synod_node_core::Chain;
use synod_primitives::BlockHash;
use synod_service::{ApiError, Json};

use super::member_auth::LastHeight;
use super::session::SourceAddress;
use super::upload_limit;
use crate::http::error;
use crate::peers::headers_after;
use crate::state::AppState;

/// Sends the headers of the active chain that follow a locator.
#[utoipa::path(
    post, path = "/p2p/v1/headers", tag = "p2p", operation_id = "sendHeaders",
    summary = "Get headers after a locator",
    description = "Headers of the active chain after the first known hash of the locator, each 80 \
                   bytes, the length of its engine proof in 4 bytes little-endian, and the proof. \
                   A page ends after a mebibyte or 2000 headers; after such a page there may be \
                   more.",
    request_body = HeadersRequest,
    responses(
        (status = 200, description = "At most 2000 headers", body = Vec<u8>, content_type = "application/octet-stream"),
    )
)]
pub(crate) async fn send_headers(
    State(state): State<AppState>,
    SourceAddress(address): SourceAddress,
    LastHeight(last): LastHeight,
    Json(request): Json<HeadersRequest>,
) -> Result<Response, ApiError> {
    if request.locator.len() > MAX_LOCATOR {
        return Err(ApiError::bad_request("A locator has at most 101 hashes."));
    }
    upload_limit::check(&state, address)?;
    let hash = |it: &synod_api::HashHex| BlockHash::from_bytes(it.to_internal());
    let locator: Vec<BlockHash> = request.locator.iter().map(hash).collect();
    let stop = request.stop.as_ref().map(hash);
    let turn = state.long_reads.chain.take().await?;
    let find = move |chain: &Chain| {
        // The query stays queued if the peer disconnects, so it holds the turn.
        let _turn = turn;
        chain.locate(&locator).map(Some)
    };
    let page = headers_after(&state.chain, &state.reader, MAX_HEADERS, stop, last, find).await;
    let page = page.map_err(error::unavailable)?.unwrap_or_default();
    let mut body = Vec::new();
    for (header, proof) in &page {
        wire::write_header(&mut body, header, proof);
    }
    state.peers.inbound().record_upload(address, body.len());
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body).into_response())
}
