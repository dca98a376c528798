//! Blocks in JSON.

use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::node::{Finalized, TipStatus};
use synod_primitives::{Block, BlockHash};
use synod_service::{ApiError, cache};

use super::load;
use super::lookup::LocatedBlock;
use crate::http::render::block::{LoadedBlock, block};
use crate::http::render::{finalized, response};
use crate::long_reads::MAX_INLINE_BYTES;
use crate::state::AppState;

/// How the transactions of a block are shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Detail {
    /// By their ids.
    #[default]
    Ids,
    /// In full.
    Full,
}

/// The query of a block.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct BlockQuery {
    #[serde(default)]
    transactions: Detail,
}

impl BlockQuery {
    fn is_full(self) -> bool {
        self.transactions == Detail::Full
    }
}

/// Responds with a block in JSON.
///
/// # Errors
/// 404: only its header is stored. The store failed.
pub(crate) async fn answer(
    state: &AppState,
    located: LocatedBlock,
    query: BlockQuery,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let finalized = finalized(&state.chain.view());
    let height = finalized.as_ref().map(|it| it.height);
    let etag = etag(&located, height, query.transactions);
    if let Some(response) = response::not_modified(headers, &etag) {
        return Ok(response);
    }
    let key = (located.record.hash, located.tip.1, query.is_full());
    // Finality can change while the tip stays, so such responses are not cached.
    let written = if located.is_active && finalized.is_none() {
        let write = write(state, located, finalized, query);
        let answers = &state.caches.block_responses;
        answers.get_or_insert_async(&key, write).await?
    } else {
        write(state, located, finalized, query).await?
    };
    Ok(cache::revalidated(headers, &etag, || {
        response::json_bytes(written)
    }))
}

/// Responds from the cache, if it has the block for the current tip.
pub(crate) fn cached(
    state: &AppState,
    hash: HashHex,
    query: BlockQuery,
    headers: &HeaderMap,
) -> Option<Response> {
    let hash = BlockHash::from_bytes(hash.to_internal());
    let tip = state.chain.view().hash;
    let answers = &state.caches.block_responses;
    let written = answers.get(&(hash, tip, query.is_full()))?;
    let etag = tag((hash, tip), None, TipStatus::Active, query.transactions);
    Some(cache::revalidated(headers, &etag, || {
        response::json_bytes(written)
    }))
}

async fn write(
    state: &AppState,
    located: LocatedBlock,
    finalized: Option<Finalized>,
    query: BlockQuery,
) -> Result<Bytes, ApiError> {
    let raw = load::raw(state, located.record.hash).await?;
    let (is_long, turns) = (raw.len() > MAX_INLINE_BYTES, &state.long_reads.conversions);
    let state = state.clone();
    let write = async move {
        let damaged = |cause| ApiError::internal(format!("block: {cause}"));
        let undo = load::undo(&state, &located).await?;
        let loaded = LoadedBlock {
            located,
            block: Block::decode(&raw).map_err(damaged)?,
            undo,
        };
        let body = block(&loaded, &state.rules, finalized.as_ref(), query.is_full())?;
        response::to_json(&body)
    };
    turns.run_if(is_long, write).await
}

/// Returns a tag of everything that the JSON depends on: the block and its status, the tip, which
/// determines confirmations and next block, and finality.
fn etag(located: &LocatedBlock, finalized: Option<u32>, detail: Detail) -> String {
    let blocks = (located.record.hash, located.tip.1);
    tag(blocks, finalized, located.status(), detail)
}

fn tag(
    (hash, tip): (BlockHash, BlockHash),
    finalized: Option<u32>,
    status: TipStatus,
    detail: Detail,
) -> String {
    let finalized = finalized.unwrap_or(0);
    format!("\"{hash}-{tip}-{finalized}-{status:?}-{detail:?}\"")
}
