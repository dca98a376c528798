//! Keeping the mempool in step with the chain.

use synod_primitives::Transaction;
use synod_storage::StorageError;

use crate::chain::TipChange;
use crate::event::Event;
use crate::node::{Node, context, read, write};
use crate::transactions::{copy_of, verify_all};

/// Why the tip changed.
#[derive(Clone, Copy)]
pub(crate) enum Cause {
    /// The engine prefers another block.
    ForkChoice,
    /// An operator invalidated a block.
    Invalidation {
        /// The disconnected blocks that are now invalid. Those below them have only lost to another branch.
        invalid_blocks: usize,
        /// How many of the invalid blocks, from the old tip down, return their transactions.
        refill_blocks: usize,
    },
}

impl Cause {
    /// Returns whether the transactions of the block at a depth return to the mempool.
    fn refills(self, depth: usize) -> bool {
        match self {
            Self::ForkChoice => true,
            Self::Invalidation {
                invalid_blocks,
                refill_blocks,
            } => depth < refill_blocks || depth >= invalid_blocks,
        }
    }
}

impl Node {
    /// Brings the mempool up to the chain and records what happened.
    pub(crate) fn follow_chain(
        &mut self,
        change: &TipChange,
        now: u64,
    ) -> Result<(), StorageError> {
        self.follow_change(change, Cause::ForkChoice, now)
    }

    pub(crate) fn follow_change(
        &mut self,
        change: &TipChange,
        cause: Cause,
        now: u64,
    ) -> Result<(), StorageError> {
        if !change.is_empty() {
            self.update_mempool(change, cause, now)?;
        }
        let finalized = self.chain.take_finalized().into_iter();
        self.events.extend(finalized.map(|block| Event::Finalized {
            hash: block.hash,
            height: block.height,
        }));
        Ok(())
    }

    fn update_mempool(
        &mut self,
        change: &TipChange,
        cause: Cause,
        now: u64,
    ) -> Result<(), StorageError> {
        let mut height = change.fork_height.0 + change.disconnected.len() as u32;
        for (depth, hash) in change.disconnected.iter().enumerate() {
            let block = self.chain.block(*hash)?;
            if cause.refills(depth) {
                write(&self.mempool).add_disconnected(&block);
            } else {
                write(&self.mempool).discard_disconnected(&block);
            }
            self.events.push(Event::BlockDisconnected {
                hash: *hash,
                height: height.into(),
            });
            height -= 1;
        }
        let mut confirmed = Vec::new();
        for hash in &change.connected {
            let block = self.chain.block(*hash)?;
            write(&self.mempool).remove_for_block(&block, now);
            let mut unadmitted = write(&self.unadmitted);
            if unadmitted.orphan_count() > 0 {
                unadmitted.orphans.remove_for_block(&block);
                confirmed.extend(block.transactions().iter().map(Transaction::txid));
            }
            height += 1;
            let count = u32::try_from(block.transactions().len());
            self.events.push(Event::BlockConnected {
                hash: *hash,
                height: height.into(),
                header: *block.header(),
                transaction_count: count.expect("a block fits memory"),
            });
        }
        write(&self.unadmitted).refused.clear();
        if !change.disconnected.is_empty() {
            self.finish_reorg(change, cause, now)?;
        }
        if self.chain.rules().stake.is_some() {
            let wanted = read(&self.mempool).stake_coins();
            self.chain.fetch_coins(wanted)?;
            write(&self.mempool).recheck_stake(&context(&self.chain, now));
        }
        self.admit_orphans_of(confirmed, now)?;
        self.take_mempool_events();
        Ok(())
    }

    /// Returns to the mempool what the blocks that left held, and drops what is not valid any more.
    ///
    /// Correctness: this takes seconds when 20 MB of transactions come back that no mempool has
    /// seen, so it is worked out on a copy, and readers see the mempool before or after it.
    fn finish_reorg(
        &mut self,
        change: &TipChange,
        cause: Cause,
        now: u64,
    ) -> Result<(), StorageError> {
        let wanted = read(&self.mempool).reorg_coins(change.fork_height);
        self.chain.fetch_coins(wanted)?;
        let mut mempool = copy_of(&self.mempool);
        let context = context(&self.chain, now);
        let fork = change.fork_height;
        let verify = |prepared| verify_all(&self.chain, prepared);
        match cause {
            Cause::ForkChoice => mempool.finish_reorg_with(&context, fork, verify),
            Cause::Invalidation { .. } => mempool.finish_invalidation_with(&context, fork, verify),
        }
        std::mem::swap(&mut *write(&self.mempool), &mut mempool);
        self.events.push(Event::Reorganized {
            fork_height: change.fork_height,
            disconnected: change.disconnected.clone(),
            connected: change.connected.clone(),
        });
        Ok(())
    }

    pub(crate) fn take_mempool_events(&mut self) {
        let taken = write(&self.mempool).take_events();
        self.events
            .extend(taken.events.into_iter().map(Event::from));
    }
}
