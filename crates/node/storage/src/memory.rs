//! In-memory storage, for tests and simulations.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use synod_primitives::{BlockHash, Height, OutPoint, Work};

use crate::Coin;
use crate::batch::{Batch, HeaderRecord, StoredChain};
use crate::port::{Storage, StorageError};

/// Storage over maps. A clone is a snapshot, as a copy of a database's files would be.
#[derive(Clone, Debug, Default)]
pub struct MemoryStorage {
    headers: BTreeMap<BlockHash, HeaderRecord>,
    blocks: BTreeMap<BlockHash, Bytes>,
    undo: BTreeMap<BlockHash, Bytes>,
    active: Vec<BlockHash>,
    coins: BTreeMap<OutPoint, Coin>,
    coins_tip: Option<BlockHash>,
    engine_records: Option<Bytes>,
    engine_state: Option<Bytes>,
    commits: u64,
    pruned_below: Height,
}

impl MemoryStorage {
    /// Starts empty.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of commits so far.
    #[must_use]
    pub fn commits(&self) -> u64 {
        self.commits
    }

    /// Borrows the coins table.
    #[must_use]
    pub fn coins(&self) -> &BTreeMap<OutPoint, Coin> {
        &self.coins
    }
}

impl Storage for MemoryStorage {
    fn load(&mut self) -> Result<StoredChain, StorageError> {
        let tip = self.active.last().and_then(|hash| self.headers.get(hash));
        Ok(StoredChain {
            tip: tip.map(|record| (record.height, record.hash)),
            coins_tip: self.coins_tip,
            engine_records: self.engine_records.clone(),
            engine_state: self.engine_state.clone(),
            pruned_below: self.pruned_below,
        })
    }

    fn load_subtree(&mut self, root: BlockHash) -> Result<Vec<HeaderRecord>, StorageError> {
        let Some(root) = self.headers.get(&root) else {
            return Ok(Vec::new());
        };
        let above = self
            .headers
            .values()
            .filter(|record| record.height > root.height);
        let mut headers: Vec<HeaderRecord> = above.chain([root]).cloned().collect();
        headers.sort_by_key(|record| (record.height, record.arrival));
        Ok(headers)
    }

    fn load_stale(&mut self, least: Work) -> Result<Vec<HeaderRecord>, StorageError> {
        let stale = self.headers.values().filter(|record| {
            record.chainwork >= least
                && self.active.get(record.height.0 as usize) != Some(&record.hash)
        });
        Ok(stale.cloned().collect())
    }

    fn load_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        Ok(self.headers.get(&hash).cloned())
    }

    fn load_active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StorageError> {
        let header_at = |height: u32| {
            let hash = self.active.get(height as usize);
            hash.and_then(|hash| self.headers.get(hash).cloned())
                .ok_or_else(|| StorageError::Corrupt(format!("no header at height {height}")))
        };
        heights.map(header_at).collect()
    }

    fn load_block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        Ok(self.blocks.get(&hash).cloned())
    }

    fn load_undo(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        Ok(self.undo.get(&hash).cloned())
    }

    fn load_coins(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<(OutPoint, Coin)>, StorageError> {
        let found = outpoints.iter().filter_map(|outpoint| {
            self.coins
                .get(outpoint)
                .map(|coin| (*outpoint, coin.clone()))
        });
        Ok(found.collect())
    }

    fn commit(&mut self, batch: Batch) -> Result<(), StorageError> {
        self.commits += 1;
        self.headers.extend(
            batch
                .headers
                .into_iter()
                .map(|record| (record.hash, record)),
        );
        self.blocks.extend(batch.blocks);
        self.undo.extend(batch.undo);
        if let Some(change) = batch.chain {
            let kept = change.fork.map_or(0, |(height, _)| height.0 as usize + 1);
            self.active.truncate(kept);
            self.active.extend(change.connected);
        }
        if let Some(flush) = batch.coins {
            for outpoint in flush.deletes {
                self.coins.remove(&outpoint);
            }
            self.coins.extend(flush.inserts);
            self.coins_tip = Some(flush.tip);
        }
        if batch.engine_records.is_some() {
            self.engine_records = batch.engine_records;
        }
        if batch.engine_state.is_some() {
            self.engine_state = batch.engine_state;
        }
        Ok(())
    }

    fn prune(&mut self, below: Height) -> Result<Height, StorageError> {
        let (headers, kept) = (&self.headers, below);
        let is_kept = |hash: &BlockHash| {
            let record = headers.get(hash);
            record.is_none_or(|it| it.height >= kept || it.height == Height::GENESIS)
        };
        self.blocks.retain(|hash, _| is_kept(hash));
        self.undo.retain(|hash, _| is_kept(hash));
        self.pruned_below = below;
        Ok(below)
    }
}
