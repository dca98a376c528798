//! The list of raw transactions. It fixes their order and states, and an old wallet describes the confirmed ones page by page.

use std::{cmp::Reverse, collections::HashMap};

use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{RawTransaction, Wallet},
};

use crate::{
    hot::{HotError, HotWallet},
    store::{raw_list::Arrival, summaries::Summaries},
};

/// The most transactions of one query.
const LOOKUP: usize = 1000;

/// An entry of the list, which [`HotWallet::describe_raw`] turns into a transaction.
#[derive(Debug, Clone)]
pub struct RawEntry(Content);

#[derive(Debug, Clone)]
enum Content {
    Described(Box<RawTransaction>),
    /// A txid, and its confirmations when the list was made.
    Confirmed(Txid, u32),
}

/// An entry with what orders it.
struct Item {
    /// Its confirmations, or those of its confirmed conflict.
    depth: u64,
    arrival: Arrival,
    content: Content,
}

impl Item {
    fn new(known: RawTransaction, has_checkpoint: bool) -> Self {
        Self {
            depth: known.confirmations.unsigned_abs(),
            arrival: Arrival {
                txid: known.txid,
                is_coinbase: known.transaction.is_coinbase(),
                time: known.time,
                position: None,
            },
            content: match u32::try_from(known.confirmations) {
                Ok(count @ 1..) if has_checkpoint => Content::Confirmed(known.txid, count),
                _ => Content::Described(Box::new(known)),
            },
        }
    }
}

impl HotWallet {
    /// Lists the transactions, newest first. A block's coinbase transaction is newer than the others, and those of one
    /// second keep their order of arrival. The wallet is not locked while the settled ones are read.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn raw_transactions(&self) -> Result<Vec<RawEntry>, HotError> {
        let mut items = loop {
            if let Some(items) = Box::pin(self.raw_items()).await? {
                break items;
            }
        };
        items.sort_unstable_by_key(|Item { depth, arrival, .. }| {
            let order = (arrival.time, arrival.position, arrival.txid);
            (*depth, !arrival.is_coinbase, Reverse(order))
        });
        let mut entries = Vec::from_iter(items.into_iter().map(|it| RawEntry(it.content)));
        entries.shrink_to_fit();
        Ok(entries)
    }

    /// Returns the entries in any order; `None` if the checkpoint went back meanwhile.
    async fn raw_items(&self) -> Result<Option<Vec<Item>>, HotError> {
        let outside_blocks = |wallet: &Wallet| {
            Vec::from_iter(wallet.raw_txids().filter(|it| !wallet.is_in_block(*it)))
        };
        let open = self.read_about(&[], outside_blocks).await?;
        let (locked, summaries) = (self.lock_about(&open).await?, Summaries(&self.store));
        let wallet = locked.wallet();
        let (mut txids, tip) = (Vec::from_iter(wallet.raw_txids()), wallet.height());
        let (mut version, mut excluded) = (None, Vec::new());
        if wallet.checkpoint_height().is_some() {
            let unsettled = self.store.unsettled().await?;
            txids.retain(|txid| unsettled.contains(txid));
            version = Some(summaries.version().await?);
            let others = summaries.excluded().await?.into_iter();
            excluded.extend(others.filter(|it| it.height.is_none()).map(|it| it.txid));
        }
        let recent = txids
            .into_iter()
            .filter_map(|it| wallet.raw_transaction(it));
        let mut items = Vec::from_iter(recent.map(|it| Item::new(it, version.is_some())));
        drop(locked);
        let excluded = self.recall_raw(&excluded).await?.into_values();
        items.extend(excluded.map(|it| Item::new(it, false)));
        for part in items.chunks_mut(LOOKUP) {
            let txids = Vec::from_iter(part.iter().map(|it| it.arrival.txid));
            let positions = self.positions(&txids).await?;
            for Item { arrival, .. } in part {
                arrival.position = positions.get(&arrival.txid).copied();
            }
        }
        let Some(version) = version else {
            return Ok(Some(items));
        };
        let mut cursor = 0;
        while let Some((settled, next)) = self.store.settled_arrivals(cursor, version).await? {
            items.extend(settled.into_iter().map(|(arrival, height)| {
                let confirmations = (tip + 1).saturating_sub(height);
                Item {
                    depth: confirmations.into(),
                    content: Content::Confirmed(arrival.txid, confirmations),
                    arrival,
                }
            }));
            cursor = next;
        }
        Ok(summaries.is_intact(version).await?.then_some(items))
    }

    /// Describes some entries of [`Self::raw_transactions`], in the states that they had in that list.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn describe_raw(
        &self,
        entries: Vec<RawEntry>,
    ) -> Result<Vec<RawTransaction>, HotError> {
        let confirmed = Vec::from_iter(entries.iter().filter_map(|entry| match entry.0 {
            Content::Confirmed(txid, _) => Some(txid),
            Content::Described(_) => None,
        }));
        let mut recalled = self.recall_raw(&confirmed).await?;
        let maturity = self.read_about(&[], Wallet::coinbase_maturity).await?;
        let mut all = Vec::from_iter(entries.into_iter().filter_map(|entry| match entry.0 {
            Content::Described(known) => Some(*known),
            Content::Confirmed(txid, confirmations) => {
                let known = recalled.remove(&txid)?;
                Some(RawTransaction {
                    confirmations: confirmations.into(),
                    is_active: true,
                    is_trusted: true,
                    is_immature: known.transaction.is_coinbase() && confirmations <= maturity,
                    ..known
                })
            }
        }));
        let txids = Vec::from_iter(all.iter().map(|known| known.txid));
        let times = self.store.network_times(&txids).await?;
        for known in &mut all {
            known.time = times.get(&known.txid).copied().unwrap_or(known.time);
        }
        Ok(all)
    }

    async fn recall_raw(&self, txids: &[Txid]) -> Result<HashMap<Txid, RawTransaction>, HotError> {
        let mut found = HashMap::new();
        for portion in self.portions(txids).await? {
            let locked = self.lock_about(&portion).await?;
            let known = portion
                .iter()
                .filter_map(|it| locked.wallet().raw_transaction(*it));
            found.extend(known.map(|it| (it.txid, it)));
        }
        Ok(found)
    }
}
