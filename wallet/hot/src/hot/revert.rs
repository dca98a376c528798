//! Keeps a sync on the database's network, and keeps what a snapshot revert undid from being sent again (ADR 29).

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use synod_wallet_core::{bitcoin::Txid, text::counted, wallet::WalletError};

use super::{HotError, HotWallet, STOP_GAP, SyncScope, now_unix};
use crate::{explorer::Explorer, store::networks::NetworkRow};

impl HotWallet {
    /// As [`Self::sync`] without [`Self::finish_sync`]. Returns the state after which the change feed continues.
    ///
    /// # Errors
    /// When a request to the explorer fails, or it serves another network than the one that the wallet was opened on.
    pub fn sync_scripts<'a>(
        &'a self,
        explorer: &'a Explorer,
        scope: SyncScope,
    ) -> BoxFuture<'a, Result<Option<String>, HotError>> {
        Box::pin(async move {
            self.follow_revert(explorer).await?;
            let shown = self.query_scripts(explorer, scope).await?;
            // Correctness: a query that waits while the network restarts gets its response from the reverted chain.
            self.follow_revert(explorer).await?;
            self.inherit_records(explorer).await?;
            Ok(shown)
        })
    }

    /// Returns whether a revert has undone a payment, which then is not retried automatically.
    pub(super) async fn is_undone(&self, txid: Txid) -> Result<bool, HotError> {
        Ok(self
            .newest_row(txid)
            .await?
            .is_some_and(|row| row.is_undone()))
    }

    async fn follow_revert(&self, explorer: &Explorer) -> Result<(), HotError> {
        if self.find_revert(explorer).await?.is_none() {
            return Ok(());
        }
        let _turn = self.turn().await?;
        // Another process may have followed it meanwhile.
        let Some(network) = self.find_revert(explorer).await? else {
            return Ok(());
        };
        let mut earlier = BTreeSet::from_iter(self.store.live_payments().await?);
        self.query_scripts(explorer, SyncScope::NewNetwork(STOP_GAP))
            .await?;
        self.read(|wallet| {
            earlier.retain(|txid| !wallet.is_canonical(*txid) || wallet.is_unconfirmed(*txid));
            earlier.extend(wallet.undelivered().iter().map(|it| it.compute_txid()));
        })
        .await?;
        let mut undone = BTreeSet::new();
        for txid in earlier {
            if explorer.status(txid).await?.is_none() {
                undone.insert(txid);
            }
        }
        self.undo(explorer, &undone).await?;
        self.restore_request_ids().await?;
        Ok(self.store.put_network(&network).await?)
    }

    /// Returns the network with its new number of reverts, if that has changed.
    async fn find_revert(&self, explorer: &Explorer) -> Result<Option<NetworkRow>, HotError> {
        let Some(mut network) = self.store.network().await? else {
            return Ok(None);
        };
        let Some(reported) = explorer.identity().await? else {
            return Ok(None);
        };
        if network.identity.agreement(&reported).is_none() {
            return Err(WalletError::CannotConnect.into());
        }
        let followed = network
            .identity
            .instance
            .as_ref()
            .map_or(0, |it| it.reverts);
        network.identity.instance = reported.instance.filter(|it| it.reverts != followed);
        Ok(network.identity.instance.is_some().then_some(network))
    }

    async fn undo(&self, explorer: &Explorer, undone: &BTreeSet<Txid>) -> Result<(), HotError> {
        if undone.is_empty() {
            return Ok(());
        }
        let mut freed = BTreeSet::new();
        for id in self.request_ids_of(undone).await? {
            if !self.is_request_paid(explorer, &id).await? {
                freed.insert(id);
            }
        }
        let mut locked = self.lock().await?;
        for txid in undone {
            locked.edit().mark_evicted(*txid, now_unix());
        }
        let changes = self.take_changes(&mut locked).await?;
        let revision = self.store.undo(undone, &freed, changes.as_ref()).await?;
        locked.committed(Some(revision));
        let count = counted(undone.len(), "payment");
        let notice = format!(
            "a snapshot revert undid {count}, which will not be sent again; see `synod-wallet tx list`"
        );
        self.add_notice(notice).await;
        Ok(())
    }

    /// Returns the request ids of some transactions, and of the payments that they bumped or cancelled.
    async fn request_ids_of(&self, txids: &BTreeSet<Txid>) -> Result<BTreeSet<String>, HotError> {
        let mut related = txids.clone();
        self.read(|wallet| {
            let transactions = txids.iter().filter_map(|txid| wallet.transaction(*txid));
            related.extend(transactions.flat_map(|it| wallet.conflicts(&it)));
        })
        .await?;
        let mut ids = BTreeSet::new();
        for txid in related {
            ids.extend(self.newest_row(txid).await?.and_then(|row| row.request_id));
        }
        Ok(ids)
    }

    async fn is_request_paid(&self, explorer: &Explorer, id: &str) -> Result<bool, HotError> {
        let rows = self.store.attempts(id).await?;
        let locked = self.lock().await?;
        let (_, attempts) = self.resolve_attempts(&locked.state.wallet, &rows).await?;
        drop(locked);
        for attempt in attempts {
            if explorer.status(attempt.compute_txid()).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Restores the request ids of the undone payments that the network has again.
    async fn restore_request_ids(&self) -> Result<(), HotError> {
        let locked = self.lock().await?;
        for payment in self.store.undone_requests().await? {
            let rows = Vec::from_iter(self.store.find_payment(payment).await?);
            let (current, _) = self.resolve_attempts(&locked.state.wallet, &rows).await?;
            if current.is_some() {
                self.store.redo(payment).await?;
            }
        }
        Ok(())
    }
}
