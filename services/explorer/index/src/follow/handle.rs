//! The handle through which the service observes and waits for the follower.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use synod_api::node::Retarget;
use synod_api::payment_text::Ticker;
use synod_primitives::Transaction;
use tokio::sync::{Mutex, Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::timeout;

use super::identity::Network;
use crate::node::Node;
use crate::snapshot::Snapshots;
use crate::store::Tip;

/// How long a request waits for its transaction to be shown.
const SHOW_TIMEOUT: Duration = Duration::from_secs(5);
/// Broadcasts that may wait for the node or the index; further ones are refused. It is half of a listener's default
/// limit of requests, which leaves the other half to reads.
pub(super) const MAX_BROADCASTS: usize = 128;

/// Transactions that the node accepted, parents first. Dropping it releases the request that waits for them.
pub(super) struct Submitted {
    pub(super) transactions: Vec<Transaction>,
    _capacity: OwnedSemaphorePermit,
    _shown: oneshot::Sender<()>,
}

/// The capacity to index one broadcast.
#[derive(Debug)]
pub struct BroadcastPermit {
    queue: mpsc::Sender<Submitted>,
    capacity: OwnedSemaphorePermit,
}

impl BroadcastPermit {
    /// Shows transactions that the node has accepted, parents first; returns when readers see them.
    pub async fn show(self, transactions: Vec<Transaction>) {
        let (shown, done) = oneshot::channel();
        let submitted = Submitted {
            transactions,
            _capacity: self.capacity,
            _shown: shown,
        };
        if self.queue.send(submitted).await.is_ok() {
            // Correctness: the node has the transactions, so the request succeeds even if the index is busy for longer.
            let _ = timeout(SHOW_TIMEOUT, done).await;
        }
    }
}

/// While this exists, the follower collects blocks for a moment and indexes them together.
#[derive(Debug)]
#[must_use]
pub struct BlockBurst {
    _open: watch::Receiver<()>,
}

/// Why a node that responds cannot be followed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeFault {
    /// It has pruned a block that the index needs.
    Pruned,
    /// It refused a request with this HTTP status.
    Refused(u16),
    /// A response was malformed or contradicted an earlier one.
    InvalidResponse,
}

/// The heights of an index that has lacked a block of the node for several seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lag {
    /// The height that readers see.
    pub served: u32,
    /// The node's height.
    pub node: u32,
}

/// How far the index has followed the node.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    /// Index and mempool have been equal to the node's since the start.
    pub has_caught_up: bool,
    /// The node responded to the last request.
    pub is_connected: bool,
    /// The database failed, and the index has not caught up since.
    pub is_index_failing: bool,
    /// Why the last attempt to follow a reachable node failed.
    pub fault: Option<NodeFault>,
    /// Set while the index does not keep up.
    pub lag: Option<Lag>,
    /// The tip at which the index stays while the node lacks blocks that are final.
    pub held_at: Option<Tip>,
    /// The node has lacked blocks of the index for several seconds.
    pub is_node_behind: bool,
    /// The node reports its newest event.
    pub(super) reports_newest_event: bool,
    /// So many blocks are missing that reads do not wait for them.
    pub(super) is_far_behind: bool,
    /// The last event of the node whose effect readers see, with all before it.
    pub(super) event_id: u64,
    /// The node that sent that event.
    pub(super) node_id: u64,
}

impl Progress {
    /// Returns whether the index has caught up, and neither the node nor the database fails.
    pub fn is_following(&self) -> bool {
        self.has_caught_up && self.is_connected && !self.is_index_failing && self.fault.is_none()
    }

    /// Returns whether so many blocks are missing that reads do not wait for them.
    pub fn is_far_behind(&self) -> bool {
        self.is_far_behind
    }

    /// Returns whether a read may wait for what the node has just done.
    fn can_be_awaited(&self) -> bool {
        self.is_following() && self.reports_newest_event && !self.is_far_behind
    }
}

/// What the follower shares with its handles.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) progress: watch::Sender<Progress>,
    pub(super) network: ArcSwapOption<Network>,
    pub(super) retarget: ArcSwapOption<Retarget>,
    pub(super) ticker: ArcSwapOption<Ticker>,
    pub(super) max_data_bytes: ArcSwapOption<u32>,
    pub(super) min_fee_sat_kvb: ArcSwapOption<u32>,
    /// The network is closed, or the node has not reported on it yet.
    pub(super) is_closed: Arc<AtomicBool>,
    /// The node mines blocks on request.
    pub(super) can_mine: AtomicBool,
    /// The node makes no block unless it is asked to.
    pub(super) is_manual: AtomicBool,
    /// A tip of the index that a quorum of members no longer has.
    pub(super) lost_tip: ArcSwapOption<Tip>,
    /// The height of the node's last final block.
    pub(super) final_height: ArcSwapOption<u32>,
    /// Makes the follower read the node's chain again.
    pub(super) recheck: Notify,
    /// Has a receiver for each [`BlockBurst`].
    pub(super) bursts: watch::Sender<()>,
    query: NewestEventQuery,
}

/// The query for the node's newest event, asked once for all who wait for it.
#[derive(Debug)]
struct NewestEventQuery {
    node: Node,
    /// Reads that wanted to know until now.
    reads: AtomicU64,
    last: Mutex<NewestEventResult>,
}

#[derive(Debug, Default)]
struct NewestEventResult {
    /// The reads that had come before the node was asked.
    reads: u64,
    event_id: Option<u64>,
}

impl Shared {
    pub(super) fn new(node: Node) -> Self {
        Self {
            progress: watch::Sender::default(),
            network: ArcSwapOption::default(),
            retarget: ArcSwapOption::default(),
            ticker: ArcSwapOption::default(),
            max_data_bytes: ArcSwapOption::default(),
            min_fee_sat_kvb: ArcSwapOption::default(),
            is_closed: Arc::new(AtomicBool::new(true)),
            can_mine: AtomicBool::new(false),
            is_manual: AtomicBool::new(false),
            final_height: ArcSwapOption::default(),
            lost_tip: ArcSwapOption::default(),
            recheck: Notify::new(),
            bursts: watch::Sender::default(),
            query: NewestEventQuery {
                node,
                reads: AtomicU64::new(0),
                last: Mutex::default(),
            },
        }
    }

    /// Asks for the node's newest event; `None` when the node does not say.
    async fn newest_event(&self) -> Option<u64> {
        let query = &self.query;
        let read = query.reads.fetch_add(1, Ordering::AcqRel) + 1;
        let mut last = query.last.lock().await;
        if last.reads >= read {
            return last.event_id;
        }
        // Correctness: callers counted here arrived before the query, so its result is valid for
        // them; who comes later asks again.
        let reads = query.reads.load(Ordering::Acquire);
        let event_id = match query.node.newest_event().await {
            Ok(event_id) => event_id,
            Err(error) => {
                tracing::debug!(%error, "could not read the node's newest event");
                if error.status().is_none() {
                    self.report_unreachable();
                }
                None
            }
        };
        *last = NewestEventResult { reads, event_id };
        event_id
    }

    /// Lets reads go on without the node until the follower has reached it again.
    pub(super) fn report_unreachable(&self) {
        self.progress
            .send_modify(|progress| progress.is_connected = false);
        self.recheck.notify_one();
    }
}

/// A handle to the follower; clones share it.
#[derive(Clone, Debug)]
pub struct FollowerHandle {
    broadcasts: Arc<Semaphore>,
    submitted: mpsc::Sender<Submitted>,
    shared: Arc<Shared>,
    snapshots: Snapshots,
    /// How long a read waits for the node's response, and then for the index.
    catch_up_timeout: Duration,
}

impl FollowerHandle {
    pub(super) fn new(
        submitted: mpsc::Sender<Submitted>,
        shared: Arc<Shared>,
        snapshots: Snapshots,
        catch_up_timeout: Duration,
    ) -> Self {
        Self {
            broadcasts: Arc::new(Semaphore::new(MAX_BROADCASTS)),
            submitted,
            shared,
            snapshots,
            catch_up_timeout,
        }
    }

    /// Waits until readers see at least what the node had acknowledged or shown before this
    /// call.
    ///
    /// It waits for no node that is away or of an earlier release, for no index that lacks many
    /// blocks, and never for long: what is there is shown then.
    pub async fn catch_up(&self) {
        if !self.shared.progress.borrow().can_be_awaited() {
            return;
        }
        let Ok(newest) = timeout(self.catch_up_timeout, self.shared.newest_event()).await else {
            self.shared.report_unreachable();
            return;
        };
        if let Some(id) = newest {
            self.catch_up_to(id).await;
        }
    }

    /// As [`Self::catch_up`], for a caller that has read the id of the node's newest event itself.
    pub async fn catch_up_to(&self, id: u64) {
        let mut progress = self.shared.progress.subscribe();
        let seen = progress.wait_for(|progress| {
            let is_same_node = progress.node_id == self.shared.query.node.id();
            (is_same_node && progress.event_id >= id) || !progress.can_be_awaited()
        });
        if timeout(self.catch_up_timeout, seen).await.is_err() {
            tracing::debug!("stopped waiting for the index");
        }
    }

    /// Announces that many blocks follow each other at once, until the result is dropped.
    pub fn expect_blocks(&self) -> BlockBurst {
        BlockBurst {
            _open: self.shared.bursts.subscribe(),
        }
    }

    /// Reserves the capacity to index a broadcast; `None` while too many are in progress.
    pub fn reserve_broadcast(&self) -> Option<BroadcastPermit> {
        Some(BroadcastPermit {
            capacity: Arc::clone(&self.broadcasts).try_acquire_owned().ok()?,
            queue: self.submitted.clone(),
        })
    }

    /// Returns whether the index has reached the node's tip since the start.
    pub fn has_caught_up(&self) -> bool {
        self.shared.progress.borrow().has_caught_up
    }

    /// Returns whether the node responded to the last request.
    pub fn is_connected(&self) -> bool {
        self.shared.progress.borrow().is_connected
    }

    /// Watches how far the index has followed.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.shared.progress.subscribe()
    }

    /// The height up to which the indexed chain is final; `None` under an engine without finality.
    pub fn final_height(&self) -> Option<u32> {
        let genesis = self.shared.final_height.load().is_some().then_some(0);
        self.snapshots.pool().final_height.or(genesis)
    }

    /// The final height of the node or the index, whichever is greater. The node's may be on a branch that the index lacks.
    pub fn highest_final_height(&self) -> Option<u32> {
        let reported = self.shared.final_height.load().as_deref().copied();
        reported.max(self.snapshots.pool().final_height)
    }

    /// Returns the difficulty adjustment schedule that the node reported.
    pub fn retarget(&self) -> Option<Retarget> {
        self.shared.retarget.load().as_deref().copied()
    }

    /// Returns whether the node mines blocks on request.
    pub fn can_mine(&self) -> bool {
        self.shared.can_mine.load(Ordering::Relaxed)
    }

    /// Returns whether blocks come only on request.
    pub fn is_manual(&self) -> bool {
        self.shared.is_manual.load(Ordering::Relaxed)
    }

    /// The name of the network's coin, once the node has responded.
    pub fn ticker(&self) -> Option<Ticker> {
        self.shared.ticker.load().as_deref().copied()
    }

    /// The longest `OP_RETURN` script that the node relays, if it has reported that.
    pub fn max_data_bytes(&self) -> Option<u32> {
        self.shared.max_data_bytes.load().as_deref().copied()
    }

    /// The chain spec's minimum fee rate in sat/kvB, if it sets one and the node has responded.
    pub fn min_fee_sat_kvb(&self) -> Option<u32> {
        self.shared.min_fee_sat_kvb.load().as_deref().copied()
    }

    /// The flag that is set until the node reports an open network.
    pub fn closed_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.shared.is_closed)
    }

    /// The network, once the node has responded.
    pub fn network(&self) -> Option<Arc<Network>> {
        self.shared.network.load_full()
    }
}
