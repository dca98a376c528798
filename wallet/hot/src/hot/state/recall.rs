//! Reading settled transactions on demand (ADR 30).

use std::collections::{BTreeSet, HashMap};

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::Wallet,
};

use crate::{
    hot::{Extent, HotError, HotWallet, LockedWallet},
    request::Request,
    store::summaries::Summaries,
};

/// How many inputs and outputs of settled transactions are loaded at a time.
const PORTION: usize = 5000;

impl HotWallet {
    /// As [`Self::lock_recent`], and also loads some transactions or drafts with their conflicts.
    pub(in crate::hot) fn lock_about(
        &self,
        txids: &[Txid],
    ) -> BoxFuture<'_, Result<LockedWallet<'_>, HotError>> {
        let txids = txids.to_vec();
        Box::pin(async move {
            let mut locked = self.lock_with(Extent::Recent).await?;
            let wallet = locked.in_memory();
            if txids.iter().all(|txid| wallet.has_recalled(*txid)) {
                return Ok(locked);
            }
            wallet.trim_recalled()?;
            let excerpt = self.store.load_excerpt(wallet, &txids).await?;
            if wallet.recall(excerpt) {
                return Ok(locked);
            }
            // The excerpt could not be added. An edit without a commit makes the next lock reload the wallet, here with its whole
            // history.
            locked.edit();
            drop(locked);
            self.lock().await
        })
    }

    /// As [`Self::lock_about`], for a transaction that is being delivered.
    ///
    /// Speed: an undelivered transaction is not settled, and neither are its conflicts, so there is nothing to recall.
    pub(in crate::hot) async fn lock_undelivered(
        &self,
        txid: Txid,
    ) -> Result<LockedWallet<'_>, HotError> {
        let locked = self.lock_with(Extent::Recent).await?;
        if locked.wallet().is_undelivered(txid) {
            return Ok(locked);
        }
        drop(locked);
        self.lock_about(&[txid]).await
    }

    /// As [`Self::lock_about`], for transactions that the wallet may not have stored: it loads their parents and conflicts.
    pub(in crate::hot) async fn lock_around(
        &self,
        transactions: &[&Transaction],
    ) -> Result<LockedWallet<'_>, HotError> {
        let inputs = transactions.iter().flat_map(|it| &it.input);
        let inputs = BTreeSet::from_iter(inputs.map(|it| it.previous_output));
        let mut txids = Vec::from_iter(transactions.iter().map(|it| it.compute_txid()));
        txids.extend(inputs.iter().map(|it| it.txid));
        loop {
            let locked = self.lock_about(&txids).await?;
            // Correctness: the spenders are read under the lock, because the checkpoint can advance between two locks.
            let mut missing = self.store.settled_spenders(&inputs).await?;
            missing.retain(|txid| !locked.wallet().has_recalled(*txid) && !txids.contains(txid));
            if missing.is_empty() {
                return Ok(locked);
            }
            txids.extend(missing);
        }
    }

    /// As [`Self::lock_about`], for all that the next attempt of a request depends on: its stored attempts, the transactions
    /// that it amends or retries, the `related` ones, the payments that spend the change of any of them, and the parents of other
    /// parties' inputs.
    ///
    /// Correctness: a rule that misses an earlier attempt could pay twice, so the attempts are read under the lock.
    pub(in crate::hot) async fn lock_request(
        &self,
        request: &Request,
        related: &[Txid],
    ) -> Result<LockedWallet<'_>, HotError> {
        let mut recalled = BTreeSet::from_iter(request.purpose.named());
        recalled.extend(related);
        loop {
            let locked = self
                .lock_about(&Vec::from_iter(recalled.iter().copied()))
                .await?;
            let (wallet, mut needed) = (locked.wallet(), recalled.clone());
            if wallet.checkpoint_height().is_none() {
                return Ok(locked);
            }
            if let Some(key) = &request.key {
                for row in self.store.attempts_by_key(key).await? {
                    needed.insert(row.txid);
                    needed.extend(row.request.purpose.named());
                }
            }
            for &txid in recalled.iter().filter(|it| wallet.is_unconfirmed(**it)) {
                needed.extend(wallet.dependent_payments(txid));
                needed.extend(wallet.missing_parents(txid));
            }
            if needed == recalled {
                return Ok(locked);
            }
            recalled = needed;
        }
    }

    /// Reads the wallet as `lock_about` returns it: other settled transactions may be missing.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn read_about<T>(
        &self,
        txids: &[Txid],
        read: impl FnOnce(&Wallet) -> T,
    ) -> Result<T, HotError> {
        Ok(read(self.lock_about(txids).await?.wallet()))
    }

    /// Splits a list into parts that can be recalled in bounded memory. Recent transactions do not count.
    pub(in crate::hot) async fn portions(
        &self,
        txids: &[Txid],
    ) -> Result<Vec<Vec<Txid>>, HotError> {
        let mut sizes = HashMap::new();
        if txids.len() > 1 {
            let settled = Summaries(&self.store).find(txids).await?;
            sizes.extend(settled.iter().map(|it| (it.txid, it.involvement)));
        }
        let mut size = 0;
        let portions = txids.split_inclusive(|txid| {
            size += sizes.get(txid).copied().unwrap_or(0);
            let is_full = size >= PORTION;
            if is_full {
                size = 0;
            }
            is_full
        });
        Ok(portions.map(<[Txid]>::to_vec).collect())
    }
}
