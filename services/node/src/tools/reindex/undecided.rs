//! Finds the stored blocks of a permissioned network that are not on the old chain.
//!
//! Correctness: a rebuild takes each block for decided. So a proposal that never got a quorum would become final.

use std::collections::BTreeSet;

use anyhow::Result;
use synod_sqlite::Salvage;

use super::gaps::header_of;
use super::{BATCH_BLOCKS, Rebuild};

impl Rebuild {
    /// Returns the cursors of the blocks that do not lead to the old tip. Below a damaged block of the chain it finds none.
    pub(super) fn undecided_blocks(&self, old: &mut Salvage) -> Result<BTreeSet<u64>> {
        let mut undecided = BTreeSet::new();
        let Some(mut ancestor) = old.tip().filter(|_| self.has_members) else {
            return Ok(undecided);
        };
        let mut read = |after: u64| {
            self.runtime
                .block_on(old.stored_blocks(after, BATCH_BLOCKS))
        };
        let (mut batches, mut next) = (Vec::new(), 0);
        while let Some((last, _)) = read(next)?.pop() {
            batches.push(next);
            next = last;
        }
        // Parents are stored before their children, so one backward pass meets every ancestor.
        let mut passed: Vec<u64> = Vec::new();
        for after in batches.into_iter().rev() {
            for (cursor, block) in read(after)?.into_iter().rev() {
                match block.ok().as_ref().and_then(header_of) {
                    Some(header) if header.block_hash() == ancestor => {
                        ancestor = header.previous_block_hash;
                        undecided.extend(std::mem::take(&mut passed));
                    }
                    Some(_) => passed.push(cursor),
                    None => {}
                }
            }
        }
        if self.node.chain().has_block(ancestor)? {
            undecided.extend(passed);
        }
        Ok(undecided)
    }
}
