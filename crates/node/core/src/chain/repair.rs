//! Replacing the bytes of a stored block.

use bytes::Bytes;
use synod_ledger::{BlockContext, CheckedBlock, Rules};
use synod_primitives::{Block, Height};
use synod_storage::{Batch, HeaderRecord, StorageError};

use super::Chain;
use crate::verdict::{Blame, Refusal};

/// The bytes of a block that was accepted before, proven by its header.
#[derive(Debug)]
pub struct BlockCopy {
    block: Block,
    height: Height,
}

impl BlockCopy {
    /// Checks that bytes from an untrusted source are the block of a stored header, witnesses included.
    ///
    /// # Errors
    /// They are another block, or a mutation of this one.
    pub fn validate(raw: &Bytes, record: &HeaderRecord, rules: &Rules) -> Result<Self, Refusal> {
        let malformed = |detail| Refusal::new("block-malformed", detail, Blame::Malformed);
        let block = Block::decode(raw).map_err(|error| malformed(error.to_string()))?;
        if block.hash() != record.hash {
            return Err(malformed(format!("this is not block {}", record.hash)));
        }
        let context = BlockContext {
            height: record.height,
            // The header commits to the lock times, which were checked when the block was accepted.
            parent_median_time: u32::MAX,
        };
        CheckedBlock::validate(&block)
            .and_then(|checked| checked.in_context(context, rules))
            .map_err(|error| Refusal::from(&error))?;
        Ok(Self {
            block,
            height: record.height,
        })
    }

    /// Returns the batch that overwrites the stored bytes.
    #[must_use]
    pub fn to_batch(&self) -> Batch {
        Batch {
            blocks: vec![(self.block.hash(), self.block.raw().clone())],
            ..Batch::default()
        }
    }
}

impl Chain {
    /// Durably overwrites a stored block with a sound copy, unless it was pruned meanwhile.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again, unless it was full.
    pub fn replace_block(&mut self, copy: &BlockCopy) -> Result<(), StorageError> {
        if copy.height < self.pruned_below() {
            return Ok(());
        }
        self.storage.retry()?;
        self.storage.commit(copy.to_batch())
    }
}
