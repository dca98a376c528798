//! Storing what the explorer's change feed reports.

use std::{collections::BTreeSet, sync::Arc};

use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{ChainChange, NewScripts, ScriptUpdate, Wallet},
};

use super::Syncer;
use crate::{
    explorer::Explorer,
    hot::{Extent, HotError, LockedWallet},
};

/// What a follower of the feed has left to do for a wallet, as read under one lock.
#[derive(Debug)]
pub struct FeedStatus {
    /// The query for the scripts that were derived since the last sync.
    new_scripts: Option<NewScripts>,
    /// See [`Wallet::unverified`](synod_wallet_core::wallet::Wallet::unverified).
    pub unverified: BTreeSet<Txid>,
    /// Whether [`Syncer::finish`] has nothing to do.
    pub is_finished: bool,
    /// Whether a payment may have to be released, looked up or delivered.
    pub has_payment_work: bool,
    /// Whether [`Syncer::finish`] has a draft to release, even if nothing has changed.
    pub has_expired_draft: bool,
    /// See [`HotWallet::revision`](crate::hot::HotWallet::revision).
    pub revision: i64,
}

impl FeedStatus {
    /// Requests the history of the new scripts, if there are any.
    ///
    /// # Errors
    /// When the request fails.
    pub async fn query_new_scripts(
        &mut self,
        explorer: &Explorer,
    ) -> Result<Option<(NewScripts, ScriptUpdate)>, HotError> {
        let Some(asked) = self.new_scripts.take() else {
            return Ok(None);
        };
        let response = explorer.script_update(&asked.query).await?;
        Ok(response.map(|(update, _)| (asked, update)))
    }
}

/// # Errors
/// When the database or a request to the explorer fails.
impl<'w> Syncer<'w> {
    /// Applies as many consecutive changes as possible in one commit, and returns their number; 0 if the wallet needs a sync.
    /// With `is_observed` it stops after the first change that concerns the wallet.
    pub async fn apply_changes(
        self,
        changes: &[Arc<ChainChange>],
        is_observed: bool,
    ) -> Result<usize, HotError> {
        let mut locked = self.lock_for_changes(changes).await?;
        let (mut count, mut new, mut is_relevant) = (0, Vec::new(), false);
        for change in changes {
            // Correctness: a change that adds an abandoned payment may be older than the abandonment, and applying it would send
            // the payment again. Only a sync shows whether the network has it now.
            if change
                .added
                .iter()
                .any(|it| is_abandoned(locked.wallet(), it.0))
                || self.drops_final_block(change).await?
                || self.unsettles(change).await?
            {
                break;
            }
            let Some(applied) = locked.edit().apply_change(change, self.hot.now().machine) else {
                break;
            };
            count += 1;
            new.extend(applied.new);
            is_relevant |= applied.is_relevant;
            if applied.has_conflicts || (is_observed && is_relevant) {
                break;
            }
        }
        if is_relevant {
            self.save_sync_in_order(&mut locked, &new).await?;
        } else {
            locked.committed(None);
        }
        Ok(count)
    }

    /// Adds the transactions that came and went in changes that a sync has skipped.
    pub async fn record_skipped(self, changes: &[Arc<ChainChange>]) -> Result<(), HotError> {
        let mut locked = self.lock_for_changes(changes).await?;
        let mut new = Vec::new();
        for change in changes {
            new.extend(
                locked
                    .edit()
                    .record_past(change.transactions(), self.hot.now().machine),
            );
        }
        self.save_sync_in_order(&mut locked, &new).await
    }

    /// Locks the wallet with its history from where the changes begin.
    async fn lock_for_changes(
        self,
        changes: &[Arc<ChainChange>],
    ) -> Result<LockedWallet<'w>, HotError> {
        let starts = changes.iter();
        let start = starts
            .map(|change| change.fork_height.unwrap_or(change.previous_tip.height))
            .min()
            .unwrap_or(u32::MAX);
        let mut locked = self.hot.lock_with(Extent::Recent).await?;
        if locked.wallet().checkpoint_height() > Some(start) {
            drop(locked);
            Box::pin(self.rewind(start)).await?;
            locked = self.hot.lock_with(Extent::Recent).await?;
        }
        if locked.wallet().checkpoint_height() <= Some(start) {
            return Ok(locked);
        }
        drop(locked);
        self.hot.lock().await
    }

    /// Returns what is left to do.
    pub async fn feed_status(self) -> Result<FeedStatus, HotError> {
        let mut locked = self.hot.lock_recent().await?;
        let new_scripts = locked.in_memory().new_scripts(self.hot.gap_limit());
        let (wallet, has_payment_work) = (locked.wallet(), locked.has_payment_work());
        Ok(FeedStatus {
            new_scripts,
            unverified: wallet.unverified(),
            is_finished: locked.state.examined_height == Some(wallet.height()) && !has_payment_work,
            has_payment_work,
            has_expired_draft: locked.has_expired_draft,
            revision: locked.state.revision,
        })
    }

    /// Marks new scripts as synced, after the changes up to the response were applied; `false` if the wallet needs a sync.
    pub async fn accept_new_scripts(
        self,
        asked: &NewScripts,
        response: ScriptUpdate,
    ) -> Result<bool, HotError> {
        let mut locked = self.hot.lock_with(Extent::Recent).await?;
        let mut heights = response
            .confirmed
            .iter()
            .map(|(_, anchor)| anchor.block_id.height);
        if heights.any(|height| Some(height) <= locked.checkpoint_height) {
            return Ok(false);
        }
        let is_accepted = locked.edit().accept_new_scripts(asked, response);
        self.save_sync(&mut locked).await?;
        Ok(is_accepted)
    }
}

/// Returns whether the wallet has stopped sending a payment that has no conflict.
fn is_abandoned(wallet: &Wallet, txid: Txid) -> bool {
    wallet.transaction(txid).is_some_and(|it| {
        wallet.spends_own_coins(&it)
            && !wallet.is_canonical(txid)
            && !wallet.is_unsent(txid)
            && !wallet.is_displaced(&it)
    })
}
