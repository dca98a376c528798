//! The task that owns the writer.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use synod_primitives::Txid;
use synod_service::Shutdown;
use tokio::sync::mpsc;

use super::catch_up::{self, PrefetchedBatch, Step};
use super::events::{self, Change, NodeUpdate};
use super::handle::{FollowerHandle, Progress, Shared, Submitted};
use super::identity::{self, FollowError, Network};
use super::live::{Live, LiveEvent};
use super::mempool_updates::{MempoolChange, MempoolUpdates, PendingChanges};
use super::monitor;
use crate::clock::{Clock, system_time};
use crate::index::{Adoption, IndexError, Indexer, PoolUpdate};
use crate::node::{Node, NodeChain};

/// How often the node is asked although its events say nothing.
const POLL: Duration = Duration::from_secs(30);
/// How often the state of the mempool is sampled.
const SAMPLE: Duration = Duration::from_secs(60);
/// The wait after the node or the database failed.
const RETRY: Duration = Duration::from_millis(500);
/// The wait before a node is asked again that has moved on meanwhile.
const MOVED_RETRY: Duration = Duration::from_millis(10);
/// Transactions that were accepted through this explorer and wait to be shown.
const SUBMITTED_QUEUE: usize = 1024;
/// Updates taken at once.
const UPDATE_BATCH: usize = 512;
/// Blocks between two lines of the log while an index is migrated.
const MIGRATION_LOG_INTERVAL: u32 = 10_000;
/// Blocks that reads do not wait for when more of them are missing.
const FAR_BEHIND: u32 = 1000;

/// The task.
pub struct Follower {
    indexer: Indexer,
    node: Node,
    live: Live,
    clock: Clock,
    shared: Arc<Shared>,
    submitted: mpsc::Receiver<Submitted>,
    prefetched: Option<PrefetchedBatch>,
    /// The index may be behind the node.
    is_behind: bool,
    /// The index has reached the node's tip since the start.
    is_at_tip: bool,
    /// The view of the mempool may differ from the node's in ways that no event reports.
    is_pool_stale: bool,
    /// The sums of the mempool are to be compared with the node's.
    is_pool_unchecked: bool,
    /// Whether the last comparison of the mempools was put off for a new block.
    was_reconcile_put_off: bool,
    /// Mempool changes that events reported and the view does not show yet.
    mempool_updates: MempoolUpdates,
    /// They wait for the event of a replacement, so that no view lacks both transactions.
    awaits_replacement: bool,
    /// The last event that was processed, and the node that sent it.
    event_id: u64,
    node_id: u64,
}

impl Follower {
    /// Makes the task and the handle to it; `catch_up_timeout` is how long a read waits for the index.
    pub fn new(
        indexer: Indexer,
        node: Node,
        live: Live,
        clock: Clock,
        catch_up_timeout: Duration,
    ) -> (Self, FollowerHandle) {
        let (sender, submitted) = mpsc::channel(SUBMITTED_QUEUE);
        let shared = Arc::new(Shared::new(node.clone()));
        let handle = FollowerHandle::new(sender, shared.clone(), catch_up_timeout);
        let follower = Self {
            indexer,
            node,
            live,
            clock,
            shared,
            submitted,
            prefetched: None,
            is_behind: true,
            is_at_tip: false,
            is_pool_stale: true,
            is_pool_unchecked: false,
            was_reconcile_put_off: false,
            mempool_updates: MempoolUpdates::default(),
            awaits_replacement: false,
            event_id: 0,
            node_id: 0,
        };
        (follower, handle)
    }

    /// Follows until shutdown.
    ///
    /// # Errors
    /// The node belongs to another network or was reset.
    pub async fn run(mut self, shutdown: Shutdown) -> Result<(), identity::IdentityError> {
        let (sender, mut updates) = mpsc::channel(events::QUEUE);
        let reader = events::read_events(self.node.clone(), sender, shutdown.clone());
        let reader = tokio::spawn(reader);
        let monitor = tokio::spawn(monitor::run(
            self.node.clone(),
            self.indexer.snapshots(),
            self.shared.clone(),
            self.clock.clone(),
            self.live.clone(),
        ));
        self.migrate(&shutdown).await;
        let result = self.follow(&mut updates, &shutdown).await;
        drop(updates);
        reader.abort();
        monitor.abort();
        self.indexer.close().await;
        result
    }

    /// Migrates an index of an earlier schema. It resumes where it was when the service
    /// was stopped meanwhile.
    async fn migrate(&mut self, shutdown: &Shutdown) {
        let mut last_logged = None;
        while !shutdown.is_stopping() {
            match self.indexer.migrate(self.clock.now()).await {
                Ok(false) => return self.rate_blocks(shutdown).await,
                Ok(true) => {
                    let height = self.indexer.tip().map_or(0, |tip| tip.height);
                    if last_logged.is_none_or(|last| height - last >= MIGRATION_LOG_INTERVAL) {
                        tracing::info!(height, "migrating the index to the current schema");
                        last_logged = Some(height);
                    }
                }
                Err(error) => self.pause(&error.into(), shutdown).await,
            }
        }
    }

    /// Looks up the fee rates of blocks that an earlier release indexed without them.
    async fn rate_blocks(&mut self, shutdown: &Shutdown) {
        let mut next = Some(0);
        while let Some(height) = next
            && !shutdown.is_stopping()
        {
            match self.indexer.rate_blocks(height).await {
                Ok(height) => next = height,
                Err(error) => self.pause(&error.into(), shutdown).await,
            }
        }
    }

    async fn follow(
        &mut self,
        updates: &mut mpsc::Receiver<NodeUpdate>,
        shutdown: &Shutdown,
    ) -> Result<(), identity::IdentityError> {
        // Speed: each new event stream causes a full read of chain and mempool. If one is open already, one read suffices.
        if let Ok(update) = updates.try_recv() {
            self.handle_update(update);
        }
        let mut poll = tokio::time::interval_at(tokio::time::Instant::now() + POLL, POLL);
        poll.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut sample = tokio::time::interval(SAMPLE);
        sample.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut batch = Vec::with_capacity(UPDATE_BATCH);
        loop {
            let has_caught_up = self.shared.progress.borrow().has_caught_up;
            let result = tokio::select! {
                biased;
                () = shutdown.stopping() => return Ok(()),
                // Before the work, which never runs out under load.
                _ = sample.tick(), if has_caught_up => {
                    let sampled = self.indexer.sample_mempool(system_time()).await;
                    sampled.map_err(FollowError::from)
                }
                Some(submitted) = self.submitted.recv() => self.show(submitted).await,
                () = std::future::ready(()), if self.has_work() => self.work().await,
                count = updates.recv_many(&mut batch, UPDATE_BATCH), if !updates.is_closed() => {
                    if count == 0 { self.is_behind = true; }
                    for item in batch.drain(..) { self.handle_update(item); }
                    Ok(())
                }
                () = self.shared.recheck.notified() => {
                    self.is_behind = true;
                    Ok(())
                }
                () = self.indexer.overtaken() => {
                    self.is_behind = true;
                    Ok(())
                }
                _ = poll.tick() => {
                    self.is_behind = true;
                    self.is_pool_unchecked = true;
                    Ok(())
                }
            };
            match result {
                Ok(()) => self.publish_progress(),
                Err(FollowError::Identity(error)) => return Err(error),
                // Another explorer was quicker: what it wrote is taken over with the next step.
                Err(FollowError::Index(IndexError::Overtaken)) => self.is_behind = true,
                Err(error) => self.pause(&error, shutdown).await,
            }
        }
    }

    /// Wakes the reads that wait for the events processed so far.
    fn publish_progress(&self) {
        if self.has_work() || !self.mempool_updates.is_empty() {
            return;
        }
        let Progress { has_caught_up, .. } = *self.shared.progress.borrow();
        let height = self.indexer.tip().map_or(0, |tip| tip.height);
        let (event_id, is_at_tip) = (self.event_id, self.is_at_tip);
        self.change_progress(|progress| {
            (progress.node_id, progress.event_id) = (self.node_id, event_id);
            progress.is_index_failing = false;
            progress.fault = None;
            progress.lag = progress.lag.filter(|lag| height < lag.node);
            progress.has_caught_up |= is_at_tip;
        });
        if is_at_tip && !has_caught_up {
            tracing::info!(height, "the index has caught up with the node");
        }
    }

    fn change_progress(&self, change: impl FnOnce(&mut Progress)) {
        self.shared.progress.send_if_modified(|progress| {
            let before = *progress;
            change(progress);
            *progress != before
        });
    }

    async fn pause(&mut self, error: &FollowError, shutdown: &Shutdown) {
        let before = *self.shared.progress.borrow();
        if matches!(error, FollowError::Index(IndexError::Store(_))) {
            self.change_progress(|progress| progress.is_index_failing = true);
            if !before.is_index_failing {
                tracing::warn!(%error, "cannot write the index; retrying");
            }
        } else {
            let fault = error.node_fault();
            self.change_progress(|progress| {
                progress.is_connected &= fault.is_some();
                progress.fault = fault;
            });
            let is_unreachable = fault.is_none() && (before.is_connected || !before.has_caught_up);
            if is_unreachable || fault != before.fault {
                tracing::warn!(%error, node = self.node.url(), "cannot follow the node; retrying");
            }
        }
        self.prefetched = None;
        self.is_behind = true;
        self.is_pool_stale = true;
        tokio::select! {
            () = shutdown.stopping() => {}
            () = tokio::time::sleep(RETRY) => {}
        }
    }

    fn has_work(&self) -> bool {
        self.is_behind
            || self.is_pool_stale
            || self.is_pool_unchecked
            || !(self.mempool_updates.is_empty() || self.awaits_replacement)
    }

    /// Does the next piece of work: blocks first, then the mempool.
    async fn work(&mut self) -> Result<(), FollowError> {
        if self.is_behind {
            self.advance().await
        } else if self.is_pool_stale {
            self.reconcile().await
        } else if self.mempool_updates.is_empty() {
            self.check_pool().await
        } else {
            let changes = self.mempool_updates.take();
            self.update_pool(changes).await
        }
    }

    async fn advance(&mut self) -> Result<(), FollowError> {
        let (chain, ()) = tokio::join!(self.node.chain(), self.clock.sync(&self.node));
        let chain = chain?;
        self.check_identity(&chain).await?;
        match self.indexer.adopt().await? {
            Adoption::Nothing => {}
            Adoption::Advanced => self.announce(Step::Advanced),
            Adoption::Moved => {
                self.is_pool_stale = true;
                self.announce(Step::Advanced);
            }
        }
        let finalized = chain.status.finalized.map(|it| Arc::new(it.height));
        let is_newly_final = self.shared.final_height.swap(finalized.clone()) != finalized;
        self.indexer.finalize(chain.final_block()).await?;
        let height = self.indexer.tip().map_or(0, |tip| tip.height);
        let missing = chain.tip.height.saturating_sub(height);
        self.change_progress(|progress| progress.is_far_behind = missing > FAR_BEHIND);
        if self.indexer.tip() == Some(chain.tip) {
            if is_newly_final {
                self.live.announce(LiveEvent::Health);
            }
            self.is_behind = false;
            self.is_at_tip = true;
            return Ok(());
        }
        let now = self.clock.now();
        if catch_up::add_newest(&mut self.indexer, &self.node, &chain, now).await? {
            // Correctness: an event reports whatever happened after the request.
            self.is_behind = false;
            self.is_at_tip = true;
            self.prefetched = None;
            self.announce(Step::Advanced);
            return Ok(());
        }
        let switch = catch_up::find_reorg(&self.indexer, &self.node, &chain).await?;
        if let Some(switch) = switch {
            if chain.status.initial_sync && switch.fork_height == chain.tip.height {
                // The node was restarted behind us and is fetching what we have already.
                self.is_behind = false;
                return Ok(());
            }
            if !self.is_at_tip {
                let node = self.node.url();
                identity::check_reset(&self.indexer, &chain, switch.fork_height, &node)?;
            }
            if self.indexer.is_shared() && chain.work <= self.indexer.work() {
                // Another explorer's node is ahead of ours, or stays on the branch that was first.
                self.is_behind = false;
                self.is_at_tip = true;
                return Ok(());
            }
        }
        let (indexer, node) = (&mut self.indexer, &self.node);
        let step = catch_up::step(indexer, node, &chain, switch, &mut self.prefetched, now).await?;
        match step {
            // The node has moved on since it was asked.
            Step::AtTip => tokio::time::sleep(MOVED_RETRY).await,
            // What the node did not take back is in no event.
            Step::Reorganized { .. } => self.is_pool_stale = true,
            Step::Advanced => {}
        }
        self.change_progress(|progress| progress.fault = None);
        self.announce(step);
        Ok(())
    }

    fn announce(&self, step: Step) {
        if let Step::Reorganized { fork_height, depth } = step {
            tracing::warn!(fork_height, depth, "chain reorganization");
            self.live.announce(LiveEvent::Reorg { fork_height, depth });
        }
        if let (Step::Advanced | Step::Reorganized { .. }, Some(tip)) = (step, self.indexer.tip()) {
            let hash = tip.hash.to_string();
            self.live.announce(LiveEvent::Tip {
                height: tip.height,
                hash,
            });
        }
    }

    async fn check_identity(&mut self, chain: &NodeChain) -> Result<(), FollowError> {
        if self
            .shared
            .network
            .load()
            .as_ref()
            .is_none_or(|known| **known != Network::of(chain))
        {
            let url = self.node.url();
            identity::check_network(&self.indexer, chain, &url).await?;
            let retarget = self.node.retarget().await?;
            self.shared.retarget.store(retarget.map(Arc::new));
            let can_mine = !Network::of(chain).has_validators() && self.node.can_mine().await;
            self.shared.can_mine.store(can_mine, Ordering::Relaxed);
            self.shared
                .network
                .store(Some(Arc::new(Network::of(chain))));
        }
        self.change_progress(|progress| progress.is_connected = true);
        Ok(())
    }

    /// Compares the mempool's sums with the node's, in case an event was lost.
    async fn check_pool(&mut self) -> Result<(), FollowError> {
        let pool = self.indexer.pool();
        let fees = u64::try_from(pool.fees_sat()).unwrap_or(0);
        let ours = (pool.len() as u64, pool.vsize(), fees);
        self.is_pool_stale = self.node.mempool_size().await? != ours;
        self.is_pool_unchecked = false;
        Ok(())
    }

    /// Makes the view of the mempool equal to the node's.
    async fn reconcile(&mut self) -> Result<(), FollowError> {
        let pool = self.indexer.pool();
        let theirs = self.node.mempool().await?;
        let wanted: HashSet<Txid> = theirs.iter().copied().collect();
        let gone: Vec<Txid> = pool
            .entries()
            .map(|entry| entry.transaction.txid())
            .filter(|txid| !wanted.contains(txid))
            .collect();
        if !gone.is_empty() && self.has_new_block_first().await? {
            return Ok(());
        }
        (self.is_pool_stale, self.was_reconcile_put_off) = (false, false);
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

    /// Returns whether a block has to be indexed first: what it took from the mempool would else count as dropped, and be
    /// missed by its audit. Never twice in a row, since blocks may come faster than the mempool is listed.
    async fn has_new_block_first(&mut self) -> Result<bool, FollowError> {
        if self.was_reconcile_put_off {
            return Ok(false);
        }
        let is_new = Some(self.node.chain().await?.tip) != self.indexer.tip();
        self.is_behind |= is_new;
        self.was_reconcile_put_off = is_new;
        Ok(is_new)
    }

    /// Fetches the transactions that the view lacks, and applies all changes at once.
    async fn update_pool(&mut self, changes: PendingChanges) -> Result<(), FollowError> {
        let Some(update) = changes.fetch(&self.node, &self.indexer.pool()).await? else {
            return Ok(());
        };
        self.clock.sync_unless_recent(&self.node).await;
        let unknown = self.indexer.update_pool(update, self.clock.now()).await?;
        if !unknown.is_empty() {
            // Their inputs are in a block that the index does not have yet.
            self.is_behind = true;
            self.is_pool_stale = true;
        }
        self.announce_pool();
        Ok(())
    }

    fn announce_pool(&self) {
        let pool = self.indexer.pool();
        let (count, vsize) = (pool.len(), pool.vsize());
        self.live.announce(LiveEvent::Mempool { count, vsize });
    }

    /// Applies an event.
    fn handle_update(&mut self, updates: NodeUpdate) {
        let (event_id, change) = match updates {
            NodeUpdate::Connected { node_id, newest } => {
                self.node_id = node_id;
                self.change_progress(|progress| progress.reports_newest_event = newest.is_some());
                (newest.unwrap_or(0), Change::Unknown)
            }
            NodeUpdate::Lost => (self.event_id, Change::Chain),
            NodeUpdate::Event(id, change) => (self.event_id.max(id), change),
        };
        self.event_id = event_id;
        self.awaits_replacement = matches!(change, Change::Replaced(_));
        let is_recorded = match change {
            Change::Chain => {
                self.is_behind = true;
                true
            }
            Change::Unknown => {
                self.is_behind = true;
                false
            }
            Change::Added(txid) => self.mempool_updates.push(txid, MempoolChange::Added),
            Change::Mined(txid) => self.mempool_updates.push(txid, MempoolChange::Mined),
            Change::Removed(txid) | Change::Replaced(txid) => {
                self.mempool_updates.push(txid, MempoolChange::Removed)
            }
        };
        self.is_pool_stale |= !is_recorded;
    }

    /// Shows a transaction that the node accepted through this explorer.
    async fn show(&mut self, submitted: Submitted) -> Result<(), FollowError> {
        let Submitted { transaction, shown } = submitted;
        // Speed: the node's event often arrives before its response.
        if self.indexer.pool().get(&transaction.txid()).is_some() {
            let _ = shown.send(());
            return Ok(());
        }
        self.clock.sync_unless_recent(&self.node).await;
        let now = self.clock.now();
        let update = || PoolUpdate {
            added: vec![transaction.clone()],
            ..PoolUpdate::default()
        };
        let mut unknown = self.indexer.update_pool(update(), now).await?;
        if !unknown.is_empty() {
            // Its parents came to the node by another way: bring blocks and mempool up to date.
            self.advance().await?;
            self.reconcile().await?;
            unknown = self.indexer.update_pool(update(), now).await?;
        }
        if unknown.is_empty() {
            self.announce_pool();
        }
        // The caller may have gone.
        let _ = shown.send(());
        Ok(())
    }
}
