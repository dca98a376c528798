//! The task that owns the writer.

mod chain;
mod mempool;

use std::sync::Arc;
use std::time::Duration;

use synod_service::Shutdown;
use tokio::sync::mpsc;

use super::catch_up::PrefetchedBatch;
use super::events::{self, Change, NodeUpdate};
use super::handle::{FollowerHandle, MAX_BROADCASTS, Progress, Shared, Submitted};
use super::identity::{self, FollowError};
use super::live::Live;
use super::mempool_updates::{MempoolChange, MempoolUpdates};
use super::{finality, monitor};
use crate::clock::{Clock, system_time};
use crate::index::{IndexError, Indexer};
use crate::node::Node;

/// How often the node is asked although its events say nothing.
const POLL: Duration = Duration::from_secs(30);
/// How often the state of the mempool is sampled.
const SAMPLE: Duration = Duration::from_secs(60);
/// The wait after the node or the database failed.
const RETRY: Duration = Duration::from_millis(500);
/// How long blocks are collected during a burst, which readers then wait for.
const BURST_PAUSE: Duration = Duration::from_millis(250);
/// Blocks between two lines of the log while an index is migrated.
const MIGRATION_LOG_INTERVAL: u32 = 10_000;

/// The task.
pub struct Follower {
    indexer: Indexer,
    node: Node,
    live: Live,
    clock: Clock,
    shared: Arc<Shared>,
    submitted: mpsc::Receiver<Submitted>,
    prefetched: Option<PrefetchedBatch>,
    /// The URL of the last node that had the branch of the index; `None` after a start.
    branch_source: Option<String>,
    /// The node may have been upgraded since its parameters were read.
    are_parameters_stale: bool,
    /// The index may be behind the node.
    is_behind: bool,
    /// The index has reached the node's tip since the start.
    is_at_tip: bool,
    /// The view of the mempool may differ from the node's in ways that no event reports.
    is_pool_stale: bool,
    /// The sums of the mempool are to be compared with the node's.
    is_pool_unchecked: bool,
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
        let (sender, submitted) = mpsc::channel(MAX_BROADCASTS);
        let shared = Arc::new(Shared::new(node.clone()));
        let handle = FollowerHandle::new(
            sender,
            shared.clone(),
            indexer.snapshots(),
            catch_up_timeout,
        );
        let follower = Self {
            indexer,
            node,
            live,
            clock,
            shared,
            submitted,
            prefetched: None,
            branch_source: None,
            are_parameters_stale: false,
            is_behind: true,
            is_at_tip: false,
            is_pool_stale: true,
            is_pool_unchecked: false,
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
        let loss = tokio::spawn(finality::detect_loss(
            self.node.clone(),
            self.shared.clone(),
        ));
        self.migrate(&shutdown).await;
        let result = self.follow(&mut updates, &shutdown).await;
        drop(updates);
        reader.abort();
        monitor.abort();
        loss.abort();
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
        let mut poll = tokio::time::interval_at(tokio::time::Instant::now() + POLL, POLL);
        poll.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut sample = tokio::time::interval(SAMPLE);
        sample.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            let has_caught_up = self.shared.progress.borrow().has_caught_up;
            let (mut submitted, mut is_sample_due) = (Vec::new(), false);
            // This only waits: whichever source is ready first, the pass serves them all.
            tokio::select! {
                biased;
                () = shutdown.stopping() => return Ok(()),
                _ = sample.tick(), if has_caught_up => is_sample_due = true,
                _ = poll.tick() => (self.is_behind, self.is_pool_unchecked) = (true, true),
                () = self.shared.recheck.notified() => self.is_behind = true,
                () = self.indexer.overtaken() => self.is_behind = true,
                Some(first) = self.submitted.recv() => submitted.push(first),
                Some(first) = updates.recv() => self.handle_update(first),
                () = std::future::ready(()), if self.has_work() => {}
            }
            if self.is_behind {
                // This returns at once unless a burst was announced.
                let _ = tokio::time::timeout(BURST_PAUSE, self.shared.bursts.closed()).await;
            }
            for update in drain(updates) {
                self.handle_update(update);
            }
            submitted.extend(drain(&mut self.submitted));
            match self.pass(submitted, is_sample_due).await {
                Ok(()) => self.publish_progress(),
                Err(FollowError::Identity(error)) if error.applies_to_all(&self.node) => {
                    return Err(error);
                }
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
            self.indexer.snapshots().resume();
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

    /// Serves each source once, so that none can starve another: broadcasts, a batch of blocks, then the mempool.
    ///
    /// No event is taken meanwhile, so the pass works towards a fixed position, however fast the node moves on.
    async fn pass(
        &mut self,
        mut submitted: Vec<Submitted>,
        is_sample_due: bool,
    ) -> Result<(), FollowError> {
        if is_sample_due {
            self.indexer.sample_mempool(system_time()).await?;
        }
        self.show(&mut submitted).await?;
        if self.is_behind {
            self.advance().await?;
        }
        if !self.is_behind {
            self.sync_pool().await?;
        }
        Ok(())
    }

    /// Applies an event.
    fn handle_update(&mut self, updates: NodeUpdate) {
        let (event_id, change) = match updates {
            NodeUpdate::Connected { node_id, newest } => {
                self.node_id = node_id;
                self.are_parameters_stale = true;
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
}

/// Takes what is queued now, and nothing that arrives later.
fn drain<T>(queue: &mut mpsc::Receiver<T>) -> impl Iterator<Item = T> {
    (0..queue.len()).map_while(|_| queue.try_recv().ok())
}
