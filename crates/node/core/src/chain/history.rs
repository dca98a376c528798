//! Header lookups over the whole chain: in the tree, and below its root in storage.

use synod_ledger::{MEDIAN_TIME_SPAN, MedianTimes, median_time_past};
use synod_primitives::{BlockHash, Height};
use synod_storage::{HeaderRecord, StorageError};

use super::buffered_storage::BufferedStorage;
use super::{BlockTree, Chain};

/// The active chain from the genesis block to the tip.
pub(super) struct ActiveChain<'a> {
    pub(super) tree: &'a BlockTree,
    pub(super) storage: &'a BufferedStorage,
}

impl ActiveChain<'_> {
    fn headers(&self, first: Height, limit: u32) -> Result<Vec<HeaderRecord>, StorageError> {
        let (root, end) = (self.tree.root_height().0, first.0.saturating_add(limit));
        let mut records = self.storage.active_headers(first.0..end.min(root))?;
        let ids = (first.0.max(root)..end).map_while(|height| self.tree.active_at(Height(height)));
        records.extend(ids.map(|id| self.tree.entry(id).record.clone()));
        Ok(records)
    }
}

impl MedianTimes for ActiveChain<'_> {
    /// Correctness: the ledger has no way to report a failed read. The result then satisfies no time lock,
    /// and [`BufferedStorage::check_reads`] fails before a block is rejected because of it.
    fn median_time_past(&self, height: Height) -> u32 {
        let end = height.min(self.tree.tip_height()).next().0;
        let first = end.saturating_sub(MEDIAN_TIME_SPAN as u32);
        self.headers(Height(first), end - first)
            .map_or(u32::MAX, |records| {
                let times: Vec<u32> = records.iter().map(|record| record.header.time).collect();
                median_time_past(&times)
            })
    }
}

impl MedianTimes for Chain {
    fn median_time_past(&self, height: Height) -> u32 {
        self.active_chain().median_time_past(height)
    }
}

impl Chain {
    fn active_chain(&self) -> ActiveChain<'_> {
        ActiveChain {
            tree: &self.tree,
            storage: &self.storage,
        }
    }

    /// Returns a header of any branch.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        match self.tree.find(hash) {
            Some(id) => Ok(Some(self.tree.entry(id).record.clone())),
            None if self.tree.root_height() == Height::GENESIS => Ok(None),
            None => self.storage.header(hash),
        }
    }

    /// Returns whether a block was stored and is not known to be invalid; it may have been pruned.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn has_block(&self, hash: BlockHash) -> Result<bool, StorageError> {
        Ok(self
            .header(hash)?
            .is_some_and(|record| record.status.has_block()))
    }

    /// Returns at most `limit` headers of the active chain, starting at a height.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn active_headers(
        &self,
        first: Height,
        limit: u32,
    ) -> Result<Vec<HeaderRecord>, StorageError> {
        self.active_chain().headers(first, limit)
    }

    /// Returns the hash of the active block at a height; `None` above the tip.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn active_hash(&self, height: Height) -> Result<Option<BlockHash>, StorageError> {
        Ok(self
            .active_headers(height, 1)?
            .first()
            .map(|record| record.hash))
    }

    /// Returns the height of a block if it is on the active chain.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn active_height(&self, hash: BlockHash) -> Result<Option<Height>, StorageError> {
        let Some(record) = self.header(hash)? else {
            return Ok(None);
        };
        Ok((self.active_hash(record.height)? == Some(hash)).then_some(record.height))
    }

    /// Returns the height at which a block's branch meets the active chain; 0 for an unknown block.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn fork_height(&self, mut hash: BlockHash) -> Result<Height, StorageError> {
        while let Some(record) = self.header(hash)? {
            if self.active_hash(record.height)? == Some(hash) {
                return Ok(record.height);
            }
            hash = record.header.previous_block_hash;
        }
        Ok(Height::GENESIS)
    }

    /// Returns hashes of the active chain, dense at the tip and ever sparser towards the genesis
    /// block, which is the last (Core: `CBlockLocator`).
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn locator(&self) -> Result<Vec<BlockHash>, StorageError> {
        let mut hashes = Vec::with_capacity(32);
        let (mut height, mut step) = (self.tree.tip_height().0, 1);
        loop {
            hashes.extend(self.active_hash(Height(height))?);
            if height == 0 {
                return Ok(hashes);
            }
            if hashes.len() > 10 {
                step *= 2;
            }
            height = height.saturating_sub(step);
        }
    }

    /// Returns the height of the first of the hashes that is on the active chain, or else 0.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn locate(&self, locator: &[BlockHash]) -> Result<Height, StorageError> {
        let mut heights = locator.iter().map(|hash| self.active_height(*hash));
        heights
            .find_map(Result::transpose)
            .unwrap_or(Ok(Height::GENESIS))
    }
}
