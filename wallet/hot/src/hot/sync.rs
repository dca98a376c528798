//! Syncing with the explorer.
//!
//! A sync first reads the chain: by querying the wallet's scripts ([`Syncer::sync_scripts`]), or from the change feed (`feed`).
//! It then acts on the result ([`Syncer::finish`]): it releases expired drafts, and sends the payments that the network lacks.

mod arrivals;
mod feed;
mod finality;
mod rescan;
mod revert;
mod rewind;
mod settled;

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{OutPoint, Txid},
    wallet::{LOOKAHEAD, SyncPosition, SyncRun, Wallet},
};

pub use self::{arrivals::SyncStart, feed::FeedStatus};
use super::{Extent, HotError, HotWallet, LockedWallet, RecentWallet};
use crate::{
    explorer::Explorer,
    progress,
    store::{Findings, PaymentState},
};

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

/// The steps of a wallet's sync, for callers that follow the change feed or must not send payments.
///
/// The position in the chain is kept in the locked wallet and not here, because it is committed and reloaded together with the
/// coins.
#[derive(Debug, Clone, Copy)]
pub struct Syncer<'w> {
    hot: &'w HotWallet,
}

impl HotWallet {
    /// Returns the single steps of [`Self::sync`].
    pub fn syncer(&self) -> Syncer<'_> {
        Syncer { hot: self }
    }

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
            let start = self.syncer().start().await?;
            let shown = self.syncer().sync_scripts(explorer, scope).await?;
            self.syncer().date_arrivals(explorer, &start).await?;
            if matches!(scope, SyncScope::NewNetwork(_)) {
                self.deliveries().check_tracked(explorer).await?;
                self.deliveries().fail_without_coins().await?;
            }
            let is_done = self.syncer().finish(explorer).await?;
            Ok(shown.filter(|_| is_done))
        })
    }

    /// Syncs the changes since the last sync.
    ///
    /// # Errors
    /// As [`HotWallet::sync`].
    pub async fn refresh(&self, explorer: &Explorer) -> Result<Option<String>, HotError> {
        self.sync(explorer, SyncScope::Incremental).await
    }
}

impl<'w> Syncer<'w> {
    /// As [`HotWallet::sync`] without [`Self::finish`]. Returns the state after which the change feed continues.
    ///
    /// # Errors
    /// When a request to the explorer fails, it lacks an irreversible block, or it serves another network than the one that the wallet
    /// was opened on.
    pub fn sync_scripts(
        self,
        explorer: &'w Explorer,
        scope: SyncScope,
    ) -> BoxFuture<'w, Result<Option<String>, HotError>> {
        Box::pin(async move {
            self.follow_revert(explorer).await?;
            let shown = match self.query_scripts(explorer, scope).await {
                Err(HotError::ExplorerBehind(_)) if self.find_revert(explorer).await?.is_some() => {
                    None
                }
                shown => shown?,
            };
            // Correctness: a query that waits while the network restarts gets its response from the reverted chain.
            self.follow_revert(explorer).await?;
            self.inherit_records(explorer).await?;
            self.hot.allocation(Some(explorer)).await?;
            let is_rescan = scope != SyncScope::Incremental;
            Box::pin(self.hot.update_finality(explorer, is_rescan)).await?;
            self.hot.store.watch_spends().await?;
            Ok(shown)
        })
    }

    /// The queries of [`Self::sync_scripts`].
    fn query_scripts(
        self,
        explorer: &'w Explorer,
        scope: SyncScope,
    ) -> BoxFuture<'w, Result<Option<String>, HotError>> {
        Box::pin(async move {
            let gap = match scope {
                SyncScope::Incremental => self.hot.gap_limit_with(explorer).await?,
                SyncScope::Everything(gap) | SyncScope::NewNetwork(gap) => gap,
            };
            let run = SyncRun::new();
            let (mut run, mut extent) = match scope {
                SyncScope::Everything(_) if !Box::pin(self.knows_past(explorer)).await? => {
                    (run.from_the_first(gap), Extent::Complete)
                }
                SyncScope::Incremental | SyncScope::Everything(_) => {
                    (run.with_gap(gap), Extent::Recent)
                }
                SyncScope::NewNetwork(_) => {
                    (run.from_the_first(gap).on_a_new_network(), Extent::Complete)
                }
            };
            let (mut shown, mut final_block) = (None, self.hot.store.final_block().await?);
            let mut fork = None;
            loop {
                let query = self
                    .hot
                    .lock_with(extent)
                    .await?
                    .in_memory()
                    .next_query(&mut run);
                let Some(mut query) = query else { break };
                // A query that names one block continues a page.
                let fork_block = fork.filter(|_| query.known_blocks.len() > 1);
                for block in final_block.into_iter().chain(fork_block) {
                    finality::name_block(&mut query, block);
                }
                let Some((news, state)) = explorer.script_update(&query).await? else {
                    self.sync_plain(explorer, scope, gap).await?;
                    break;
                };
                if let Some(block) =
                    final_block.take_if(|it| finality::lacks_block(&query, &news, *it))
                {
                    self.give_up_final_block(explorer, scope, block).await?;
                }
                if scope == SyncScope::Incremental {
                    self.check_settled_response(explorer, &query, &news).await?;
                }
                if run.is_at_first_scripts() {
                    shown = Some(state);
                }
                let mut locked = self.hot.lock_with(extent).await?;
                if locked.wallet().needs_history(&run, &news) {
                    let checkpoint = locked.checkpoint_height.filter(|_| fork.is_none());
                    drop(locked);
                    fork = match checkpoint {
                        Some(height) => Box::pin(self.rewind_to_fork(explorer, height)).await?,
                        None => None,
                    };
                    if fork.is_none() {
                        extent = Extent::Complete;
                    }
                    continue;
                }
                let before = locked.wallet().position();
                locked
                    .edit()
                    .apply_script_update(&mut run, news, self.hot.now().machine)?;
                report_scan(before, locked.wallet());
                self.save_sync(&mut locked).await?;
            }
            self.fetch_first_block(explorer).await?;
            Ok(shown)
        })
    }

    /// Stores block 1 once the wallet needs it. After a failed request, the next sync tries again.
    async fn fetch_first_block(self, explorer: &Explorer) -> Result<(), HotError> {
        let is_lacking = self.hot.read_recent(RecentWallet::lacks_first_block);
        if is_lacking.await?
            && let Some(hash) = explorer.first_block().await
        {
            let mut locked = self.hot.lock_recent().await?;
            locked.edit().set_first_block(hash);
            self.hot.save(&mut locked).await?;
        }
        Ok(())
    }

    /// Releases drafts and delivers payments, as the state after a sync requires; returns whether nothing is left to do.
    ///
    /// # Errors
    /// When the database fails.
    pub fn finish(self, explorer: &'w Explorer) -> BoxFuture<'w, Result<bool, HotError>> {
        Box::pin(async move {
            let mut locked = self.hot.lock_with(Extent::Recent).await?;
            self.settle_history(&mut locked).await?;
            if !locked.has_payment_work() {
                return Ok(true);
            }
            drop(locked);
            self.release_drafts().await?;
            match self.redeliver(explorer).await {
                // The explorer serves queries from its index, but needs its node to accept a transaction.
                Err(HotError::Explorer(error)) => {
                    tracing::debug!(wallet = self.hot.name, %error, "a payment could not be sent");
                    let notice = format!(
                        "a stored payment is not sent yet, the next sync tries again: {error}"
                    );
                    self.hot.add_notice(notice).await;
                    Ok(false)
                }
                result => result,
            }
        })
    }

    /// Syncs with an explorer that has only the Esplora API.
    async fn sync_plain(
        self,
        explorer: &Explorer,
        scope: SyncScope,
        gap: u32,
    ) -> Result<(), HotError> {
        self.check_final_block(explorer, scope).await?;
        if scope == SyncScope::Incremental {
            self.check_settled_block(explorer).await?;
        }
        let is_scan =
            scope != SyncScope::Incremental || self.hot.store.synced_at().await?.is_none();
        let mut is_done = self.sync_by_address(explorer, gap, is_scan).await?;
        while !is_done {
            is_done = self
                .sync_by_address(explorer, gap.max(LOOKAHEAD), true)
                .await?;
        }
        Ok(())
    }

    /// Syncs address by address. Returns `false` if a scan must follow.
    async fn sync_by_address(
        self,
        explorer: &Explorer,
        gap: u32,
        is_scan: bool,
    ) -> Result<bool, HotError> {
        let now = self.hot.now().machine;
        let update = if is_scan {
            let request = self.hot.lock().await?.wallet().full_scan_request(now);
            explorer.full_scan(request, gap.max(1) as usize).await?
        } else {
            let request = self.hot.lock().await?.in_memory().sync_request(gap, now);
            explorer.sync(request).await?
        };
        let mut locked = self.hot.lock().await?;
        // The wallet may have been loaded again meanwhile, with fewer scripts than were queried.
        locked.edit().look_ahead(gap);
        let known_receiving = locked.wallet().revealed().external;
        let last_active = update.last_active_indices.get(&KeychainKind::Internal);
        let known_change = last_active
            .map_or(0, |it| it + 1)
            .max(locked.wallet().revealed().internal);
        locked.edit().apply(update, now)?;
        self.save_sync(&mut locked).await?;
        let revealed = locked.wallet().revealed();
        // A payment to an address that another copy has issued moves the gap, so later ones may be paid too.
        let has_gap_moved = !is_scan && revealed.external > known_receiving;
        // Change that was found beyond the queried addresses may be spent already.
        Ok(!has_gap_moved && revealed.internal <= known_change + LOOKAHEAD)
    }

    async fn save_sync(self, locked: &mut LockedWallet<'_>) -> Result<(), HotError> {
        self.save_sync_in_order(locked, &[]).await
    }

    /// As [`Self::save_sync`], and lists new transactions in the given order.
    async fn save_sync_in_order(
        self,
        locked: &mut LockedWallet<'_>,
        new: &[Txid],
    ) -> Result<(), HotError> {
        let changes = self.hot.take_changes(locked).await?;
        let position = locked.wallet().position();
        // The network has these, although no response to their broadcast said so.
        let mut arrived = if locked.has_open_payments {
            self.hot.unsent().await?
        } else {
            Vec::new()
        };
        arrived.retain(|txid| !locked.wallet().is_unsent(*txid));
        let spends = self
            .hot
            .new_spends(locked.wallet(), changes.as_ref())
            .await?;
        let findings = Findings { arrived, spends };
        let revision = self
            .hot
            .store
            .save_sync(
                changes.as_ref(),
                new,
                position,
                &findings,
                self.hot.now().network,
            )
            .await?;
        locked.committed(revision);
        Ok(())
    }

    /// Copies this network's records from the main database, in which earlier versions kept those of all networks.
    async fn inherit_records(self, explorer: &Explorer) -> Result<(), HotError> {
        let Some(mut records) = self.hot.store.records_to_inherit().await? else {
            return Ok(());
        };
        for (request, parent) in std::mem::take(&mut records.spends) {
            if explorer.status(parent).await?.is_some() {
                records.spends.push((request, parent));
            }
        }
        let locked = self.hot.lock().await?;
        records.retain_known(locked.wallet());
        // The new revision makes the next operation reload the wallet.
        Ok(self.hot.store.inherit(&records).await?)
    }

    /// Advances the checkpoint if that is due.
    async fn settle_history(self, locked: &mut LockedWallet<'_>) -> Result<(), HotError> {
        let wallet = locked.wallet();
        let height = Some(wallet.height());
        if locked.state.examined_height == height {
            return Ok(());
        }
        if let Some(next) = wallet.next_checkpoint(locked.checkpoint_height)
            && let Some(step) = wallet.checkpoint_step(next, &self.hot.store.unsettled().await?)
        {
            let revision = self
                .hot
                .store
                .advance_checkpoint(&step, locked.state.revision)
                .await?;
            locked.committed(Some(revision));
        }
        locked.state.examined_height = height;
        Ok(())
    }

    /// Delivers what the network lacks. If a spend has the turn, this returns `false` at once: a read must not wait for a spend,
    /// and each spend begins with the same delivery.
    async fn redeliver(self, explorer: &Explorer) -> Result<bool, HotError> {
        self.hot.deliveries().check_tracked(explorer).await?;
        if self
            .hot
            .read_recent(|wallet| wallet.undelivered().is_empty())
            .await?
            && self.hot.store.conflicted_payments().await?.is_empty()
        {
            return Ok(true);
        }
        let Some(turn) = self.hot.try_turn()? else {
            return Ok(false);
        };
        self.hot.deliveries().revive(&turn, explorer).await?;
        self.hot
            .deliveries()
            .deliver_backlog(&turn, explorer)
            .await?;
        // A conflict that the delivery has just found may have settled already.
        self.hot.deliveries().revive(&turn, explorer).await?;
        Ok(true)
    }

    /// Releases the drafts that have expired, whose coins are spent, or that would replace a payment which is no longer
    /// unconfirmed.
    async fn release_drafts(self) -> Result<(), HotError> {
        let drafts = self.hot.store.payments_in(PaymentState::Draft).await?;
        if drafts.is_empty() {
            return Ok(());
        }
        let mut locked = self.hot.lock_recent().await?;
        let now = self.hot.now().business;
        let reserved = self.hot.store.reserved().await?;
        for draft in drafts {
            let wallet = locked.wallet();
            let is_expired = draft.expires_at.is_some_and(|end| end <= now);
            let mut held = reserved.iter().filter(|(_, payment)| *payment == draft.id);
            let is_used = held.any(|(coin, _): &(OutPoint, i64)| !wallet.has_coin(*coin));
            let replaced = draft.request.purpose.replaced();
            let is_void = replaced.is_some_and(|txid| !wallet.is_unconfirmed(txid));
            if is_expired || is_used || is_void {
                let revision = self
                    .hot
                    .store
                    .end_payment(draft.id, PaymentState::Released, None, None)
                    .await?;
                locked.committed(Some(revision));
            }
        }
        Ok(())
    }
}

/// Reports the issued addresses that a scan has covered since a position. Other syncs report nothing.
fn report_scan(before: SyncPosition, wallet: &Wallet) {
    let revealed = wallet.revealed();
    let covered =
        |it: SyncPosition| it.external.min(revealed.external) + it.internal.min(revealed.internal);
    if before.height.is_none() {
        let total = revealed.external + revealed.internal;
        progress::report(
            "scanning addresses",
            covered(before)..covered(wallet.position()),
            total,
        );
    }
}
