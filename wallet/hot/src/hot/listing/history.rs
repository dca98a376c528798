//! The history, and the fees of incoming payments, which only the explorer knows.
//!
//! They are stored, so that the history stays the same offline and while the explorer is down.

use std::{collections::HashMap, ops::RangeInclusive};

use synod_wallet_core::{
    bitcoin::{Amount, Txid},
    wallet::{HistoryEntry, TransactionSummary},
};

use crate::{
    explorer::Explorer,
    history::{Order, Selection},
    hot::{HotError, HotWallet, RecentWallet},
    store::summaries::Summaries,
};

impl Selection {
    /// Returns these transactions of a wallet.
    pub async fn read(&self, wallet: &HotWallet) -> Result<Vec<HistoryEntry>, HotError> {
        let (period, now) = (self.period(), wallet.now().network);
        let ((mut entries, tip), settled, _) = wallet
            .read_period(&period, |it| (it.history(), it.height()))
            .await?;
        wallet.use_network_times(&mut entries).await?;
        entries.retain(|entry| period.contains(&entry.time.unwrap_or(now)));
        entries.extend(settled.iter().rev().filter_map(|it| it.history_entry(tip)));
        if self.order == Order::Oldest {
            entries.reverse();
        }
        Ok(entries)
    }

    /// Returns the first of these transactions, and the number of all.
    pub async fn read_first(
        &self,
        wallet: &HotWallet,
        limit: usize,
    ) -> Result<(Vec<HistoryEntry>, usize), HotError> {
        wallet.history_in(self.period(), self.order, limit).await
    }
}

impl HotWallet {
    /// Reads the wallet in memory. Also returns the transactions of a period that were settled then, oldest first, and what the
    /// earlier ones have added to the balance. The wallet is not locked while those are read.
    pub(super) async fn read_period<T>(
        &self,
        period: &RangeInclusive<u64>,
        read: impl Fn(&RecentWallet) -> T,
    ) -> Result<(T, Vec<TransactionSummary>, i64), HotError> {
        loop {
            let (locked, summaries) = (self.lock_recent().await?, Summaries(&self.store));
            let recent = read(locked.wallet());
            if locked.wallet().checkpoint_height().is_none() {
                return Ok((recent, Vec::new(), 0));
            }
            let version = summaries.version().await?;
            drop(locked);
            if let Some((settled, earlier_sat)) = summaries.all_in(period, version).await? {
                return Ok((recent, settled, earlier_sat));
            }
        }
    }

    /// Returns the first transactions of a period, and the number of all.
    pub(crate) async fn history_in(
        &self,
        period: RangeInclusive<u64>,
        order: Order,
        limit: usize,
    ) -> Result<(Vec<HistoryEntry>, usize), HotError> {
        let locked = self.lock_recent().await?;
        let (wallet, now) = (locked.wallet(), self.now().network);
        let (settled, settled_count) = match wallet.checkpoint_height() {
            Some(_) => {
                Summaries(&self.store)
                    .confirmed_in(&period, order, limit)
                    .await?
            }
            None => (Vec::new(), 0),
        };
        let settled = settled
            .iter()
            .filter_map(|it| it.history_entry(wallet.height()));
        let mut recent = wallet.history();
        self.use_network_times(&mut recent).await?;
        // A transaction without a time counts as happening now.
        recent.retain(|entry| period.contains(&entry.time.unwrap_or(now)));
        let total = recent.len() + settled_count;
        let entries = match order {
            Order::Newest => recent.into_iter().chain(settled).take(limit).collect(),
            Order::Oldest => settled
                .chain(recent.into_iter().rev())
                .take(limit)
                .collect(),
        };
        Ok((entries, total))
    }

    /// Returns those of some transactions that are in the history.
    pub async fn find_history_entries(
        &self,
        txids: &[Txid],
    ) -> Result<HashMap<Txid, HistoryEntry>, HotError> {
        let locked = self.lock_recent().await?;
        let wallet = locked.wallet();
        let mut entries = Vec::from_iter(
            txids
                .iter()
                .filter_map(|txid| wallet.find_recent_entry(*txid)),
        );
        self.use_network_times(&mut entries).await?;
        if entries.len() < txids.len() && wallet.checkpoint_height().is_some() {
            let settled = Summaries(&self.store).find(txids).await?;
            entries.extend(
                settled
                    .iter()
                    .filter_map(|it| it.history_entry(wallet.height())),
            );
        }
        Ok(entries
            .into_iter()
            .map(|entry| (entry.txid, entry))
            .collect())
    }

    /// Returns when a transaction was first seen, if the network's time was not the machine's then.
    pub async fn network_time(&self, txid: Txid) -> Result<Option<u64>, HotError> {
        Ok(self.store.network_times(&[txid]).await?.remove(&txid))
    }

    /// Gives the unconfirmed entries their [`Self::network_time`]. Their order stays that of the machine's clock.
    async fn use_network_times(&self, entries: &mut [HistoryEntry]) -> Result<(), HotError> {
        let unconfirmed = entries.iter().filter(|it| it.height.is_none());
        let txids = Vec::from_iter(unconfirmed.map(|it| it.txid));
        let times = self.store.network_times(&txids).await?;
        for entry in entries {
            entry.time = times.get(&entry.txid).copied().or(entry.time);
        }
        Ok(())
    }

    /// Fills in the fees of transactions that spend coins of others. Each is requested from the explorer once.
    pub async fn add_fees(
        &self,
        entries: &mut [HistoryEntry],
        explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        let fees = entries
            .iter_mut()
            .map(|it| (it.txid, &mut it.fee_sat))
            .collect();
        self.fill_fees(fees, explorer).await.map(drop)
    }

    /// Fills in those fees of some transactions that are still unknown. Returns whether the explorer is worth further requests.
    pub(in crate::hot) async fn fill_fees(
        &self,
        mut fees: Vec<(Txid, &mut Option<u64>)>,
        mut explorer: Option<&Explorer>,
    ) -> Result<bool, HotError> {
        fees.retain(|(_, fee)| fee.is_none());
        let mut new = Vec::new();
        for (txid, fee) in fees {
            *fee = self.store.reported_fee(txid).await?;
            let (None, Some(source)) = (*fee, explorer) else {
                continue;
            };
            match source.cost(txid).await {
                Ok(Some(cost)) if cost.fee_sat <= Amount::MAX_MONEY.to_sat() => {
                    *fee = Some(cost.fee_sat);
                    new.push((txid, cost.fee_sat));
                }
                Ok(_) => {}
                // After a failed request the remaining fees stay unknown, so that the caller does not wait for a timeout on each.
                Err(_) => explorer = None,
            }
        }
        match self.store.insert_reported_fees(&new).await {
            // The next read requests them again.
            Err(error) if error.is_held() => {}
            stored => stored?,
        }
        Ok(explorer.is_some())
    }
}
