//! `GET /v1/blocks/{hash}/raw`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_primitives::BlockHash;
use synod_service::{ApiError, cache};

use super::load;
use super::path::BlockPath;
use crate::http::problems::BlockProblem;
use crate::http::render::response::binary;
use crate::state::AppState;

/// Returns the bytes of a block of any branch.
#[utoipa::path(
    get, path = "/v1/blocks/{hash}/raw", tag = "blocks", operation_id = "getRawBlock",
    summary = "Get a block's bytes",
    description = "The bytes of a block of any branch, in Bitcoin's encoding. They never change, \
                   so they may be cached for ever.",
    params(("hash" = HashHex, Path, description = "The block's hash", example = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206")),
    responses(
        (status = 200, description = "The block", headers(("ETag" = String, description = "The block's hash")), body = Vec<u8>, content_type = "application/octet-stream"),
        BlockProblem,
    )
)]
pub(crate) async fn get_raw_block(
    State(state): State<AppState>,
    BlockPath(hash): BlockPath,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    answer(&state, hash, &headers).await
}

/// Responds with the bytes of a block.
pub(super) async fn answer(
    state: &AppState,
    hash: HashHex,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let known = BlockHash::from_bytes(hash.to_internal());
    let raw = match state.caches.raw_blocks.get(&known) {
        Some(raw) => raw,
        None => {
            load::check_known(state, known).await?;
            load::raw(state, known).await?
        }
    };
    Ok(cache::immutable(headers, &format!("\"{hash}\""), || {
        binary(raw)
    }))
}
