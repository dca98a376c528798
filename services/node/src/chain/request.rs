//! Requests to the chain thread.

use synod_node_core::{
    Accepted, Admission, Chain, Node, Refusal, StorageError, SubmittedTransaction,
};
use tokio::sync::{mpsc, oneshot};

use super::Unavailable;
use super::block_preparer::PendingBlock;

/// The most requests in the chain thread's queue; further ones are refused.
pub(super) const MAX_QUEUED_REQUESTS: usize = 1024;
/// The most transactions that wait for the mempool; further ones are refused.
pub(super) const MAX_QUEUED_TRANSACTIONS: usize = 1024;
/// The most blocks of a bulk import in the queue; further ones are refused. The sender limits their
/// bytes.
pub(super) const MAX_QUEUED_BLOCKS: usize = 1024;

/// Work for the chain thread; its reply is sent once readers see the change. Called without a
/// node it only replies that the disk is full.
pub(super) type Job = Box<dyn FnOnce(Option<&mut Node>, u64) -> Outcome + Send>;
/// Sends the result of a job, or why it cannot be acknowledged.
pub(super) type Reply = Box<dyn FnOnce(Option<Unavailable>) + Send>;
/// The reply of a job that ran, unless storage failed.
pub(super) type Outcome = Result<Reply, StorageError>;
/// Receives the result of a submitted transaction.
pub(super) type AdmissionReply = oneshot::Sender<Result<Admission, Unavailable>>;
/// Receives the validation result for a block of a bulk import.
pub(super) type VerdictReply = oneshot::Sender<Result<Result<Accepted, Refusal>, Unavailable>>;

/// Whether a job changes the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Access {
    /// It does, so it is refused while the disk is full.
    Write,
    /// It only reads.
    Read,
}

/// A request to the chain thread.
pub(super) enum Request {
    /// Run a job.
    Run(Access, Job),
    /// Read the block tree, without ending a bulk import.
    Peek(Box<dyn FnOnce(&Chain) + Send>),
    /// Check whether a full disk has space again.
    Resume,
    /// Fire the engine's timers that are due.
    FireTimers,
    /// Check the queues of blocks and transactions.
    CheckQueues,
    /// End the thread; requests behind this one are dropped.
    Stop,
}

/// The chain thread's end of the queue of requests.
pub(super) struct RequestQueue {
    inbox: mpsc::Receiver<Request>,
    /// The request that waits for the end of a bulk import.
    held: Option<Request>,
}

impl RequestQueue {
    pub(super) fn new(inbox: mpsc::Receiver<Request>) -> Self {
        Self { inbox, held: None }
    }

    pub(super) fn try_recv(&mut self) -> Option<Request> {
        self.held.take().or_else(|| self.inbox.try_recv().ok())
    }

    /// Waits for a request; `None` when all senders are gone.
    pub(super) fn blocking_recv(&mut self) -> Option<Request> {
        self.held.take().or_else(|| self.inbox.blocking_recv())
    }

    /// Handles the first requests as far as a bulk import can; returns whether another one waits.
    pub(super) fn serve_during_import(&mut self, chain: &Chain) -> bool {
        for _ in 0..MAX_QUEUED_REQUESTS {
            match self.try_recv() {
                Some(Request::Peek(read)) => read(chain),
                Some(Request::CheckQueues) => {}
                other => {
                    self.held = other;
                    break;
                }
            }
        }
        self.held.is_some()
    }
}

/// A transaction for the mempool. Queued ones are verified together.
pub(super) struct QueuedTransaction {
    pub(super) offer: SubmittedTransaction,
    pub(super) reply: AdmissionReply,
}

/// A block of a bulk import.
pub(super) struct QueuedBlock {
    pub(super) block: PendingBlock,
    pub(super) reply: VerdictReply,
}
