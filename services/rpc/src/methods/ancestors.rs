//! The way back to a block for which a running total is cached.

use quick_cache::sync::Cache;
use synod_api::node::{HeaderBody, MAX_HEADERS};
use synod_api::{HashHex, NodeClient};

use super::blocks::{block_error, find_header};
use crate::error::Result;

/// The headers of the first page, and the factor by which pages grow: a cached block is usually near.
const GROWTH: u32 = 16;

/// Returns the cached value of the nearest of a block and its ancestors that has one. `visit` gets the blocks above that
/// one, highest first.
pub(super) async fn nearest_cached<T: Clone>(
    node: &NodeClient,
    cache: &Cache<HashHex, T>,
    mut header: HeaderBody,
    mut visit: impl FnMut(&HeaderBody),
) -> Result<Option<T>> {
    if let Some(value) = cache.get(&header.hash) {
        return Ok(Some(value));
    }
    let (mut below, mut page_size) = (Vec::<HeaderBody>::new(), GROWTH);
    loop {
        visit(&header);
        let parent = header.previous_block_hash;
        let cached = cache.get(&parent);
        if cached.is_some() || header.height == 0 {
            return Ok(cached);
        }
        if below.is_empty() {
            let count = page_size.min(header.height);
            let page = node.headers(header.height - count, count).await;
            below = page.map_err(block_error)?.items;
            page_size = MAX_HEADERS.min(page_size * GROWTH);
        }
        header = match below.pop().filter(|it| it.hash == parent) {
            Some(active) => active,
            None => find_header(node, parent).await?,
        };
    }
}
