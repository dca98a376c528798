//! `GET /v1/blocks/{hash}`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_api::node::BlockBody;
use synod_service::{ApiError, Query};

use super::json::{self, BlockQuery};
use super::path::BlockPath;
use super::{load, raw};
use crate::http::problems::BlockProblem;
use crate::http::render::response;
use crate::state::AppState;

/// Returns a block of any branch.
#[utoipa::path(
    get, path = "/v1/blocks/{hash}", tag = "blocks", operation_id = "getBlock",
    summary = "Get a block",
    description = "A block of any branch, with fees and confirmations, as JSON, or its bytes with \
                   `Accept: application/octet-stream`. A stale block has the status `valid-fork` \
                   and no confirmations.",
    params(
        ("hash" = HashHex, Path, description = "The block's hash", example = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"),
        ("transactions" = Option<String>, Query, pattern = "^(ids|full)$", description = "`ids` (the default) or `full`", example = "ids"),
    ),
    responses(
        (status = 200, description = "The block", headers(("ETag" = String, description = "Changes with the response")), content((BlockBody = "application/json"), (Vec<u8> = "application/octet-stream"))),
        BlockProblem,
    )
)]
pub(crate) async fn get_block(
    State(state): State<AppState>,
    BlockPath(hash): BlockPath,
    Query(query): Query<BlockQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    if response::wants_raw(&headers) {
        return raw::answer(&state, hash, &headers).await;
    }
    if let Some(cached) = json::cached(&state, hash, query, &headers) {
        return Ok(cached);
    }
    let located = load::by_hash(&state, hash).await?;
    json::answer(&state, located, query, &headers).await
}
