//! Checks that a sync is on the database's network, and prevents payments that a snapshot revert has undone from being sent again
//! (ADR 29).

use std::collections::BTreeSet;

use synod_wallet_core::{bitcoin::Txid, text::counted, wallet::WalletError};

use super::{SyncScope, Syncer};
use crate::{
    explorer::Explorer,
    hot::{HotError, sending::attempts::current},
    request::Request,
    store::networks::NetworkRow,
};

impl Syncer<'_> {
    pub(super) async fn follow_revert(self, explorer: &Explorer) -> Result<(), HotError> {
        if self.find_revert(explorer).await?.is_none() {
            return Ok(());
        }
        let _turn = self.hot.turn().await?;
        // Another process may have applied the revert while this one waited for the turn.
        let Some(network) = self.find_revert(explorer).await? else {
            return Ok(());
        };
        let mut earlier = BTreeSet::from_iter(self.hot.store.live_payments().await?);
        let gap = self.hot.gap_limit_with(explorer).await?;
        self.query_scripts(explorer, SyncScope::NewNetwork(gap))
            .await?;
        self.hot
            .read(|wallet| {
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
        self.hot.store.forget_chain().await?;
        self.undo(explorer, &undone).await?;
        self.restore_request_ids().await?;
        Ok(self.hot.store.put_network(&network).await?)
    }

    /// Returns the network with its new number of reverts, if that has changed.
    pub(super) async fn find_revert(
        self,
        explorer: &Explorer,
    ) -> Result<Option<NetworkRow>, HotError> {
        let Some(mut network) = self.hot.store.network().await? else {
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

    async fn undo(self, explorer: &Explorer, undone: &BTreeSet<Txid>) -> Result<(), HotError> {
        if undone.is_empty() {
            return Ok(());
        }
        let mut freed = Vec::new();
        for request in self.keyed_requests(undone).await? {
            if !self.is_request_paid(explorer, &request).await? {
                freed.push(request);
            }
        }
        let mut locked = self.hot.lock().await?;
        for txid in undone {
            locked.edit().mark_evicted(*txid, self.hot.now().machine);
        }
        let changes = self.hot.take_changes(&mut locked).await?;
        let revision = self
            .hot
            .store
            .undo(undone, &freed, changes.as_ref())
            .await?;
        locked.committed(Some(revision));
        let count = counted(undone.len(), "payment");
        let notice = format!(
            "a snapshot revert undid {count}, which will not be sent again; see `synod-wallet tx list`"
        );
        self.hot.add_notice(notice).await;
        Ok(())
    }

    /// Returns the requests with keys of some transactions, and of the payments that they bumped or cancelled.
    async fn keyed_requests(self, txids: &BTreeSet<Txid>) -> Result<Vec<Request>, HotError> {
        let mut related = txids.clone();
        self.hot
            .read(|wallet| {
                let transactions = txids.iter().filter_map(|txid| wallet.transaction(*txid));
                related.extend(transactions.flat_map(|it| wallet.conflicts(&it)));
            })
            .await?;
        let mut requests = Vec::new();
        for txid in related {
            requests.extend(self.hot.newest_row(txid).await?.map(|row| row.request));
        }
        requests.retain(|it| it.key.is_some());
        Ok(requests)
    }

    async fn is_request_paid(
        self,
        explorer: &Explorer,
        request: &Request,
    ) -> Result<bool, HotError> {
        let locked = self.hot.lock().await?;
        let attempts = self.hot.attempts_of(locked.wallet(), request).await?;
        drop(locked);
        for attempt in attempts {
            if explorer.status(attempt.txid).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Restores the request ids of the undone payments that the network has again.
    async fn restore_request_ids(self) -> Result<(), HotError> {
        let locked = self.hot.lock().await?;
        for request in self.hot.store.undone_requests().await? {
            let attempts = self.hot.attempts_of(locked.wallet(), &request).await?;
            if current(&attempts).is_some() {
                self.hot.store.redo(&request).await?;
            }
        }
        Ok(())
    }
}
