//! `GET /v1/blocks/{hash}/header`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_api::node::HeaderBody;
use synod_service::ApiError;

use super::load;
use super::path::BlockPath;
use crate::http::problems::BlockProblem;
use crate::http::render::header::header;
use crate::http::render::{finalized, response};
use crate::state::AppState;

/// Returns a header of any branch.
#[utoipa::path(
    get, path = "/v1/blocks/{hash}/header", tag = "blocks", operation_id = "getHeader",
    summary = "Get a block's header",
    description = "A header of any branch with its confirmations, also if the block is pruned or not downloaded yet.",
    params(("hash" = HashHex, Path, description = "The block's hash", example = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206")),
    responses(
        (status = 200, description = "The header", headers(("ETag" = String, description = "Changes with the response")), body = HeaderBody),
        BlockProblem,
    )
)]
pub(crate) async fn get_header(
    State(state): State<AppState>,
    BlockPath(hash): BlockPath,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let located = load::by_hash(&state, hash).await?;
    let finalized = finalized(&state.chain.view());
    response::json(&headers, &header(&located, finalized.as_ref()))
}
