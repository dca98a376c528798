//! The blocks that a wallet knows: those of its transactions and a few near the tip.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
};

use bdk_wallet::{
    bitcoin::{BlockHash, constants::genesis_block},
    chain::{BlockId, ChainOracle, CheckPoint, local_chain},
};

use crate::NETWORK;

/// Blocks near the tip that are kept although no transaction of the wallet is in them.
const RECENT: usize = 32;

/// Hashes of the active chain by height; always with the first block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KnownBlocks(BTreeMap<u32, BlockHash>);

impl Default for KnownBlocks {
    fn default() -> Self {
        Self([(0, genesis_block(NETWORK).block_hash())].into())
    }
}

impl KnownBlocks {
    /// Reads the stored blocks; `None` when the first one is another network's or is missing.
    pub(super) fn load(stored: &local_chain::ChangeSet) -> Option<Self> {
        let known = stored.blocks.iter();
        let known = known.filter_map(|(height, hash)| Some((*height, (*hash)?)));
        let blocks = Self(known.collect());
        (blocks.0.get(&0) == Self::default().0.get(&0)).then_some(blocks)
    }

    /// All blocks, as changes to nothing.
    pub(super) fn initial_changes(&self) -> local_chain::ChangeSet {
        let blocks = self.0.iter().map(|(height, hash)| (*height, Some(*hash)));
        local_chain::ChangeSet {
            blocks: blocks.collect(),
        }
    }

    pub(super) fn tip(&self) -> BlockId {
        let (height, hash) = self.0.last_key_value().expect("the first block is there");
        BlockId {
            height: *height,
            hash: *hash,
        }
    }

    pub(super) fn at(&self, height: u32) -> Option<BlockHash> {
        self.0.get(&height).copied()
    }

    /// Returns the blocks up to a height, the newest first.
    pub(super) fn down_from(&self, height: u32) -> impl Iterator<Item = BlockId> {
        let blocks = self.0.range(..=height).rev();
        blocks.map(|(height, hash)| BlockId {
            height: *height,
            hash: *hash,
        })
    }

    /// Notes a block; returns whether anything changed.
    pub(super) fn insert(&mut self, block: BlockId, changes: &mut local_chain::ChangeSet) -> bool {
        let is_new = self.0.insert(block.height, block.hash) != Some(block.hash);
        if is_new {
            changes.blocks.insert(block.height, Some(block.hash));
        }
        is_new
    }

    /// Forgets all blocks above a height; returns whether there were any.
    pub(super) fn truncate(&mut self, height: u32, changes: &mut local_chain::ChangeSet) -> bool {
        let gone = self.0.split_off(&(height + 1));
        changes
            .blocks
            .extend(gone.keys().map(|height| (*height, None)));
        !gone.is_empty()
    }

    /// Forgets blocks that neither hold a transaction nor are near the tip. `occupied` gives the heights of
    /// the wallet's transactions from the highest down.
    pub(super) fn thin(
        &mut self,
        occupied: impl Iterator<Item = u32>,
        changes: &mut local_chain::ChangeSet,
    ) {
        let heights = self.0.keys().rev().copied();
        // Lower blocks were examined earlier.
        let older: Vec<u32> = heights.skip(RECENT).take(2 * RECENT).collect();
        let lowest = older.last().copied().unwrap_or(u32::MAX);
        let occupied: BTreeSet<u32> = occupied.take_while(|height| *height >= lowest).collect();
        // The lowest block after the genesis block identifies the network.
        let first = self.0.keys().nth(1).copied().unwrap_or(0);
        for height in older {
            if height > first && !occupied.contains(&height) {
                self.0.remove(&height);
                changes.blocks.insert(height, None);
            }
        }
    }

    /// Returns the blocks as BDK's clients take them.
    pub(super) fn checkpoint(&self) -> CheckPoint {
        let blocks = self.0.iter().map(|(height, hash)| BlockId {
            height: *height,
            hash: *hash,
        });
        CheckPoint::from_block_ids(blocks).expect("heights ascend from the first block")
    }
}

impl ChainOracle for KnownBlocks {
    type Error = Infallible;

    fn is_block_in_chain(&self, block: BlockId, _: BlockId) -> Result<Option<bool>, Infallible> {
        Ok(Some(self.at(block.height) == Some(block.hash)))
    }

    fn get_chain_tip(&self) -> Result<BlockId, Infallible> {
        Ok(self.tip())
    }
}

#[cfg(test)]
mod tests {
    use bdk_wallet::bitcoin::hashes::Hash as _;

    use super::*;

    fn block(height: u32) -> BlockId {
        BlockId {
            height,
            hash: BlockHash::hash(&height.to_le_bytes()),
        }
    }

    #[test]
    fn changes_lead_to_the_same_blocks() {
        let mut blocks = KnownBlocks::default();
        let mut stored = blocks.initial_changes();
        for height in 1..=200 {
            blocks.insert(block(height), &mut stored);
            let occupied = (0..=height).rev().filter(|height| height % 50 == 0);
            blocks.thin(occupied, &mut stored);
        }
        assert_eq!(KnownBlocks::load(&stored), Some(blocks.clone()));
        assert!(blocks.0.len() < RECENT + 6, "{}", blocks.0.len());
        assert!(blocks.at(50).is_some() && blocks.at(51).is_none());
        assert!(blocks.truncate(100, &mut stored));
        assert_eq!(blocks.tip(), block(100));
        assert_eq!(KnownBlocks::load(&stored), Some(blocks));
    }

    #[test]
    fn another_networks_first_block_is_refused() {
        let mut changes = KnownBlocks::default().initial_changes();
        changes.blocks.insert(0, Some(BlockHash::all_zeros()));
        assert_eq!(KnownBlocks::load(&changes), None);
        assert_eq!(KnownBlocks::load(&local_chain::ChangeSet::default()), None);
    }
}
