//! Syncing with the explorer.

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::{OutPoint, Txid},
    wallet::{SyncRun, Wallet},
};

use super::{Extent, HotError, HotWallet, LockedWallet, amend::replaced_by, now_unix};
use crate::{explorer::Explorer, store::PaymentState};

/// The most notices that wait to be shown; later ones are only logged.
const MAX_NOTICES: usize = 100;

/// What a sync is to look at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncScope {
    /// What is new.
    Incremental,
    /// Every address from the first on, until so many in a row were never used.
    Everything(u32),
    /// As `Everything`, on a recreated network: the old chain data is discarded.
    NewNetwork(u32),
}

impl HotWallet {
    /// Syncs the wallet; the first time, or with another scope, it scans from the first address. Returns the
    /// [`Explorer::state`] that it is synced to; `None` also while a payment could not be sent, so that callers sync again.
    ///
    /// # Errors
    /// When a request to the explorer fails.
    pub fn sync<'a>(
        &'a self,
        explorer: &'a Explorer,
        scope: SyncScope,
    ) -> BoxFuture<'a, Result<Option<String>, HotError>> {
        Box::pin(async move {
            let shown = self.sync_scripts(explorer, scope).await?;
            if matches!(scope, SyncScope::NewNetwork(_)) {
                self.deliveries().check_tracked(explorer).await?;
                self.deliveries().fail_stranded().await?;
            }
            let is_done = self.finish_sync(explorer).await?;
            Ok(shown.filter(|_| is_done))
        })
    }

    /// The queries of [`Self::sync_scripts`].
    pub(super) fn query_scripts<'a>(
        &'a self,
        explorer: &'a Explorer,
        scope: SyncScope,
    ) -> BoxFuture<'a, Result<Option<String>, HotError>> {
        Box::pin(async move {
            let run = SyncRun::new();
            let mut run = match scope {
                SyncScope::Incremental => run,
                SyncScope::Everything(gap) => run.from_the_first(gap),
                SyncScope::NewNetwork(gap) => run.from_the_first(gap).on_a_new_network(),
            };
            let mut extent = match scope {
                SyncScope::Incremental => Extent::Recent,
                _ => Extent::Complete,
            };
            let mut shown = None;
            loop {
                let query = self
                    .lock_with(extent)
                    .await?
                    .state
                    .wallet
                    .next_query(&mut run);
                let Some(query) = query else { break };
                let Some((news, state)) = explorer.script_update(&query).await? else {
                    self.sync_by_address(explorer, scope).await?;
                    break;
                };
                if run.is_at_first_scripts() {
                    shown = Some(state);
                }
                let mut locked = self.lock_with(extent).await?;
                if locked.state.wallet.needs_history(&run, &news) {
                    extent = Extent::Complete;
                    continue;
                }
                locked
                    .edit()
                    .apply_script_update(&mut run, news, now_unix())?;
                self.save_sync(&mut locked).await?;
            }
            // After a failed request, the next sync tries again.
            if self.read_recent(Wallet::lacks_first_block).await?
                && let Some(hash) = explorer.first_block().await
            {
                let mut locked = self.lock_recent().await?;
                locked.edit().set_first_block(hash);
                self.save(&mut locked).await?;
            }
            Ok(shown)
        })
    }

    /// Releases drafts and delivers payments, as the state after a sync requires; returns whether nothing is left to do.
    ///
    /// # Errors
    /// When the database fails.
    pub fn finish_sync<'a>(
        &'a self,
        explorer: &'a Explorer,
    ) -> BoxFuture<'a, Result<bool, HotError>> {
        Box::pin(async move {
            let mut locked = self.lock_recent().await?;
            self.settle_history(&mut locked).await?;
            if !locked.has_payment_work() {
                return Ok(true);
            }
            drop(locked);
            self.release_drafts().await?;
            match self.redeliver(explorer).await {
                // The explorer serves queries from its index, but needs its node to accept a transaction.
                Err(HotError::Explorer(error)) => {
                    tracing::debug!(wallet = self.name, %error, "a payment could not be sent");
                    let notice = format!(
                        "a stored payment is not sent yet, the next sync tries again: {error}"
                    );
                    self.add_notice(notice).await;
                    Ok(false)
                }
                result => result,
            }
        })
    }

    /// Syncs the changes since the last sync.
    ///
    /// # Errors
    /// As [`HotWallet::sync`].
    pub async fn refresh(&self, explorer: &Explorer) -> Result<Option<String>, HotError> {
        self.sync(explorer, SyncScope::Incremental).await
    }

    /// Syncs with an explorer that has only the Esplora API, address by address.
    async fn sync_by_address(&self, explorer: &Explorer, scope: SyncScope) -> Result<(), HotError> {
        let now = now_unix();
        let gap = match scope {
            SyncScope::Everything(gap) | SyncScope::NewNetwork(gap) => Some(gap),
            SyncScope::Incremental if self.store.synced_at().await?.is_none() => {
                Some(super::STOP_GAP)
            }
            SyncScope::Incremental => None,
        };
        let update = match gap {
            Some(gap) => {
                let request = self.lock().await?.state.wallet.full_scan_request(now);
                explorer.full_scan(request, gap.max(1) as usize).await?
            }
            None => {
                let request = self.lock().await?.state.wallet.sync_request(now);
                explorer.sync(request).await?
            }
        };
        let mut locked = self.lock().await?;
        locked.edit().apply(update, now)?;
        self.save_sync(&mut locked).await
    }

    pub(super) async fn save_sync(&self, locked: &mut LockedWallet<'_>) -> Result<(), HotError> {
        self.save_sync_in_order(locked, &[]).await
    }

    /// As [`Self::save_sync`], and lists new transactions in the given order.
    pub(super) async fn save_sync_in_order(
        &self,
        locked: &mut LockedWallet<'_>,
        new: &[Txid],
    ) -> Result<(), HotError> {
        let changes = self.take_changes(locked).await?;
        let position = locked.state.wallet.position();
        // The network has these, although no response to their broadcast said so.
        let mut arrived = if locked.has_open_payments {
            self.unsent().await?
        } else {
            Vec::new()
        };
        arrived.retain(|txid| !locked.state.wallet.is_unsent(*txid));
        let revision = self
            .store
            .save_sync(changes.as_ref(), new, position, &arrived, now_unix())
            .await?;
        locked.committed(revision);
        Ok(())
    }

    /// Delivers what the network lacks. Returns `false` if a spend has the turn: reads do not wait for it, and each spend
    /// begins with the same delivery.
    async fn redeliver(&self, explorer: &Explorer) -> Result<bool, HotError> {
        self.deliveries().check_tracked(explorer).await?;
        if self
            .read_recent(|wallet| wallet.undelivered().is_empty())
            .await?
        {
            return Ok(true);
        }
        let Some(turn) = self.try_turn()? else {
            return Ok(false);
        };
        self.deliveries().deliver_backlog(&turn, explorer).await?;
        Ok(true)
    }

    /// Frees the coins of drafts that expired, or that were used or made void by what is spent since.
    async fn release_drafts(&self) -> Result<(), HotError> {
        let drafts = self.store.payments_in(PaymentState::Draft).await?;
        if drafts.is_empty() {
            return Ok(());
        }
        let mut locked = self.lock_recent().await?;
        let now = now_unix();
        let reserved = self.store.reserved().await?;
        for draft in drafts {
            let wallet = &locked.state.wallet;
            let is_expired = draft.expires_at.is_some_and(|end| end <= now);
            let mut held = reserved.iter().filter(|(_, payment)| *payment == draft.id);
            let is_used = held.any(|(coin, _): &(OutPoint, i64)| !wallet.has_coin(*coin));
            let replaced = replaced_by(&draft.request);
            let is_void = replaced.is_some_and(|txid| !wallet.is_unconfirmed(txid));
            if is_expired || is_used || is_void {
                let revision = self
                    .store
                    .end_payment(draft.id, PaymentState::Released, None, None)
                    .await?;
                locked.committed(Some(revision));
            }
        }
        Ok(())
    }

    pub(super) async fn add_notice(&self, notice: String) {
        let mut notices = self.notices.lock().await;
        if notices.len() < MAX_NOTICES && !notices.contains(&notice) {
            notices.push(notice);
        }
    }

    /// Takes what the last syncs found that the owner must know, as sentences.
    pub async fn take_notices(&self) -> Vec<String> {
        let mut notices = std::mem::take(&mut *self.notices.lock().await);
        notices.extend(self.take_lost().await);
        notices
    }
}
