//! The background writer thread.
//!
//! The chain thread hands over a batch and collects the result later. At most one batch is in
//! flight, so batches are written in order, and each is returned with its result.

use std::sync::mpsc::{self, Receiver, SyncSender};
use std::thread::JoinHandle;

use bytes::Bytes;
use synod_primitives::Height;
use synod_storage::{Batch, Durability, StorageError};
use tokio::runtime::Handle;

use super::transaction_index::TransactionIndex;
use crate::changes::StoreChanges;
use crate::writer::Writer;

/// A job for the thread.
enum Job {
    /// Write a batch.
    Write(Box<Batch>),
    /// Update the transaction index to the tip.
    CatchUp,
    /// Update the transaction index by one step.
    Index,
    /// Prune the blocks below a height.
    Prune(Height),
    /// Write the blocks from a height up to the pruned one.
    History(Height, Box<Batch>),
    /// Set a record by its name.
    Record(&'static str, Bytes),
}

/// The result of a job.
struct JobResult {
    /// The batch, if it was one.
    batch: Option<Box<Batch>>,
    result: Result<(), StorageError>,
    /// Whether the transaction index is behind now.
    is_index_behind: bool,
}

/// A batch that was in flight, and its result.
pub(super) type Written = (Box<Batch>, Result<(), StorageError>);

/// A writer thread. Dropping it waits until everything is written.
pub(super) struct WriteBehind {
    /// `None` only while it is dropped.
    jobs: Option<SyncSender<Job>>,
    done: Receiver<JobResult>,
    thread: Option<JoinHandle<()>>,
    in_flight: Option<InFlight>,
    is_index_behind: bool,
}

/// The batch that is being written.
#[derive(Clone, Copy)]
struct InFlight {
    changes_coins: bool,
}

impl WriteBehind {
    /// Starts the thread; `runtime` drives the store.
    pub(super) fn start(
        writer: Writer,
        index: TransactionIndex,
        runtime: Handle,
    ) -> std::io::Result<Self> {
        let (jobs, inbox) = mpsc::sync_channel(1);
        let (results, done) = mpsc::sync_channel(1);
        let writing = WriterThread {
            writer,
            index,
            runtime,
            is_index_behind: false,
        };
        let thread = std::thread::Builder::new()
            .name("store-commits".to_owned())
            .spawn(move || writing.run(&inbox, &results))?;
        Ok(Self {
            jobs: Some(jobs),
            done,
            thread: Some(thread),
            in_flight: None,
            is_index_behind: false,
        })
    }

    /// Starts to write a batch; none may be in flight.
    pub(super) fn begin(&mut self, batch: Box<Batch>) -> Result<(), StorageError> {
        let changes_coins = batch.coins.is_some();
        self.send(Job::Write(batch))?;
        self.in_flight = Some(InFlight { changes_coins });
        Ok(())
    }

    /// Waits for the batch in flight, if any.
    pub(super) fn finish(&mut self) -> Result<Option<Written>, StorageError> {
        if self.in_flight.take().is_none() {
            return Ok(None);
        }
        let JobResult { batch, result, .. } = self.wait()?;
        Ok(batch.map(|batch| (batch, result)))
    }

    /// Returns whether a batch that changes coins is in flight.
    pub(super) fn changes_coins(&self) -> bool {
        self.in_flight.is_some_and(|it| it.changes_coins)
    }

    /// Updates the transaction index to the tip; no batch may be in flight.
    pub(super) fn catch_up(&mut self) -> Result<(), StorageError> {
        self.run_job(Job::CatchUp)
    }

    /// Updates the transaction index by one step; returns whether it still lags. No batch may be in
    /// flight.
    pub(super) fn index(&mut self) -> Result<bool, StorageError> {
        if self.is_index_behind {
            self.run_job(Job::Index)?;
        }
        Ok(self.is_index_behind)
    }

    /// Prunes the blocks below a height; no batch may be in flight.
    pub(super) fn prune(&mut self, below: Height) -> Result<(), StorageError> {
        self.run_job(Job::Prune(below))
    }

    /// Writes the blocks from `first` up to the pruned height; no batch may be in flight.
    pub(super) fn restore_history(
        &mut self,
        first: Height,
        batch: Box<Batch>,
    ) -> Result<(), StorageError> {
        self.run_job(Job::History(first, batch))
    }

    /// Sets a record durably; no batch may be in flight.
    pub(super) fn set_record(
        &mut self,
        name: &'static str,
        value: Bytes,
    ) -> Result<(), StorageError> {
        self.run_job(Job::Record(name, value))
    }

    fn run_job(&mut self, job: Job) -> Result<(), StorageError> {
        self.send(job)?;
        self.wait()?.result
    }

    fn wait(&mut self) -> Result<JobResult, StorageError> {
        let done = self.done.recv().map_err(|_| thread_ended())?;
        self.is_index_behind = done.is_index_behind;
        Ok(done)
    }

    fn send(&self, job: Job) -> Result<(), StorageError> {
        assert!(self.in_flight.is_none(), "one batch at a time");
        let jobs = self.jobs.as_ref().ok_or_else(thread_ended)?;
        jobs.send(job).map_err(|_| thread_ended())
    }
}

impl Drop for WriteBehind {
    fn drop(&mut self) {
        if let Ok(Some((_, Err(error)))) = self.finish() {
            tracing::error!(%error, "writing the last commit failed");
        }
        drop(self.jobs.take());
        if self.thread.take().is_some_and(|it| it.join().is_err()) {
            tracing::error!("the database writer thread panicked");
        }
    }
}

fn thread_ended() -> StorageError {
    StorageError::Failed("the database writer thread has exited".to_owned())
}

/// What the thread owns.
struct WriterThread {
    writer: Writer,
    index: TransactionIndex,
    runtime: Handle,
    /// Whether blocks joined the active chain that the index does not have.
    is_index_behind: bool,
}

impl WriterThread {
    fn run(mut self, inbox: &Receiver<Job>, results: &SyncSender<JobResult>) {
        for job in inbox {
            let (batch, result) = match job {
                Job::Write(batch) => {
                    let result = self.write(&batch);
                    (Some(batch), result)
                }
                Job::CatchUp => (None, self.catch_up()),
                Job::Index => (None, self.index_step()),
                Job::Prune(below) => (None, self.prune(below)),
                Job::History(first, batch) => (None, self.restore_history(first, &batch)),
                Job::Record(name, value) => (None, self.set_record(name, value)),
            };
            let done = JobResult {
                batch,
                result,
                is_index_behind: self.is_index_behind,
            };
            if results.send(done).is_err() {
                break;
            }
        }
        let recent = self.index.write_recent(&mut self.writer);
        if let Err(error) = self.runtime.block_on(recent) {
            tracing::warn!(%error, "the newest transactions will be indexed at the next start");
        }
        // Correctness: a dropped connection closes later, but the caller that joins this thread
        // assumes that the database is closed.
        if let Err(error) = self.runtime.block_on(self.writer.close()) {
            tracing::warn!(%error, "closing the database failed");
        }
    }

    fn write(&mut self, batch: &Batch) -> Result<(), StorageError> {
        self.runtime.block_on(self.writer.commit(batch))?;
        self.is_index_behind |= batch.chain.is_some();
        // A bulk import leaves the index behind; it catches up in short steps
        // ([`WriteBehind::index`]).
        //
        // Correctness: if indexing hits a full disk, the batch is written again, which is
        // idempotent.
        if batch.durability == Durability::Synced && batch.chain.is_some() {
            if self.index.try_extend(batch)? {
                self.is_index_behind = false;
            } else {
                self.index_step()?;
            }
        }
        Ok(())
    }

    fn index_step(&mut self) -> Result<(), StorageError> {
        let step = self.index.short_step(&mut self.writer);
        self.is_index_behind = self.runtime.block_on(step)?;
        Ok(())
    }

    /// Correctness: what is pruned cannot be indexed any more, so the index goes first.
    fn prune(&mut self, below: Height) -> Result<(), StorageError> {
        self.catch_up()?;
        let pruned = self.writer.prune_blocks(below, u32::MAX);
        Ok(self.runtime.block_on(pruned).map(drop)?)
    }

    fn restore_history(&mut self, first: Height, batch: &Batch) -> Result<(), StorageError> {
        let own = StoreChanges {
            transactions: self.runtime.block_on(self.index.backfill(batch))?,
            pruned_below: Some(first),
            ..StoreChanges::default()
        };
        Ok(self
            .runtime
            .block_on(self.writer.commit_with(batch, &own))?)
    }

    fn set_record(&mut self, name: &'static str, value: Bytes) -> Result<(), StorageError> {
        let own = StoreChanges {
            records: vec![(name, Some(value))],
            ..StoreChanges::default()
        };
        let batch = Batch::default();
        let written = self.writer.commit_with(&batch, &own);
        Ok(self.runtime.block_on(written)?)
    }

    fn catch_up(&mut self) -> Result<(), StorageError> {
        self.is_index_behind = true;
        let caught_up = self.index.catch_up(&mut self.writer);
        self.runtime.block_on(caught_up)?;
        self.is_index_behind = false;
        Ok(())
    }
}
