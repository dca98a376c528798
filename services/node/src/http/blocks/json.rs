//! Blocks in JSON.

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::node::{Finalized, TipStatus};
use synod_primitives::{Block, BlockHash};
use synod_service::{ApiError, cache};
use tokio::sync::Semaphore;

use super::load;
use super::lookup::LocatedBlock;
use crate::http::render::block::{LoadedBlock, block};
use crate::http::render::{finalized, response};
use crate::state::AppState;

/// The most blocks that are converted to JSON at once; further requests wait.
///
/// Security: converting one block can take a hundred megabytes.
const MAX_CONCURRENT_BLOCKS: usize = 4;
/// The largest block whose summary is not worth a switch to another thread, in bytes.
const MAX_INLINE_BYTES: usize = 4 << 10;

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

/// Limits how many blocks are converted at once.
#[derive(Clone)]
pub(crate) struct Renderers(Arc<Semaphore>);

impl Default for Renderers {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_CONCURRENT_BLOCKS)))
    }
}

impl Renderers {
    /// Responds with a block in JSON.
    ///
    /// # Errors
    /// 404: only its header is stored. The store failed.
    pub(crate) async fn answer(
        &self,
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
            let write = self.write(state, located, finalized, query);
            let answers = &state.caches.block_responses;
            answers.get_or_insert_async(&key, write).await?
        } else {
            self.write(state, located, finalized, query).await?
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
        &self,
        state: &AppState,
        located: LocatedBlock,
        finalized: Option<Finalized>,
        query: BlockQuery,
    ) -> Result<Bytes, ApiError> {
        let slot = Arc::clone(&self.0)
            .acquire_owned()
            .await
            .map_err(ApiError::internal)?;
        let raw = load::raw(state, located.record.hash).await?;
        let undo = load::undo(state, &located).await?;
        let is_cheap = !query.is_full() && raw.len() <= MAX_INLINE_BYTES;
        let state = state.clone();
        let write = move || {
            // The thread goes on if the client disconnects, so it holds the slot.
            let _slot = slot;
            let damaged = |cause| ApiError::internal(format!("block: {cause}"));
            let decoded = Block::decode(&raw).map_err(damaged)?;
            let loaded = LoadedBlock {
                located,
                block: decoded,
                undo,
            };
            response::to_json(&block(
                &loaded,
                &state.spec,
                finalized.as_ref(),
                query.is_full(),
            )?)
        };
        if is_cheap {
            return write();
        }
        tokio::task::spawn_blocking(write)
            .await
            .map_err(ApiError::internal)?
    }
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
