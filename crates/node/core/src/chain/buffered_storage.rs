//! Storage with a buffer of uncommitted writes, which reads also see.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use synod_ledger::{BlockUndo, Coin};
use synod_primitives::{Block, BlockHash, Height, OutPoint};
use synod_storage::{Batch, Durability, HeaderRecord, Storage, StorageError};

use super::tree::{BlockTree, EntryId};

/// Storage with the writes that wait for the next commit.
pub(crate) struct BufferedStorage {
    storage: Box<dyn Storage>,
    /// Headers whose stored record is outdated or missing.
    changed: BTreeSet<EntryId>,
    /// The engine's proofs of blocks that came in lately.
    proofs: BTreeMap<EntryId, Bytes>,
    blocks: Vec<(BlockHash, Bytes)>,
    undo: Vec<(BlockHash, Bytes)>,
    /// The size of the buffered blocks and undo data.
    pending_bytes: usize,
    /// The tip that storage has.
    tip: EntryId,
    /// The block that the stored UTXO set corresponds to.
    coins_tip: BlockHash,
    /// Blocks and undo data below this height are not in storage any more.
    pruned_below: Height,
    /// The first failure to read a header.
    read_failure: OnceCell<StorageError>,
}

impl BufferedStorage {
    /// Wraps storage that has this tip and the coins of this block.
    pub(super) fn new(
        storage: Box<dyn Storage>,
        tip: EntryId,
        coins_tip: BlockHash,
        pruned_below: Height,
    ) -> Self {
        Self {
            storage,
            changed: BTreeSet::new(),
            proofs: BTreeMap::new(),
            blocks: Vec::new(),
            undo: Vec::new(),
            pending_bytes: 0,
            tip,
            coins_tip,
            pruned_below,
            read_failure: OnceCell::new(),
        }
    }

    /// Borrows storage without the buffer.
    pub(super) fn inner(&mut self) -> &mut dyn Storage {
        &mut *self.storage
    }

    /// Reads a header that is not in the tree.
    pub(super) fn header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        self.storage
            .load_header(hash)
            .map_err(|error| self.record_failure(error))
    }

    /// Reads active headers below the root of the tree.
    pub(super) fn active_headers(
        &self,
        heights: Range<u32>,
    ) -> Result<Vec<HeaderRecord>, StorageError> {
        if heights.is_empty() {
            return Ok(Vec::new());
        }
        self.storage
            .load_active(heights)
            .map_err(|error| self.record_failure(error))
    }

    fn record_failure(&self, error: StorageError) -> StorageError {
        self.read_failure.get_or_init(|| error).clone()
    }

    /// Fails if reading a header has ever failed, also for a caller that could not report it.
    pub(super) fn check_reads(&self) -> Result<(), StorageError> {
        self.read_failure.get().cloned().map_or(Ok(()), Err)
    }

    pub(super) fn tip(&self) -> EntryId {
        self.tip
    }

    pub(super) fn set_tip(&mut self, tip: EntryId) {
        self.tip = tip;
    }

    pub(super) fn coins_tip(&self) -> BlockHash {
        self.coins_tip
    }

    pub(super) fn pruned_below(&self) -> Height {
        self.pruned_below
    }

    /// Returns the bytes of blocks and undo data that wait for a commit.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.pending_bytes
    }

    /// Returns the number of blocks that wait for a commit.
    pub(crate) fn pending_blocks(&self) -> usize {
        self.blocks.len()
    }

    /// Notes that the record of a header has to be written.
    pub(super) fn mark_changed(&mut self, id: EntryId) {
        self.changed.insert(id);
    }

    /// Adds a block to the next commit, with the engine's proof of its header where it has one.
    pub(super) fn add_block(&mut self, id: EntryId, block: &Block, proof: Bytes) {
        self.mark_changed(id);
        self.pending_bytes += block.size() + proof.len();
        if !proof.is_empty() {
            self.proofs.insert(id, proof);
        }
        self.blocks.push((block.hash(), block.raw().clone()));
    }

    /// Adds undo data to the next commit.
    pub(super) fn add_undo(&mut self, id: EntryId, hash: BlockHash, undo: Bytes) {
        self.mark_changed(id);
        self.pending_bytes += undo.len();
        self.undo.push((hash, undo));
    }

    /// Drops a block from the next commit.
    pub(super) fn drop_block(&mut self, hash: BlockHash) {
        remove(&mut self.blocks, &mut self.pending_bytes, hash);
    }

    /// Drops undo data from the next commit.
    pub(super) fn drop_undo(&mut self, hash: BlockHash) {
        remove(&mut self.undo, &mut self.pending_bytes, hash);
    }

    /// Reads a block.
    ///
    /// # Errors
    /// Storage failed, is damaged or lacks the block.
    pub(super) fn block(&mut self, hash: BlockHash) -> Result<Arc<Block>, StorageError> {
        let raw = match find(&self.blocks, hash) {
            Some(raw) => Some(raw),
            None => self.storage.load_block(hash)?,
        };
        let damaged = |why: &str| StorageError::Corrupt(format!("block {hash} {why}"));
        let raw = raw.ok_or_else(|| damaged("is missing"))?;
        let block = Block::decode(&raw).map_err(|_| damaged("does not decode"))?;
        if block.hash() == hash {
            Ok(block.into())
        } else {
            Err(damaged("has another hash"))
        }
    }

    /// Returns whether a block is written.
    pub(super) fn has_written_block(&mut self, hash: BlockHash) -> Result<bool, StorageError> {
        Ok(self.storage.load_block(hash)?.is_some())
    }

    /// Reads a block's undo data.
    pub(super) fn undo(&mut self, hash: BlockHash) -> Result<BlockUndo, StorageError> {
        let damaged = |why: String| StorageError::Corrupt(format!("undo data of {hash}: {why}"));
        let raw = match find(&self.undo, hash) {
            Some(raw) => Some(raw),
            None => self.storage.load_undo(hash)?,
        };
        let raw = raw.ok_or_else(|| damaged("is missing".to_owned()))?;
        BlockUndo::decode(&raw, hash).map_err(|error| damaged(error.to_string()))
    }

    /// Reads those of the coins that the table has; `outpoints` is sorted.
    pub(super) fn coins(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<(OutPoint, Coin)>, StorageError> {
        self.storage.load_coins(outpoints)
    }

    /// Returns the changed headers, and takes the buffered proofs.
    pub(super) fn take_proofs(&mut self) -> (Vec<EntryId>, BTreeMap<EntryId, Bytes>) {
        let changed = self.changed.iter().copied().collect();
        (changed, std::mem::take(&mut self.proofs))
    }

    /// Takes the buffered writes. The block `unverified` and later ones stay buffered, because no descendant
    /// of an invalid block may be stored.
    pub(super) fn take_batch(
        &mut self,
        tree: &BlockTree,
        unverified: Option<BlockHash>,
        proofs: Vec<(BlockHash, Bytes)>,
    ) -> Batch {
        let mut changed = std::mem::take(&mut self.changed);
        let mut blocks = std::mem::take(&mut self.blocks);
        let mut undo = std::mem::take(&mut self.undo);
        if let Some(lowest) = unverified {
            self.blocks = split_off(&mut blocks, lowest);
            self.undo = split_off(&mut undo, lowest);
            // Correctness: a disconnected block may have arrived later, and its undo data needs its header.
            let later: BTreeSet<_> = self.blocks.iter().map(|(hash, _)| *hash).collect();
            let mut kept = Vec::from_iter(undo.extract_if(.., |it| later.contains(&it.0)));
            kept.append(&mut self.undo);
            self.undo = kept;
            let waiting = self.blocks.iter().chain(&self.undo);
            let waiting: BTreeSet<_> = waiting.map(|(hash, _)| *hash).collect();
            let stays = |id: &EntryId| waiting.contains(&tree.entry(*id).record.hash);
            self.changed = changed.extract_if(.., stays).collect();
        }
        let waiting = self.blocks.iter().chain(&self.undo);
        self.pending_bytes = waiting.map(|(_, raw)| raw.len()).sum();
        let records = changed.iter().map(|id| tree.entry(*id).record.clone());
        Batch {
            headers: records.collect(),
            proofs,
            blocks,
            undo,
            ..Batch::default()
        }
    }

    /// Writes a batch, see [`Storage::commit`].
    pub(super) fn commit(&mut self, batch: Batch) -> Result<(), StorageError> {
        self.check_reads()?;
        if let Some(flush) = &batch.coins {
            self.coins_tip = flush.tip;
        }
        self.storage.commit(batch)
    }

    /// Makes all commits durable.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        self.storage.commit(Batch {
            durability: Durability::Synced,
            ..Batch::default()
        })
    }

    /// Writes the batch that failed for lack of disk space, see [`Storage::retry`].
    pub(crate) fn retry(&mut self) -> Result<(), StorageError> {
        self.storage.retry()
    }

    /// Forgets the blocks below a height, see [`Storage::prune`].
    pub(super) fn prune(&mut self, below: Height) -> Result<(), StorageError> {
        self.storage.retry()?;
        self.pruned_below = self.storage.prune(below)?;
        Ok(())
    }

    /// See [`Storage::restore_history`].
    pub(super) fn restore_history(
        &mut self,
        first: Height,
        batch: Batch,
    ) -> Result<(), StorageError> {
        self.storage.restore_history(first, batch)?;
        self.pruned_below = first;
        Ok(())
    }

    /// Stores a record for the surrounding service, see [`Storage::set_record`].
    pub(crate) fn set_record(
        &mut self,
        name: &'static str,
        value: Bytes,
    ) -> Result<(), StorageError> {
        self.storage.set_record(name, value)
    }

    /// See [`Storage::run_deferred_work`].
    pub(crate) fn run_deferred_work(&mut self) -> Result<bool, StorageError> {
        self.storage.run_deferred_work()
    }
}

fn find(waiting: &[(BlockHash, Bytes)], hash: BlockHash) -> Option<Bytes> {
    let found = waiting.iter().find(|(at, _)| *at == hash);
    found.map(|(_, raw)| raw.clone())
}

fn remove(waiting: &mut Vec<(BlockHash, Bytes)>, waiting_bytes: &mut usize, hash: BlockHash) {
    waiting.retain(|(at, raw)| {
        if *at == hash {
            *waiting_bytes = waiting_bytes.saturating_sub(raw.len());
        }
        *at != hash
    });
}

/// Splits off the entry with this hash and all later ones. If it is written already, as in a reorganization, all are later.
fn split_off(waiting: &mut Vec<(BlockHash, Bytes)>, hash: BlockHash) -> Vec<(BlockHash, Bytes)> {
    let position = waiting.iter().position(|(at, _)| *at == hash);
    waiting.split_off(position.unwrap_or(0))
}
