//! Generates blocks on the tip and commits them in batches.

use std::sync::Arc;

use synod_primitives::{Block, BlockHash, Script};
use synod_storage::{Durability, StorageError};

use crate::node::{Node, read, write};
use crate::template::BlockTemplate;
use crate::verdict::Refusal;

impl Node {
    /// Generates blocks that pay to `payout` on the tip, one after the other, and accepts them; all
    /// are durable, according to `durability`, when it returns. `make` completes a template.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again, unless it was full. A refusal would be
    /// a bug of the template or of `make` and is returned inside; the blocks before it stay.
    pub fn generate_blocks(
        &mut self,
        count: u32,
        payout: &Script,
        (now, durability): (u64, Durability),
        make: &dyn Fn(&BlockTemplate) -> Block,
    ) -> Result<Result<Vec<BlockHash>, Refusal>, StorageError> {
        let mut made = Vec::new();
        let mut refused = None;
        for _ in 0..count {
            let block = Arc::new(make(&self.template(payout.clone(), now)));
            let accepted = self
                .chain
                .accept_own(Arc::clone(&block), now, &*read(&self.mempool))?;
            if let Err(refusal) = accepted {
                refused = Some(refusal);
                break;
            }
            made.push(block.hash());
            if block.transactions().len() > 1 {
                // Remove them now, so that the next template excludes them. The regular mempool update after
                // the commit then finds them already gone.
                write(&self.mempool).remove_for_block(&block, now);
            }
        }
        let change = self.chain.commit(durability)?;
        self.follow_chain(&change, now)?;
        Ok(refused.map_or(Ok(made), Err))
    }
}
