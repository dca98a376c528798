//! The thread that owns the node core.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use synod_engine::Millis;
use synod_node_core::{BlockStatus, BlockTree, Event, Node, StorageError, SubmittedTransaction};
use tokio::sync::mpsc;

use super::Unavailable;
use super::bulk_import::BlockQueue;
use super::handle::SharedFlags;
use super::publisher::Publisher;
use super::request::{Access, Job, QueuedTransaction, Reply, Request, RequestQueue};
use super::transaction_queue::TransactionQueue;
use crate::clock;
use crate::mempool_store::JournalWriter;
use crate::stake::EngineDriver;

/// How many milliseconds readers may see the same members, while there is anything to do.
const MEMBERS_SHARED_MS: u64 = 1_000;

pub(super) struct ChainThread {
    pub(super) node: Node,
    pub(super) clock: fn() -> u64,
    pub(super) publisher: Publisher,
    pub(super) journal: JournalWriter,
    pub(super) flags: SharedFlags,
    /// Whether the node core holds blocks of a bulk import that a full disk kept from being written.
    ///
    /// Correctness: readers see neither them nor their events before they are durable.
    pub(super) is_ahead_of_disk: bool,
    pub(super) engine_driver: EngineDriver,
    pub(super) transactions: TransactionQueue,
    pub(super) blocks: BlockQueue,
    /// Whether storage may have postponed work, such as indexing transactions.
    pub(super) has_deferred_work: bool,
    /// When readers last got the members that decide on blocks.
    pub(super) members_shared: Millis,
}

impl ChainThread {
    pub(super) fn run(mut self, inbox: mpsc::Receiver<Request>) -> Result<(), StorageError> {
        let mut requests = RequestQueue::new(inbox);
        self.engine_driver.start(&mut self.node)?;
        self.publish()?;
        while self.run_once(&mut requests)? {}
        match self.save() {
            Err(error @ StorageError::Full(_)) => {
                // Nothing that is lost now was acknowledged.
                tracing::warn!(%error, "the disk is full; the node stops with unwritten changes");
                Ok(())
            }
            ended => ended,
        }
    }

    /// Writes what the next start continues from.
    fn save(&mut self) -> Result<(), StorageError> {
        self.node.flush()?;
        crate::mempool_store::dropped::save(&mut self.node)?;
        self.engine_driver.stop(&mut self.node)
    }

    /// Handles one request, then one group of queued transactions, then queued blocks; returns false
    /// when the thread should end.
    fn run_once(&mut self, requests: &mut RequestQueue) -> Result<bool, StorageError> {
        let request = if self.has_deferred_work || self.has_queued_work() {
            requests.try_recv()
        } else {
            match requests.blocking_recv() {
                None => return Ok(false),
                some => some,
            }
        };
        let mut is_idle = request.is_none();
        if let Some(request) = request {
            let Some(replies) = self.handle(request)? else {
                return Ok(false);
            };
            self.publish_and_reply(replies)?;
        }
        let group = self.transactions.next_group();
        if !group.is_empty() {
            is_idle = false;
            let replies = self.admit(group)?;
            self.publish_and_reply(replies)?;
        }
        if self.import_queued_blocks(requests)? {
            // Deferred work begins before the next request: after a few blocks that is all of it.
            (is_idle, self.has_deferred_work) = (true, true);
        }
        if is_idle && self.has_deferred_work {
            self.run_deferred_work()?;
        }
        Ok(true)
    }

    /// Handles a request and returns its replies; `None` when it ends the thread.
    fn handle(&mut self, request: Request) -> Result<Option<Vec<Reply>>, StorageError> {
        Ok(Some(match request {
            Request::Stop => return Ok(None),
            Request::Resume => self.resume()?,
            Request::CheckQueues => Vec::new(),
            Request::Peek(read) => {
                read(self.node.chain());
                Vec::new()
            }
            Request::FireTimers => self.fire_timers()?,
            Request::Run(access, job) => self.run_job(access, job)?,
        }))
    }

    fn run_job(&mut self, access: Access, job: Job) -> Result<Vec<Reply>, StorageError> {
        let is_change = access != Access::Read;
        self.has_deferred_work |= is_change;
        let is_refused = is_change && self.is_full();
        let node = (!is_refused).then_some(&mut self.node);
        let outcome = job(node, (self.clock)());
        self.tolerate_full_disk(outcome.map(|reply| vec![reply]))
    }

    /// Publishes what happened, then replies to the requests that caused it.
    ///
    /// Correctness: a change is visible to readers and survives the end of the process before it is
    /// acknowledged.
    fn publish_and_reply(&mut self, replies: Vec<Reply>) -> Result<(), StorageError> {
        if self.is_ahead_of_disk {
            for reply in replies {
                reply(None);
            }
            return Ok(());
        }
        let events = self.run_engine()?;
        let refusal = self.write_journal(&events)?;
        self.flags.recent.record(&events, &self.node);
        let pruned_below = self.node.chain().pruned_below().0;
        self.flags
            .pruned_below
            .store(pruned_below, Ordering::Release);
        let ahead = headers_ahead(self.node.chain().tree());
        self.flags.headers_ahead.store(ahead, Ordering::Release);
        let has_more_blocks = !self.blocks.is_empty();
        let published = self
            .publisher
            .publish(events, || self.node.view(), has_more_blocks);
        self.journal.publish();
        if !published.has_new_view {
            self.publisher.publish_invalid_chain(self.node.chain());
        }
        for reply in replies {
            reply(refusal);
        }
        self.publisher.notify(published);
        let passed = self.node.chain().engine().passed_barrier();
        self.flags
            .barrier
            .send_if_modified(|last| std::mem::replace(last, passed) != passed);
        Ok(())
    }

    /// Publishes what happened.
    pub(super) fn publish(&mut self) -> Result<(), StorageError> {
        self.publish_and_reply(Vec::new())
    }

    /// Writes accepted transactions into the journal; returns why they cannot be acknowledged, if
    /// that fails.
    fn write_journal(&mut self, events: &[Event]) -> Result<Option<Unavailable>, StorageError> {
        if self.is_full() {
            return Ok(None);
        }
        let written = self.journal.write(events);
        let is_written = written.is_ok();
        self.tolerate_full_disk(written.map(|()| Vec::new()))?;
        // Blocks are in the database already.
        let has_block = events
            .iter()
            .any(|it| matches!(it, Event::BlockConnected { .. }));
        Ok((!is_written && !has_block).then_some(Unavailable::StorageFull))
    }

    /// Returns whether transactions or blocks are queued; if not, the next sender wakes the thread.
    fn has_queued_work(&self) -> bool {
        let has_some = || !self.transactions.is_empty() || !self.blocks.is_empty();
        // Correctness: senders after the swap wake the thread; what was sent before it is found.
        has_some() || (self.flags.is_notified.swap(false, Ordering::AcqRel) && has_some())
    }

    /// Does a part of the work that storage has postponed, unless more blocks are queued.
    fn run_deferred_work(&mut self) -> Result<(), StorageError> {
        if !self.blocks.is_empty() {
            return Ok(());
        }
        if self.is_full() {
            self.has_deferred_work = false;
            return Ok(());
        }
        match self.node.run_deferred_work() {
            Ok(has_more) => self.has_deferred_work = has_more,
            Err(error) => {
                self.has_deferred_work = false;
                self.tolerate_full_disk(Err(error))?;
            }
        }
        Ok(())
    }

    pub(super) fn is_full(&self) -> bool {
        self.flags.is_full.load(Ordering::Acquire)
    }

    /// Passes on every error except a full disk, which is only recorded.
    pub(super) fn tolerate_full_disk(
        &self,
        outcome: Result<Vec<Reply>, StorageError>,
    ) -> Result<Vec<Reply>, StorageError> {
        let Err(error @ StorageError::Full(_)) = outcome else {
            return outcome;
        };
        if !self.flags.is_full.swap(true, Ordering::AcqRel) {
            tracing::error!(%error, "the disk is full; blocks and transactions are refused until there is space");
        }
        Ok(Vec::new())
    }

    /// Writes what a full disk has kept back, if there is space again.
    fn resume(&mut self) -> Result<Vec<Reply>, StorageError> {
        if !self.is_full() {
            return Ok(Vec::new());
        }
        let resumed = self.node.resume((self.clock)());
        let resumed = resumed.and_then(|()| self.journal.catch_up());
        if resumed.is_ok() {
            self.flags.is_full.store(false, Ordering::Release);
            self.is_ahead_of_disk = false;
            self.has_deferred_work = true;
            tracing::info!("the disk has space again; blocks and transactions are accepted");
        }
        self.tolerate_full_disk(resumed.map(|()| Vec::new()))
    }

    fn admit(&mut self, group: Vec<QueuedTransaction>) -> Result<Vec<Reply>, StorageError> {
        let (offers, replies): (Vec<SubmittedTransaction>, Vec<_>) =
            group.into_iter().map(|it| (it.offer, it.reply)).unzip();
        let now = (self.clock)();
        let admissions = if self.is_full() {
            Err(StorageError::Full("nothing is admitted".to_owned()))
        } else {
            self.node.submit_transactions(&offers, now)
        };
        let admissions = match admissions {
            Ok(admissions) => admissions,
            Err(error) => {
                let refused = self.tolerate_full_disk(Err(error))?;
                for reply in replies {
                    let _ = reply.send(Err(Unavailable::StorageFull));
                }
                return Ok(refused);
            }
        };
        let admissions = admissions.into_iter().zip(replies);
        Ok(admissions
            .map(|(admission, reply)| {
                let send: Reply = Box::new(move |refusal| {
                    let _ = reply.send(refusal.map_or(Ok(admission), Err));
                });
                send
            })
            .collect())
    }

    /// Fires the engine's timers that are due.
    fn fire_timers(&mut self) -> Result<Vec<Reply>, StorageError> {
        if self.is_full() {
            return Ok(Vec::new());
        }
        let now = Millis(clock::now_ms());
        let fired = self.engine_driver.fire_timers(&mut self.node, now);
        self.tolerate_full_disk(fired.map(|()| Vec::new()))
    }

    fn share_members(&mut self, now: Millis) {
        self.members_shared = now;
        if let Some(members) = self.node.chain().engine().members(now) {
            self.flags.members.store(Some(Arc::new(members)));
        }
    }

    /// Processes the engine's outputs until there are none; returns what happened.
    fn run_engine(&mut self) -> Result<Vec<Event>, StorageError> {
        let now = Millis(clock::now_ms());
        let processed = self.engine_driver.process_outputs(&mut self.node, now);
        self.tolerate_full_disk(processed.map(|()| Vec::new()))?;
        let events = self.node.take_events();
        let has_block = events
            .iter()
            .any(|it| matches!(it, Event::BlockConnected { .. }));
        if has_block || now.0.abs_diff(self.members_shared.0) >= MEMBERS_SHARED_MS {
            self.share_members(now);
        }
        let processed = self
            .engine_driver
            .process_events(&mut self.node, &events, now);
        self.tolerate_full_disk(processed.map(|()| Vec::new()))?;
        Ok(events)
    }
}

fn headers_ahead(tree: &BlockTree) -> u32 {
    let tip = &tree.entry(tree.tip()).record;
    let ends = tree.header_ends().map(|it| &tree.entry(it).record);
    let missing = ends.filter(|it| it.status == BlockStatus::HeaderOnly);
    let best = missing.max_by_key(|it| it.chainwork);
    let best = best.filter(|it| it.chainwork > tip.chainwork);
    best.map_or(0, |it| it.height.0.saturating_sub(tip.height.0))
}
