//! `GET /v1/blocks/at/{height}`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::BlockBody;
use synod_service::{ApiError, Path, Query, cache};

use super::json::{self, BlockQuery};
use super::load;
use crate::http::problems::BlockProblem;
use crate::http::render::response::{binary, wants_raw};
use crate::state::AppState;

/// Returns the block of the active chain at a height.
#[utoipa::path(
    get, path = "/v1/blocks/at/{height}", tag = "blocks", operation_id = "getBlockAt",
    summary = "Get the block at a height",
    description = "The block of the active chain at a height, as JSON, or its bytes with \
                   `Accept: application/octet-stream`.",
    params(
        ("height" = u32, Path, description = "The height", example = 0),
        ("transactions" = Option<String>, Query, pattern = "^(ids|full)$", description = "`ids` (the default) or `full`", example = "ids"),
    ),
    responses(
        (status = 200, description = "The block", headers(("ETag" = String, description = "Changes with the response")), content((BlockBody = "application/json"), (Vec<u8> = "application/octet-stream"))),
        BlockProblem,
    )
)]
pub(crate) async fn get_block_at(
    State(state): State<AppState>,
    Path(height): Path<u32>,
    Query(query): Query<BlockQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let located = load::by_height(&state, height).await?;
    if wants_raw(&headers) {
        let hash = located.record.hash;
        let raw = load::raw(&state, hash).await?;
        // A reorganization can bring another block to this height.
        return Ok(cache::revalidated(&headers, &format!("\"{hash}\""), || {
            binary(raw)
        }));
    }
    json::answer(&state, located, query, &headers).await
}
