//! `GET /v1/blocks` and `GET /v1/blocks/{block}`.

use axum::extract::State;
use serde::Serialize;
use synod_service::page::{PageQuery, Paged};
use synod_service::{ApiError, Json, Path, Query};
use utoipa::ToSchema;

use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::blocks::block::FoundBlock;
use crate::views::blocks::block_filter::BlockFilter;
use crate::views::blocks::{ChainBlock, list};
use crate::views::filter::{Dates, Renamed};
use crate::views::paths::ROWS;

synod_service::problems! {
    /// Why a block cannot be shown.
    BlockProblem {
        /// The explorer has no block with this height or hash
        NotFound = 404 => "block-not-found",
    }
}

/// A page of blocks.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChainBlockPage {
    /// The blocks, the newest first.
    items: Vec<ChainBlock>,
}

/// List blocks
///
/// The active chain from the tip down, with finality and proposer; 50 blocks by default.
#[utoipa::path(
    get,
    path = "/v1/blocks",
    operation_id = "listChainBlocks",
    tag = "synod",
    params(
        PageQuery,
        Renamed<Dates>,
        ("from" = Option<String>, Query, description = "A number is the highest height to list. Any other value is read as `since`."),
        ("to" = Option<String>, Query, description = "Another name of `until`. A number is a year only if the period has a start."),
    ),
    responses((status = 200, description = "A page of blocks.", body = ChainBlockPage)),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(mut filter): Query<BlockFilter>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<ChainBlockPage>>, ApiError> {
    filter.highest = query.parse_cursor()?.or(filter.highest);
    let (items, next) = list::bodies(&explorer, &filter, row_limit(&query))
        .await
        .map_err(read_error)?;
    Ok(Json(Paged {
        body: ChainBlockPage { items },
        next_cursor: next.map(|height| height.to_string()),
    }))
}

/// Get a block
///
/// With its finality and proposer. A stale block is found by its hash.
#[utoipa::path(
    get,
    path = "/v1/blocks/{block}",
    operation_id = "getChainBlock",
    tag = "synod",
    params(("block" = String, Path, description = "A height or a block hash.", example = "0")),
    responses((status = 200, description = "The block.", body = ChainBlock), BlockProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(name): Path<String>,
) -> Result<Json<ChainBlock>, ApiError> {
    let block = find_block(&explorer, &name).await?;
    block.body(&explorer).await.map(Json).map_err(read_error)
}

pub(super) async fn find_block(explorer: &Views, name: &str) -> Result<FoundBlock, ApiError> {
    let found = FoundBlock::find(explorer, name).await.map_err(read_error)?;
    found.map_err(|tip| {
        BlockProblem::NotFound.error(format!(
            "Block not found; use a block hash or a height from 0 to {tip}."
        ))
    })
}

pub(super) fn row_limit(query: &PageQuery) -> u32 {
    u32::try_from(query.limit.unwrap_or(ROWS)).unwrap_or(u32::MAX)
}
