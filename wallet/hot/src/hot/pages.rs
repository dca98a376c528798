//! Pages of transactions, in the order in which the wallet learned of them; blocks do not change that order.

use std::collections::BTreeMap;

use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{HistoryEntry, Wallet},
};

use super::{HotError, HotWallet};
use crate::store::Listed;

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
        self.page(range, |wallet, listed| {
            wallet.find_history_entry(listed.txid)
        })
        .await
    }

    /// Returns a page of the entries for which `select` returns an item.
    pub(super) async fn page<T>(
        &self,
        range: PageRange,
        select: impl Fn(&Wallet, Listed) -> Option<T>,
    ) -> Result<ListPage<T>, HotError> {
        let (mut items, mut from) = (Vec::new(), range.from.unwrap_or(i64::MAX));
        loop {
            let batch = self.store.payment_list(from, BATCH).await?;
            if batch.is_empty() {
                return Ok(ListPage { items, next: None });
            }
            let locked = self.lock().await?;
            for listed in batch {
                let position = listed.position;
                items.extend(select(&locked.state.wallet, listed));
                if items.len() > range.limit {
                    items.pop();
                    return Ok(ListPage {
                        items,
                        next: Some(position),
                    });
                }
                from = position - 1;
            }
        }
    }
}
