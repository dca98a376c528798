//! The synchronous `Storage` trait and its error.

use std::ops::Range;

use bytes::Bytes;
use synod_primitives::{BlockHash, Height, OutPoint, Work};

use crate::Coin;
use crate::batch::{Batch, HeaderRecord, StoredChain};

/// A storage failure. The node can continue only after [`StorageError::Full`]; after the others it
/// stops until it is opened again.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StorageError {
    /// The disk is full; the node can continue when space is free ([`Storage::retry`]).
    #[error("storage is full: {0}")]
    Full(String),
    /// Stored data is corrupt.
    #[error("storage is damaged: {0}")]
    Corrupt(String),
    /// Anything else.
    #[error("storage failed: {0}")]
    Failed(String),
}

/// The storage operations of a node core.
pub trait Storage: Send {
    /// Loads the chain at startup.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load(&mut self) -> Result<StoredChain, StorageError>;

    /// Reads the header `root`, followed by its descendants, parents first. Other headers that are
    /// newer than `root` may be among them.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load_subtree(&mut self, root: BlockHash) -> Result<Vec<HeaderRecord>, StorageError>;

    /// Reads the headers outside the active chain that have at least this chainwork, in any order.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load_stale(&mut self, least: Work) -> Result<Vec<HeaderRecord>, StorageError>;

    /// Reads a header of any branch. Batches since the last [`Storage::retry`] need not be visible.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError>;

    /// Reads the headers of the active chain at these heights, which are not above the tip. Batches
    /// since the last [`Storage::retry`] need not be visible.
    ///
    /// # Errors
    /// Storage failed, or a header is damaged or missing.
    fn load_active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StorageError>;

    /// Reads a block.
    ///
    /// # Errors
    /// Storage failed, or the bytes do not hash to `hash`.
    fn load_block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError>;

    /// Reads undo data.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load_undo(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError>;

    /// Reads the coins that exist; `outpoints` is sorted.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    fn load_coins(&mut self, outpoints: &[OutPoint])
    -> Result<Vec<(OutPoint, Coin)>, StorageError>;

    /// Writes a batch in one transaction.
    ///
    /// # Errors
    /// Storage failed; nothing of the batch is written then. After [`StorageError::Full`], storage
    /// keeps the batch in memory and serves reads as if it were written, because the caller has
    /// applied it already. No other batch may follow until [`Storage::retry`] succeeds.
    fn commit(&mut self, batch: Batch) -> Result<(), StorageError>;

    /// Removes blocks and undo data of all branches below a height; returns the height below
    /// which all is removed.
    ///
    /// # Errors
    /// Storage failed; then nothing is removed.
    fn prune(&mut self, below: Height) -> Result<Height, StorageError> {
        Err(StorageError::Failed(format!(
            "this storage cannot prune the blocks below {below}"
        )))
    }

    /// Writes a batch with the active blocks from `first` up to the pruned height, which then is `first`.
    ///
    /// # Errors
    /// Storage failed; then nothing is written or kept for a retry.
    fn restore_history(&mut self, first: Height, _batch: Batch) -> Result<(), StorageError> {
        Err(StorageError::Failed(format!(
            "this storage cannot restore the blocks from {first} on"
        )))
    }

    /// Durably sets a small named record for the service around the core.
    ///
    /// # Errors
    /// Storage failed; then the record is as it was.
    fn set_record(&mut self, name: &'static str, _value: Bytes) -> Result<(), StorageError> {
        Err(StorageError::Failed(format!(
            "this storage cannot store the record {name}"
        )))
    }

    /// Does a bounded part of the work that commits have deferred, such as indexing; returns
    /// whether more remains.
    ///
    /// # Errors
    /// As [`Storage::commit`].
    fn run_deferred_work(&mut self) -> Result<bool, StorageError> {
        Ok(false)
    }

    /// Writes the batch that failed on a full disk, if there is one.
    ///
    /// # Errors
    /// As [`Storage::commit`]; the disk may still be full.
    fn retry(&mut self) -> Result<(), StorageError> {
        Ok(())
    }
}
