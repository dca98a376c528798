//! Importing many blocks at once on the chain thread.
//!
//! As long as blocks keep coming they are one [`synod_node_core::BulkImport`], in which the tip runs ahead
//! of script verification.
//!
//! Invariant: nothing else uses the node before all scripts of the import are verified, and readers
//! only see what is verified and durable.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use synod_gossip::download::scheduler::BLOCK_WINDOW;
use synod_node_core::{BulkImport, Chain, Node, StorageError, Verdicts};
use tokio::sync::mpsc;

use super::Unavailable;
use super::publisher::Publisher;
use super::request::{QueuedBlock, RequestQueue, VerdictReply};
use super::thread::ChainThread;
use super::transaction_queue::TransactionQueue;
use crate::mempool_store::JournalWriter;

/// How long an import continues while other requests wait, so that a steady stream of them cannot
/// stop it.
const TIME_WHILE_OTHERS_WAIT: Duration = Duration::from_millis(20);
/// For so long after other requests ended an import, the next one runs ahead of few blocks: more
/// requests are likely, and have to wait for all of those.
const CAUTIOUS_AFTER_INTERRUPTION: Duration = Duration::from_secs(1);
/// How many unverified blocks a cautious import may have when it takes the next one.
const MAX_AHEAD_WHEN_CAUTIOUS: usize = 1;
/// How often readers see the progress of an import, at most.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(500);
/// How long readers may wait for a commit to fill, for each block that it can hold.
const FILL_TIME_PER_BLOCK: Duration = Duration::from_millis(2);
/// How long an import waits for the next block of a long download; ending it costs a commit.
const NEXT_BLOCK_TIMEOUT: Duration = Duration::from_secs(2);
/// How often it checks the queues meanwhile.
const NEXT_BLOCK_POLL: Duration = Duration::from_millis(1);

/// The queue of blocks to import.
pub(super) struct BlockQueue {
    inbox: mpsc::Receiver<QueuedBlock>,
    /// When another request last ended an import.
    interrupted: Option<Instant>,
}

impl BlockQueue {
    pub(super) fn new(inbox: mpsc::Receiver<QueuedBlock>) -> Self {
        Self {
            inbox,
            interrupted: None,
        }
    }

    fn max_ahead(&self) -> usize {
        match self.interrupted {
            Some(at) if at.elapsed() < CAUTIOUS_AFTER_INTERRUPTION => MAX_AHEAD_WHEN_CAUTIOUS,
            _ => usize::MAX,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.inbox.is_empty()
    }

    fn refuse_all(&mut self, why: Unavailable) {
        while let Ok(queued) = self.inbox.try_recv() {
            let _ = queued.reply.send(Err(why));
        }
    }
}

impl ChainThread {
    /// Imports queued blocks until there are none or other requests wait; returns whether there were
    /// any. All are durable and visible to readers when this returns.
    pub(super) fn import_queued_blocks(
        &mut self,
        requests: &mut RequestQueue,
    ) -> Result<bool, StorageError> {
        if self.is_full() {
            self.blocks.refuse_all(Unavailable::StorageFull);
        }
        let Ok(first) = self.blocks.inbox.try_recv() else {
            return Ok(false);
        };
        let runs_ahead = self.node.chain().can_defer_scripts();
        let outcome = BulkSession {
            clock: self.clock,
            blocks: &mut self.blocks,
            others: OtherWork {
                requests,
                transactions: &self.transactions,
            },
            publisher: &mut self.publisher,
            journal: &mut self.journal,
            replies: VecDeque::new(),
            published: Instant::now(),
            runs_ahead,
        }
        .run(&mut self.node, first);
        self.tolerate_full_disk(outcome.map(|()| Vec::new()))?;
        self.is_ahead_of_disk = self.is_full();
        self.publish()?;
        Ok(true)
    }
}

/// What else waits for the chain thread.
struct OtherWork<'t> {
    requests: &'t mut RequestQueue,
    transactions: &'t TransactionQueue,
}

impl OtherWork<'_> {
    fn is_waiting(&mut self, chain: &Chain) -> bool {
        self.requests.serve_during_import(chain) || !self.transactions.is_empty()
    }
}

/// An import while it runs.
struct BulkSession<'t> {
    clock: fn() -> u64,
    blocks: &'t mut BlockQueue,
    others: OtherWork<'t>,
    publisher: &'t mut Publisher,
    journal: &'t mut JournalWriter,
    /// For the blocks that await validation, oldest first. Dropping one notifies its sender that
    /// there is no result.
    replies: VecDeque<VerdictReply>,
    /// When readers last saw the progress.
    published: Instant,
    runs_ahead: bool,
}

impl BulkSession<'_> {
    fn run(mut self, node: &mut Node, first: QueuedBlock) -> Result<(), StorageError> {
        let started = Instant::now();
        let mut row = node.bulk_import();
        let mut next = Some(first);
        loop {
            let verdicts = match next.take() {
                Some(queued) => {
                    self.replies.push_back(queued.reply);
                    Some(row.push(queued.block.wait(), (self.clock)())?)
                }
                // Scripts are verified while the queue is empty; a block may come meanwhile.
                None => row.finish_next()?,
            };
            let Some(verdicts) = verdicts else {
                next = self.await_block(row.chain());
                if next.is_some() {
                    continue;
                }
                break;
            };
            self.reply(verdicts);
            if self.others.is_waiting(row.chain()) && started.elapsed() >= TIME_WHILE_OTHERS_WAIT {
                self.blocks.interrupted = Some(Instant::now());
                break;
            }
            if self.is_publication_due(&row) {
                if !self.runs_ahead {
                    // The engine may have outputs to process.
                    break;
                }
                self.publish(&mut row)?;
            }
            if row.unverified_count() <= self.blocks.max_ahead() {
                next = self.blocks.inbox.try_recv().ok();
            }
        }
        let verdicts = row.finish((self.clock)())?;
        node.sync()?;
        self.reply(verdicts);
        Ok(())
    }

    /// Waits for the next block of a long download, while nothing else needs the thread.
    fn await_block(&mut self, chain: &Chain) -> Option<QueuedBlock> {
        let deadline = Instant::now() + NEXT_BLOCK_TIMEOUT;
        while chain.awaits_blocks(BLOCK_WINDOW)
            && !self.others.is_waiting(chain)
            && Instant::now() < deadline
        {
            if let Ok(queued) = self.blocks.inbox.try_recv() {
                return Some(queued);
            }
            std::thread::sleep(NEXT_BLOCK_POLL);
        }
        None
    }

    fn is_publication_due(&self, row: &BulkImport<'_>) -> bool {
        let interval = if row.has_unsynced_commit() {
            PUBLISH_INTERVAL
        } else {
            FILL_TIME_PER_BLOCK * row.commit_blocks()
        };
        self.published.elapsed() >= interval
    }

    fn reply(&mut self, verdicts: Verdicts) {
        for verdict in verdicts {
            if let Some(reply) = self.replies.pop_front() {
                // The sender may have gone meanwhile.
                let _ = reply.send(Ok(verdict));
            }
        }
    }

    /// Shows readers the verified part of the import.
    fn publish(&mut self, row: &mut BulkImport<'_>) -> Result<(), StorageError> {
        let view = if row.has_unsynced_commit() {
            row.sync_committed()?
        } else {
            row.sync((self.clock)())?
        };
        let events = row.take_events();
        // What a full disk keeps out of the journal is written when the import has ended.
        let _is_behind = self.journal.write(&events).is_err();
        let published = self.publisher.publish(events, || view, true);
        self.journal.publish();
        self.publisher.notify(published);
        self.published = Instant::now();
        Ok(())
    }
}
