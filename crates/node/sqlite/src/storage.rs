//! The `Storage` trait implemented on SQLite.

mod transaction_index;
mod write_behind;

use std::cell::OnceCell;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use bytes::Bytes;
use synod_primitives::{BlockHash, Height, OutPoint, Work};
use synod_storage::{
    Batch, Coin, CoinsFlush, Durability, HeaderRecord, Storage, StorageError, StoredChain,
};
use tokio::runtime::{Builder, Handle, Runtime};

use self::transaction_index::TransactionIndex;
use self::write_behind::WriteBehind;
use crate::coin_reader::CoinReader;
use crate::error::StoreError;
use crate::header_reader::HeaderReader;
use crate::keyed::COINS;
use crate::meta;
use crate::reader::Reader;
use crate::state::ChainState;
use crate::writer::{ENGINE_RECORD, ENGINE_STATE_RECORD, Writer};

/// The node core's storage. Reads and synced commits block the calling thread; deferred commits are
/// written in the background, one at a time.
pub struct SqliteStorage {
    /// Opened on first use. Dropped before the writer, so that it is not the last connection.
    header_reader: OnceCell<HeaderReader>,
    writing: WriteBehind,
    reader: Reader,
    /// Opened on the first coin lookup.
    coin_reader: Option<CoinReader>,
    runtime: Handle,
    /// Unwritten batches, oldest first, including those that failed on a full disk. The node core
    /// has applied them already, so reads consult them first.
    unwritten: VecDeque<Box<Batch>>,
}

impl SqliteStorage {
    /// Wraps a store's writer and reader.
    ///
    /// # Errors
    /// A thread cannot be started.
    pub fn new(writer: Writer, reader: Reader) -> std::io::Result<Self> {
        let runtime = shared_runtime()?;
        let reader = reader.for_storage();
        let index = TransactionIndex::new(reader.clone());
        Ok(Self {
            header_reader: OnceCell::new(),
            writing: WriteBehind::start(writer, index, runtime.clone())?,
            reader,
            coin_reader: None,
            runtime,
            unwritten: VecDeque::new(),
        })
    }

    async fn load_state(&self) -> Result<StoredChain, StoreError> {
        let mut snapshot = self.reader.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        // Damaged tallies are reported at the start, not by the first block that needs them.
        COINS.tallies(&mut snapshot).await?;
        Ok(StoredChain {
            tip: state.tip,
            coins_tip: state.coins_tip,
            engine_records: meta::load(&mut snapshot, &state, ENGINE_RECORD).await?,
            engine_state: meta::load(&mut snapshot, &state, ENGINE_STATE_RECORD).await?,
            pruned_below: state.pruned_below,
        })
    }

    fn header_reader(&self) -> Result<&HeaderReader, StoreError> {
        if let Some(reader) = self.header_reader.get() {
            return Ok(reader);
        }
        let reader = self.reader.header_reader()?;
        Ok(self.header_reader.get_or_init(|| reader))
    }

    /// Reads coins on this thread. The absence of a coin is proven, since it makes a block invalid.
    fn find_coins(&mut self, outpoints: &[OutPoint]) -> Result<Vec<(OutPoint, Coin)>, StoreError> {
        if outpoints.is_empty() {
            return Ok(Vec::new());
        }
        let coin_reader = match &mut self.coin_reader {
            Some(open) => open,
            none => none.insert(self.reader.coin_reader()?),
        };
        let mut found = coin_reader.coins(outpoints)?;
        if found.len() == outpoints.len() {
            return Ok(found);
        }
        let is_missing = |outpoint: &&OutPoint| {
            found
                .binary_search_by_key(*outpoint, |(at, _)| *at)
                .is_err()
        };
        let missing: Vec<OutPoint> = outpoints.iter().filter(is_missing).copied().collect();
        let proven = self.reader.coins_proven(&missing);
        found.extend(self.runtime.block_on(proven)?);
        found.sort_unstable_by_key(|(at, _)| *at);
        Ok(found)
    }

    /// Splits the requested coins into those that unwritten batches create and those that they do
    /// not mention. Coins that they delete are in neither list.
    fn split_unwritten(&self, outpoints: &[OutPoint]) -> (Vec<(OutPoint, Coin)>, Vec<OutPoint>) {
        let flushes = || {
            let newest_first = self.unwritten.iter().rev();
            newest_first.filter_map(|batch| batch.coins.as_ref())
        };
        let (mut made, mut rest) = (Vec::new(), Vec::new());
        for outpoint in outpoints {
            match flushes().find_map(|flush| change_of(flush, outpoint)) {
                Some(Some(coin)) => made.push((*outpoint, coin)),
                Some(None) => {}
                None => rest.push(*outpoint),
            }
        }
        (made, rest)
    }

    /// Waits for the batch in flight; if it failed, it returns to the queue.
    fn finish_write(&mut self) -> Result<(), StorageError> {
        match self.writing.finish()? {
            Some((batch, Err(error))) => {
                self.unwritten.push_front(batch);
                Err(error)
            }
            Some((_, Ok(()))) | None => Ok(()),
        }
    }

    /// Waits until readers and [`Self::unwritten`] together show all batches.
    ///
    /// Correctness: a batch that failed on a full disk is among the unwritten ones; the next commit
    /// retries it and reports the error.
    fn finish_write_for_reading(&mut self) -> Result<(), StorageError> {
        match self.finish_write() {
            Err(StorageError::Full(_)) => Ok(()),
            settled => settled,
        }
    }

    /// Writes all batches in order; the last one in the background if it is deferred.
    fn write(&mut self) -> Result<(), StorageError> {
        self.finish_write()?;
        while let Some(batch) = self.unwritten.pop_front() {
            let may_follow = self.unwritten.is_empty() && batch.durability == Durability::Deferred;
            self.writing.begin(batch)?;
            if !may_follow {
                self.finish_write()?;
            }
        }
        Ok(())
    }
}

/// Returns the runtime for the timers and tasks of the connection pools. It lasts as long as the process.
///
/// Correctness: threads that use the storage can outlive the program's runtime, as after a failed
/// start, and a timer of a runtime that has shut down panics.
fn shared_runtime() -> std::io::Result<Handle> {
    static RUNTIME: Mutex<Option<Runtime>> = Mutex::new(None);
    let mut slot = RUNTIME.lock().unwrap_or_else(PoisonError::into_inner);
    let runtime = match &mut *slot {
        Some(runtime) => runtime,
        none => none.insert(
            Builder::new_multi_thread()
                .worker_threads(1)
                .thread_name("store-runtime")
                .enable_time()
                .build()?,
        ),
    };
    Ok(runtime.handle().clone())
}

/// The effect of a flush on a coin: created, deleted, or none.
fn change_of(flush: &CoinsFlush, outpoint: &OutPoint) -> Option<Option<Coin>> {
    let inserted = flush.inserts.binary_search_by_key(outpoint, |(at, _)| *at);
    if let Ok(index) = inserted {
        return Some(Some(flush.inserts[index].1.clone()));
    }
    flush
        .deletes
        .binary_search(outpoint)
        .is_ok()
        .then_some(None)
}

impl Storage for SqliteStorage {
    fn load(&mut self) -> Result<StoredChain, StorageError> {
        // Bulk work may have left the index behind.
        self.finish_write()?;
        match self.writing.catch_up() {
            // The node starts all the same, and the index follows when there is space.
            Err(StorageError::Full(_)) => {}
            caught_up => caught_up?,
        }
        Ok(self.runtime.block_on(self.load_state())?)
    }

    fn load_subtree(&mut self, root: BlockHash) -> Result<Vec<HeaderRecord>, StorageError> {
        self.retry()?;
        Ok(self.header_reader()?.since(root)?)
    }

    fn load_stale(&mut self, least: Work) -> Result<Vec<HeaderRecord>, StorageError> {
        self.retry()?;
        Ok(self.header_reader()?.stale(least)?)
    }

    fn load_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        Ok(self.header_reader()?.find(hash)?)
    }

    fn load_active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StorageError> {
        Ok(self.header_reader()?.active(heights)?)
    }

    fn load_block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.finish_write_for_reading()?;
        let unwritten = self.unwritten.iter();
        if let Some(raw) = unwritten.rev().find_map(|it| find(&it.blocks, hash)) {
            return Ok(Some(raw));
        }
        Ok(self.runtime.block_on(self.reader.block(hash))?)
    }

    fn load_undo(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.finish_write_for_reading()?;
        let unwritten = self.unwritten.iter();
        if let Some(raw) = unwritten.rev().find_map(|it| find(&it.undo, hash)) {
            return Ok(Some(raw));
        }
        Ok(self.runtime.block_on(self.reader.undo(hash))?)
    }

    fn load_coins(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<(OutPoint, Coin)>, StorageError> {
        if self.writing.changes_coins() {
            self.finish_write_for_reading()?;
        }
        let (mut found, rest) = self.split_unwritten(outpoints);
        found.extend(self.find_coins(&rest)?);
        found.sort_unstable_by_key(|(outpoint, _)| *outpoint);
        Ok(found)
    }

    fn commit(&mut self, batch: Batch) -> Result<(), StorageError> {
        let (started, durability) = (Instant::now(), batch.durability);
        self.unwritten.push_back(Box::new(batch));
        self.write()?;
        if durability == Durability::Synced {
            self.reader.syncs().record(started.elapsed());
        }
        Ok(())
    }

    fn prune(&mut self, below: Height) -> Result<Height, StorageError> {
        self.retry()?;
        self.writing.prune(below)?;
        Ok(below)
    }

    fn restore_history(&mut self, first: Height, batch: Batch) -> Result<(), StorageError> {
        self.retry()?;
        self.writing.restore_history(first, Box::new(batch))
    }

    fn set_record(&mut self, name: &'static str, value: Bytes) -> Result<(), StorageError> {
        self.retry()?;
        self.writing.set_record(name, value)
    }

    fn run_deferred_work(&mut self) -> Result<bool, StorageError> {
        self.retry()?;
        self.writing.index()
    }

    fn retry(&mut self) -> Result<(), StorageError> {
        self.write()?;
        self.finish_write()
    }
}

fn find(blocks: &[(BlockHash, Bytes)], hash: BlockHash) -> Option<Bytes> {
    let found = blocks.iter().find(|(at, _)| *at == hash);
    found.map(|(_, raw)| raw.clone())
}

/// Converts an error for the node core.
impl From<StoreError> for StorageError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::DiskFull => Self::Full(error.to_string()),
            StoreError::Corrupt { .. } => Self::Corrupt(error.to_string()),
            _ => Self::Failed(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests;
