//! Paged lists: by position, or with all pages from one state of a wallet, so that JSON-RPC can add them up.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use synod_service::{
    ApiError,
    page::{Page, PageQuery},
};
use synod_wallet_hot::hot::{HotError, HotWallet, PageRange};
use tokio::sync::Mutex;

use super::{bodies::PAGE, error::of_hot};

/// The most versions of a list that are kept; the cursor of an older one gets 410.
const MAX_VERSIONS: usize = 16;
/// The most items of all versions of a list, beyond those of the newest two.
const MAX_ITEMS: usize = 500_000;

/// Reads the query of a list whose cursors are positions.
pub(crate) async fn page_range(
    wallet: &HotWallet,
    query: &PageQuery,
) -> Result<PageRange, ApiError> {
    let from = query.parse_cursor::<u64>()?.map(u64::cast_signed);
    if let Some(position) = from
        && !wallet.has_position(position).await.map_err(of_hot)?
    {
        return Err(ApiError::new(
            StatusCode::GONE,
            "cursor-gone",
            "The item of the cursor is no longer listed.",
        )
        .with_hint("Read the list from the start, without `cursor`."));
    }
    Ok(PageRange {
        from,
        limit: query.limit.unwrap_or(PAGE),
    })
}

/// The recent versions of a list with several pages, each with a header, by the wallet's revision.
#[derive(Debug)]
pub(crate) struct Listings<H, T>(Mutex<BTreeMap<i64, (H, Vec<T>)>>);

impl<H, T> Default for Listings<H, T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<H: Clone, T: Clone> Listings<H, T> {
    /// Returns a page of the version that the cursor belongs to; without a cursor, of the one that `read` returns.
    pub(crate) async fn page(
        &self,
        wallet: &HotWallet,
        query: &PageQuery,
        read: impl Future<Output = Result<(H, Vec<T>), HotError>>,
    ) -> Result<(H, Page<T>), ApiError> {
        let mut versions = self.0.lock().await;
        let revision = wallet.revision().await.map_err(of_hot)?;
        let oldest = if query.cursor.is_some() { 0 } else { revision };
        for (revision, version) in versions.range(oldest..).rev() {
            if let Ok(page) = select(query, *revision, version) {
                return Ok(page);
            }
        }
        let version = read.await.map_err(of_hot)?;
        let (header, page) = select(query, revision, &version)?;
        if page.next_cursor.is_some() {
            versions.insert(revision, version);
            while versions.len() > MAX_VERSIONS || count_older(&versions) > MAX_ITEMS {
                versions.pop_first();
            }
        }
        Ok((header, page))
    }
}

/// Counts the items of all versions but the newest two.
fn count_older<H, T>(versions: &BTreeMap<i64, (H, Vec<T>)>) -> usize {
    let older = versions.values().rev().skip(2);
    older.map(|(_, items)| items.len()).sum()
}

fn select<H: Clone, T: Clone>(
    query: &PageQuery,
    revision: i64,
    (header, items): &(H, Vec<T>),
) -> Result<(H, Page<T>), ApiError> {
    let Page {
        items: indexes,
        next_cursor,
    } = query.select(0..items.len(), PAGE, |index| (revision, *index))?;
    let items = indexes
        .into_iter()
        .map(|index| items[index].clone())
        .collect();
    Ok((header.clone(), Page { items, next_cursor }))
}
