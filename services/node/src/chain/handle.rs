//! How the rest of the node talks to the chain thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};

use arc_swap::{ArcSwap, ArcSwapOption};
use bytes::Bytes;
use synod_engine::{BarrierNonce, MemberOverview};
use synod_node_core::{
    Accepted, Admission, Chain, ChainView, Node, Refusal, SharedMempool, SharedUnadmitted,
    StorageError, SubmittedTransaction,
};
use synod_primitives::{Height, Wtxid};
use tokio::sync::{mpsc, oneshot, watch};

use super::block_preparer::BlockPreparer;
use super::publisher::{DeliveryProgress, TipChanges};
use super::request::{Access, Job, QueuedBlock, QueuedTransaction, Request};
use crate::locks::read;

/// Why the chain thread refuses a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Unavailable {
    /// Its queue is full.
    #[error("the chain's request queue is full")]
    Busy,
    /// The node is stopping, or its storage failed.
    #[error("the node is stopping")]
    Stopped,
    /// The disk is full; reads still work.
    #[error("the disk is full")]
    StorageFull,
}

/// Talks to the chain thread; clones refer to the same one.
#[derive(Clone)]
pub struct ChainHandle {
    pub(super) requests: mpsc::Sender<Request>,
    pub(super) transactions: mpsc::Sender<QueuedTransaction>,
    pub(super) blocks: mpsc::Sender<QueuedBlock>,
    pub(super) preparer: BlockPreparer,
    pub(super) view: Arc<ArcSwap<ChainView>>,
    pub(super) mempool: SharedMempool,
    pub(super) waiting: SharedUnadmitted,
    pub(super) tip_changes: watch::Receiver<TipChanges>,
    pub(super) mempool_changes: watch::Receiver<u64>,
    pub(super) delivery: DeliveryProgress,
    pub(super) flags: SharedFlags,
}

/// Flags and numbers that the chain thread shares with its handles.
#[derive(Clone, Default)]
pub(super) struct SharedFlags {
    /// Whether the disk is full.
    pub(super) is_full: Arc<AtomicBool>,
    /// Whether the thread was notified of queued blocks or transactions, and will check both queues
    /// before it sleeps.
    pub(super) is_notified: Arc<AtomicBool>,
    /// The arrival sequence up to which mempool entries survive the end of the process.
    pub(super) journaled: Arc<AtomicU64>,
    /// The height below which blocks were pruned.
    pub(super) pruned_below: Arc<AtomicU32>,
    /// How many blocks the valid headers with the most work are ahead of the tip.
    pub(super) headers_ahead: Arc<AtomicU32>,
    /// The members that decide on blocks, as of about a second ago.
    pub(super) members: Arc<ArcSwapOption<MemberOverview>>,
    /// The round of the read barrier that is passed, and the height that passes it.
    pub(super) barrier: watch::Sender<Option<(BarrierNonce, Height)>>,
    /// The transactions that entered the mempool last.
    pub(super) recent: super::recent_transactions::RecentTransactions,
}

impl ChainHandle {
    /// Returns the tip of the active chain; never waits.
    #[must_use]
    pub fn view(&self) -> Arc<ChainView> {
        self.view.load_full()
    }

    /// Shares the mempool for reading.
    #[must_use]
    pub fn mempool(&self) -> &SharedMempool {
        &self.mempool
    }

    /// Returns whether a transaction is in the mempool and would survive the end of the process.
    #[must_use]
    pub fn has_durable_transaction(&self, wtxid: &Wtxid) -> bool {
        let mempool = read(&self.mempool);
        let entry = mempool.find_by_wtxid(wtxid);
        entry
            .is_some_and(|it| it.arrival().sequence <= self.flags.journaled.load(Ordering::Acquire))
    }

    /// Shares the transactions that are held outside the mempool, such as orphans, for reading.
    #[must_use]
    pub fn waiting(&self) -> &SharedUnadmitted {
        &self.waiting
    }

    /// Watches for changes of the tip.
    #[must_use]
    pub fn tip_changes(&self) -> watch::Receiver<TipChanges> {
        self.tip_changes.clone()
    }

    /// Watches the number of changes of the mempool. It has grown before the request that made
    /// the change completes; watchers are woken after that.
    #[must_use]
    pub fn mempool_changes(&self) -> watch::Receiver<u64> {
        self.mempool_changes.clone()
    }

    /// Waits until everything that readers could see before this call is in the event log.
    pub async fn events_delivered(&self) {
        self.delivery.completed().await;
    }

    /// Returns whether the node refuses changes because the disk is full.
    #[must_use]
    pub fn is_storage_full(&self) -> bool {
        self.flags.is_full.load(Ordering::Acquire)
    }

    /// Returns the height below which blocks were pruned; `None` when all are stored.
    #[must_use]
    pub fn prune_height(&self) -> Option<u32> {
        Some(self.flags.pruned_below.load(Ordering::Acquire)).filter(|height| *height > 0)
    }

    /// Returns how many blocks the valid headers with the most work are ahead of the tip; never waits.
    pub(crate) fn headers_ahead(&self) -> u32 {
        self.flags.headers_ahead.load(Ordering::Acquire)
    }

    /// Returns the members that decide on blocks, as they were when the engine last had something to do; never
    /// waits.
    #[must_use]
    pub fn members(&self) -> Option<Arc<MemberOverview>> {
        self.flags.members.load_full()
    }

    /// Watches the engine's read barrier.
    pub(crate) fn passed_barrier(&self) -> watch::Receiver<Option<(BarrierNonce, Height)>> {
        self.flags.barrier.subscribe()
    }

    /// Makes the chain thread check whether a full disk has space again.
    pub async fn resume(&self) {
        // An error means that the thread has ended.
        let _ = self.requests.send(Request::Resume).await;
    }

    /// Makes the chain thread fire the engine's timers that are due.
    pub(crate) async fn fire_timers(&self) {
        // An error means that the thread has ended.
        let _ = self.requests.send(Request::FireTimers).await;
    }

    /// Runs a job that changes the node on the chain thread, and returns its result once readers
    /// see the change. The job's second argument is the time in seconds since 1970.
    ///
    /// # Errors
    /// The queue is full, the node is stopping, or storage failed or is full.
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Node, u64) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, Unavailable> {
        self.send_job(Access::Write, job).await
    }

    /// Runs a job that only reads; unlike [`ChainHandle::run`] this works while the disk is full.
    ///
    /// # Errors
    /// The queue is full, the node is stopping, or storage failed.
    pub async fn query<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Node, u64) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, Unavailable> {
        self.send_job(Access::Read, job).await
    }

    /// Reads the block tree without ending a bulk import, so its blocks may be neither verified nor durable.
    ///
    /// # Errors
    /// The queue is full, or the node is stopping.
    pub(crate) async fn peek<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Chain) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        let (reply, result) = oneshot::channel();
        self.send(Request::Peek(Box::new(move |chain| {
            // The caller may have gone meanwhile.
            let _ = reply.send(read(chain));
        })))?;
        result.await.map_err(|_| Unavailable::Stopped)
    }

    /// Queues a job that changes the node, without a reply.
    ///
    /// # Errors
    /// The queue is full, or the node is stopping.
    pub(crate) fn post(
        &self,
        job: impl FnOnce(&mut Node, u64) -> Result<(), StorageError> + Send + 'static,
    ) -> Result<(), Unavailable> {
        let job: Job = Box::new(move |node, now| {
            node.map_or(Ok(()), |node| job(node, now))?;
            Ok(Box::new(|_| {}))
        });
        self.send(Request::Run(Access::Write, job))
    }

    async fn send_job<T: Send + 'static>(
        &self,
        access: Access,
        job: impl FnOnce(&mut Node, u64) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, Unavailable> {
        let (reply, result) = oneshot::channel();
        let job: Job = Box::new(move |node, now| {
            let result = match node.map(|node| job(node, now)) {
                Some(Ok(result)) => Ok(result),
                Some(Err(error)) => {
                    if let StorageError::Full(_) = error {
                        let _ = reply.send(Err(Unavailable::StorageFull));
                    }
                    return Err(error);
                }
                None => Err(Unavailable::StorageFull),
            };
            Ok(Box::new(move |refusal| {
                // The caller may have gone meanwhile.
                let _ = reply.send(refusal.map_or(result, Err));
            }))
        });
        self.send(Request::Run(access, job))?;
        result.await.map_err(|_| Unavailable::Stopped)?
    }

    /// Submits a transaction to the mempool.
    ///
    /// # Errors
    /// The queue is full, the node is stopping, or storage failed or is full.
    pub async fn admit(&self, offer: SubmittedTransaction) -> Result<Admission, Unavailable> {
        let (reply, admission) = oneshot::channel();
        self.transactions
            .try_send(QueuedTransaction { offer, reply })
            .map_err(|error| unavailable(&error))?;
        self.notify()?;
        admission.await.map_err(|_| Unavailable::Stopped)?
    }

    /// Submits a block of a bulk import, after its parent. Its context-free checks begin at once on
    /// other threads, so its header should have been checked before. The result is sent when it is
    /// known; the block is durable when readers see it.
    ///
    /// # Errors
    /// The queue is full, the node is stopping, or storage failed or is full.
    pub(crate) fn submit_bulk_block(
        &self,
        raw: Bytes,
    ) -> impl Future<Output = Result<Result<Accepted, Refusal>, Unavailable>> + Send + use<> {
        let (reply, verdict) = oneshot::channel();
        let block = self.preparer.prepare(raw);
        let sent = self
            .blocks
            .try_send(QueuedBlock { block, reply })
            .map_err(|error| unavailable(&error))
            .and_then(|()| self.notify());
        async move {
            sent?;
            verdict.await.map_err(|_| Unavailable::Stopped)?
        }
    }

    /// Has the chain thread check the queues of blocks and transactions.
    ///
    /// Correctness: when the queue of requests is full the thread is awake, and it checks the other
    /// queues after each request.
    fn notify(&self) -> Result<(), Unavailable> {
        if !self.flags.is_notified.swap(true, Ordering::AcqRel)
            && self.send(Request::CheckQueues) == Err(Unavailable::Stopped)
        {
            return Err(Unavailable::Stopped);
        }
        Ok(())
    }

    /// Waits until the chain thread has ended.
    pub(crate) async fn ended(&self) {
        self.requests.closed().await;
    }

    /// Ends the chain thread after the requests before this one.
    pub async fn stop(&self) {
        // An error means that the thread has ended already.
        let _ = self.requests.send(Request::Stop).await;
    }

    fn send(&self, request: Request) -> Result<(), Unavailable> {
        self.requests
            .try_send(request)
            .map_err(|error| unavailable(&error))
    }
}

fn unavailable<T>(error: &mpsc::error::TrySendError<T>) -> Unavailable {
    match error {
        mpsc::error::TrySendError::Full(_) => Unavailable::Busy,
        mpsc::error::TrySendError::Closed(_) => Unavailable::Stopped,
    }
}
