//! The queue of downloaded blocks that wait for import.

use synod_primitives::BlockHash;

use super::{
    BlockScheduler, BlockState, DECLINED_RETRY_MS, ImportResult, MAX_DECLINED,
    MAX_IMPORTING_BLOCKS, MAX_IMPORTING_BYTES, ReceivedBlock,
};

impl BlockScheduler {
    /// Takes the blocks that can be imported: the parent of each is stored, being imported, or before it
    /// in the list.
    pub fn take_ready(&mut self) -> Vec<ReceivedBlock> {
        let mut batch = Vec::new();
        for hash in &self.order {
            if self.importing_bytes >= MAX_IMPORTING_BYTES
                || self.importing_blocks >= MAX_IMPORTING_BLOCKS
            {
                break;
            }
            let parent_is_pending = match self.blocks.get(hash).map(|it| &it.state) {
                Some(BlockState::Received(_, parent)) => self
                    .blocks
                    .get(parent)
                    .is_some_and(|it| !matches!(it.state, BlockState::Importing(..))),
                _ => continue,
            };
            if parent_is_pending {
                continue;
            }
            let Some(block) = self.blocks.get_mut(hash) else {
                continue;
            };
            let state = std::mem::replace(&mut block.state, BlockState::Missing);
            if let BlockState::Received(received, parent) = state {
                self.importing_blocks += 1;
                self.importing_bytes += received.raw.len();
                batch.push(received.clone());
                block.state = BlockState::Importing(received, parent);
            }
        }
        batch
    }

    /// Records what the node made of a block.
    pub fn finish_import(&mut self, hash: BlockHash, result: ImportResult, now: u64) {
        let Some(block) = self.blocks.get_mut(&hash) else {
            return;
        };
        let state = std::mem::replace(&mut block.state, BlockState::Missing);
        let BlockState::Importing(received, parent) = state else {
            block.state = state;
            return;
        };
        self.importing_blocks -= 1;
        self.importing_bytes -= received.raw.len();
        match result {
            ImportResult::Busy => block.state = BlockState::Received(received, parent),
            ImportResult::Mutated => {
                self.buffered_bytes -= received.raw.len();
                block.sources.remove(&received.from);
                self.drop_unavailable();
            }
            ImportResult::Accepted | ImportResult::Declined => {
                if result == ImportResult::Declined {
                    self.declined.push_back((hash, now + DECLINED_RETRY_MS));
                    if self.declined.len() > MAX_DECLINED {
                        self.declined.pop_front();
                    }
                }
                self.buffered_bytes -= received.raw.len();
                self.blocks.remove(&hash);
                if let Some(index) = self.order.iter().position(|it| *it == hash) {
                    self.order.remove(index);
                }
            }
        }
    }
}
