//! Pages of transactions, in the order in which the wallet learned of them; blocks do not change that order.

use std::collections::BTreeMap;

use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{HistoryEntry, Wallet},
};

use crate::{
    hot::{HotError, HotWallet},
    responses::count,
    store::{Listed, Store},
};

/// The entries that are examined under one lock.
const BATCH: u32 = 128;

/// Which page is requested.
#[derive(Debug, Clone, Copy)]
pub struct PageRange {
    /// The position of the first item; `None` for the newest.
    pub from: Option<i64>,
    /// The maximum number of items.
    pub limit: usize,
}

/// A page of a list.
#[derive(Debug, Clone)]
pub struct ListPage<T> {
    /// The items, newest first.
    pub items: Vec<T>,
    /// The position at which the next page begins; `None` on the last page.
    pub next: Option<i64>,
}

impl HotWallet {
    /// Returns the positions of some transactions.
    pub async fn positions(&self, txids: &[Txid]) -> Result<BTreeMap<Txid, i64>, HotError> {
        let listed = self.store.find_all_listed(txids).await?.into_iter();
        Ok(listed.map(|entry| (entry.txid, entry.position)).collect())
    }

    /// Returns whether a transaction has this position.
    pub async fn has_position(&self, position: i64) -> Result<bool, HotError> {
        let listed = self.store.payment_list(position, 1).await?;
        Ok(listed.iter().any(|entry| entry.position == position))
    }

    /// Returns a page of the history.
    pub async fn history_page(&self, range: PageRange) -> Result<ListPage<HistoryEntry>, HotError> {
        let mut pager = Pager::new(range, None);
        while let Some(batch) = pager.next_batch(&self.store).await? {
            let txids = Vec::from_iter(batch.iter().map(|listed| listed.txid));
            let mut entries = self.find_history_entries(&txids).await?;
            for listed in batch {
                pager.push(listed.position, entries.remove(&listed.txid));
            }
        }
        Ok(pager.page)
    }

    /// Returns a page of the entries for which `select` returns an item. With `positions` in ascending order, it sees only those.
    pub(in crate::hot) async fn page<T>(
        &self,
        range: PageRange,
        positions: Option<Vec<i64>>,
        select: impl Fn(&Wallet, Listed) -> Option<T>,
    ) -> Result<ListPage<T>, HotError> {
        let mut pager = Pager::new(range, positions);
        while let Some(mut batch) = pager.next_batch(&self.store).await? {
            let txids = Vec::from_iter(batch.iter().map(|listed| listed.txid));
            for portion in self.portions(&txids).await? {
                let locked = self.lock_about(&portion).await?;
                for listed in batch.drain(..portion.len()) {
                    pager.push(listed.position, select(locked.wallet(), listed));
                }
                if pager.page.next.is_some() {
                    break;
                }
            }
        }
        Ok(pager.page)
    }
}

/// A page that is being filled.
struct Pager<T> {
    page: ListPage<T>,
    examined: usize,
    from: i64,
    limit: usize,
    positions: Option<Vec<i64>>,
}

impl<T> Pager<T> {
    fn new(range: PageRange, positions: Option<Vec<i64>>) -> Self {
        Self {
            page: ListPage {
                items: Vec::new(),
                next: None,
            },
            examined: 0,
            from: range.from.unwrap_or(i64::MAX),
            limit: range.limit,
            positions,
        }
    }

    /// Returns the next entries; `None` once the page is full or the list has ended.
    async fn next_batch(&mut self, store: &Store) -> Result<Option<Vec<Listed>>, HotError> {
        if self.page.next.is_some() {
            return Ok(None);
        }
        // Without a filter, the first entries fill the page. With one, the batches double.
        let size = BATCH.min(count(self.limit.max(self.examined)).saturating_add(1));
        let batch = match &self.positions {
            Some(positions) => {
                let end = positions.partition_point(|it| *it <= self.from);
                store
                    .listed_at(&positions[end.saturating_sub(size as usize)..end])
                    .await?
            }
            None => store.payment_list(self.from, size).await?,
        };
        Ok((!batch.is_empty()).then_some(batch))
    }

    fn push(&mut self, position: i64, item: Option<T>) {
        self.from = position - 1;
        self.examined += 1;
        match item {
            None => {}
            Some(item) if self.page.items.len() < self.limit => self.page.items.push(item),
            Some(_) => self.page.next = self.page.next.or(Some(position)),
        }
    }
}
