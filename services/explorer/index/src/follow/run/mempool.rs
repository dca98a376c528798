//! The follower's work on the mempool.

use std::collections::{HashMap, HashSet};

use synod_primitives::{Transaction, Txid};

use super::Follower;
use crate::follow::bulk;
use crate::follow::handle::Submitted;
use crate::follow::identity::FollowError;
use crate::follow::live::LiveEvent;
use crate::follow::mempool_updates::PendingChanges;
use crate::index::PoolUpdate;

impl Follower {
    /// Shows broadcasts in one view, and releases their requests. Those whose parents the index lacks stay in
    /// `submitted`, for the rest of the pass to fetch.
    pub(super) async fn show(&mut self, submitted: &mut Vec<Submitted>) -> Result<(), FollowError> {
        let pool = self.indexer.pool();
        let added: Vec<Transaction> = submitted
            .iter()
            .flat_map(|broadcast| &broadcast.transactions)
            // Speed: the node's event often arrives before its response.
            .filter(|transaction| pool.get(&transaction.txid()).is_none())
            .cloned()
            .collect();
        if added.is_empty() {
            submitted.clear();
            return Ok(());
        }
        let update = PoolUpdate {
            added,
            ..PoolUpdate::default()
        };
        let unknown = self.apply(update).await?;
        let is_unknown = |transaction: &Transaction| unknown.contains(&transaction.txid());
        submitted.retain(|broadcast| broadcast.transactions.iter().any(is_unknown));
        Ok(())
    }

    /// Brings the view of the mempool up to the events taken so far.
    pub(super) async fn sync_pool(&mut self) -> Result<(), FollowError> {
        if !self.is_pool_stale && !self.awaits_replacement {
            let changes = self.mempool_updates.take();
            self.update_pool(changes).await?;
        }
        if self.is_pool_unchecked {
            self.check_pool().await?;
        }
        if self.is_pool_stale {
            self.reconcile().await?;
        }
        Ok(())
    }

    /// Compares the mempool's sums with the node's, in case an event was lost.
    async fn check_pool(&mut self) -> Result<(), FollowError> {
        let pool = self.indexer.pool();
        let fees = u64::try_from(pool.fees_sat()).unwrap_or(0);
        let ours = (pool.len() as u64, pool.vsize(), fees);
        self.is_pool_stale |= self.node.mempool_size().await? != ours;
        self.is_pool_unchecked = false;
        Ok(())
    }

    /// Makes the view of the mempool equal to the node's.
    async fn reconcile(&mut self) -> Result<(), FollowError> {
        let theirs = self.node.mempool().await?;
        self.is_pool_stale = false;
        // Correctness: the index must be at least as new as the list. Otherwise mined transactions would count as
        // dropped, and their children would lack inputs.
        if !theirs.is_empty() || !self.indexer.pool().is_empty() {
            self.is_behind = true;
            let advanced = self.advance().await;
            self.is_pool_stale |= self.is_behind;
            if self.is_pool_stale {
                return advanced;
            }
        }
        let pool = self.indexer.pool();
        let wanted: HashSet<Txid> = theirs.iter().copied().collect();
        let gone: Vec<Txid> = pool
            .entries()
            .map(|entry| entry.transaction.txid())
            .filter(|txid| !wanted.contains(txid))
            .collect();
        // The list has the result of all events so far, but not the transactions that came and went. The event of such a
        // removal may still be on its way.
        let PendingChanges {
            mut added,
            mut short_lived,
            ..
        } = self.mempool_updates.take();
        added.retain(|txid| !wanted.contains(txid));
        short_lived.retain(|txid| !wanted.contains(txid));
        self.update_pool(PendingChanges {
            added: [theirs, added].concat(),
            removed: gone,
            short_lived,
        })
        .await
    }

    /// Fetches the transactions that the view lacks, and applies all changes at once.
    async fn update_pool(&mut self, mut changes: PendingChanges) -> Result<(), FollowError> {
        changes.skip_applied(&self.indexer.pool());
        let mut known = HashMap::new();
        if changes.added.len() > 1
            && let Some(found) = bulk::read_mempool(&self.node, &changes.added).await?
        {
            if found.len() < changes.added.len() {
                self.skip_mined(&mut changes).await?;
            }
            known = found;
        } else if !changes.added.is_empty() {
            // Speed: the view knows only the blocks that led to it, and events can lag by several views.
            changes.added = self.indexer.unconfirmed(changes.added).await?;
        }
        if let Some(update) = changes.fetch(&self.node, known).await? {
            self.apply(update).await?;
        }
        Ok(())
    }

    /// Indexes the node's newest blocks, and leaves their transactions out of the changes.
    ///
    /// Speed: on a busy chain, most transactions are mined between their event and the request for them.
    async fn skip_mined(&mut self, changes: &mut PendingChanges) -> Result<(), FollowError> {
        self.is_behind = true;
        let advanced = self.advance().await;
        // The caller drops the changes after an error.
        self.is_pool_stale |= advanced.is_err();
        advanced?;
        changes.skip_applied(&self.indexer.pool());
        changes.added = self
            .indexer
            .unconfirmed(std::mem::take(&mut changes.added))
            .await?;
        Ok(())
    }

    /// Publishes the next view; returns the transactions whose inputs are unknown.
    async fn apply(&mut self, update: PoolUpdate) -> Result<Vec<Txid>, FollowError> {
        self.clock.sync_unless_recent(&self.node).await;
        let unknown = self.indexer.update_pool(update, self.clock.now()).await?;
        if !unknown.is_empty() && self.shared.progress.borrow().held_at.is_none() {
            // Their parents are in a block or in the node's mempool, and not indexed yet.
            self.is_behind = true;
            self.is_pool_stale = true;
        }
        let pool = self.indexer.pool();
        let (count, vsize) = (pool.len(), pool.vsize());
        self.live.announce(LiveEvent::Mempool { count, vsize });
        Ok(unknown)
    }
}
