//! A cache of recently accepted, decoded blocks.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use synod_ledger::ContextualBlock;
use synod_primitives::{Block, BlockHash};

/// The maximum total size of decoded blocks held, as encoded; the oldest leave first.
pub(crate) const MAX_RECENT_BYTES: usize = 12 << 20;
/// The maximum number of decoded blocks held, unless more are uncommitted.
pub(crate) const MAX_RECENT_BLOCKS: usize = 1024;

/// A bounded cache of decoded blocks.
#[derive(Debug, Default)]
pub(crate) struct RecentBlocks {
    blocks: BTreeMap<BlockHash, ContextualBlock<Arc<Block>>>,
    order: VecDeque<BlockHash>,
    bytes: usize,
}

impl RecentBlocks {
    /// Holds a block; drops the oldest past the limits. The `uncommitted` last ones are read again after their commit.
    pub(crate) fn insert(&mut self, block: ContextualBlock<Arc<Block>>, uncommitted: usize) {
        let (hash, size) = (block.hash(), block.block().size());
        if self.blocks.insert(hash, block).is_none() {
            self.bytes += size;
            self.order.push_back(hash);
        }
        while self.bytes > MAX_RECENT_BYTES
            || self.blocks.len() > MAX_RECENT_BLOCKS.max(uncommitted)
        {
            let Some(oldest) = self
                .order
                .pop_front()
                .and_then(|it| self.blocks.remove(&it))
            else {
                return;
            };
            self.bytes -= oldest.block().size();
        }
    }

    /// Finds a block.
    #[must_use]
    pub(crate) fn find(&self, hash: BlockHash) -> Option<ContextualBlock<Arc<Block>>> {
        self.blocks.get(&hash).cloned()
    }
}
