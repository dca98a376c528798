//! `GET /v1/chain/blocks`.

use axum::extract::State;
use axum::response::Response;
use bytes::{BufMut as _, BytesMut};
use serde::Deserialize;
use synod_primitives::Height;
use synod_service::{ApiError, Query};

use crate::http::error;
use crate::http::render::page_limit::PageLimit;
use crate::http::render::response::binary;
use crate::state::AppState;

/// The most blocks in a response.
const MAX_BLOCKS: u32 = 2000;
/// The bytes after which a response ends with the current block.
const MAX_BYTES: usize = 1 << 20;

/// The query of the blocks.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct RangeQuery {
    #[serde(default)]
    from: u32,
    #[serde(default)]
    limit: PageLimit<MAX_BLOCKS>,
}

/// Returns the bytes of consecutive blocks of the active chain.
#[utoipa::path(
    get, path = "/v1/chain/blocks", tag = "blocks", operation_id = "getRawBlocks",
    summary = "Get the bytes of consecutive blocks",
    description = "Blocks of the active chain by ascending height, for indexers. Each is in Bitcoin's \
                   encoding, after its length in 4 bytes, little-endian. The response ends with the \
                   block that reaches 1 MiB. It is empty above the tip, and if the first block was pruned.",
    params(
        ("from" = Option<u32>, Query, description = "The height to start at; 0 by default"),
        ("limit" = Option<u32>, Query, description = "Maximum number of blocks, 1 to 2000; 50 by default", example = 50, minimum = 1, maximum = 2000),
    ),
    responses(
        (status = 200, description = "The blocks", body = Vec<u8>, content_type = "application/octet-stream"),
    )
)]
pub(crate) async fn get_raw_blocks(
    State(state): State<AppState>,
    Query(query): Query<RangeQuery>,
) -> Result<Response, ApiError> {
    let (first, limit) = (Height(query.from), query.limit.get());
    let blocks = state.reader.active_blocks(first, limit, MAX_BYTES).await;
    let mut body = BytesMut::new();
    for block in blocks.map_err(error::store)? {
        body.put_u32_le(u32::try_from(block.raw.len()).map_err(ApiError::internal)?);
        body.put(block.raw);
    }
    Ok(binary(body.freeze()))
}
