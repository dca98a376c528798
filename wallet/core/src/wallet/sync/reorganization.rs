//! Finding the fork point, and telling a reorganization from another network. All networks share the genesis block.

use bdk_wallet::{bitcoin::BlockHash, chain::BlockId};

use super::{ScriptUpdate, Stage, SyncRun, Wallet, WalletError};

/// Known blocks that are named one by one below the last one; further back the gaps double.
const NAMED_BLOCKS: usize = 16;
/// Payments this deep are not reverted for a chain that shares only the genesis block, or that ends below them, as that of
/// an explorer does while it rebuilds its index.
const PROTECTED_DEPTH: u32 = 100;

impl Wallet {
    /// Returns whether the wallet needs block 1 to recognize its network after a deep reorganization.
    pub fn lacks_first_block(&self) -> bool {
        self.position.height > Some(PROTECTED_DEPTH) && self.blocks.at(1).is_none()
    }

    /// Records block 1 of the chain that the wallet has just synced with.
    pub fn set_first_block(&mut self, hash: BlockHash) {
        if self.lacks_first_block() {
            self.blocks
                .insert(BlockId { height: 1, hash }, &mut self.staged.local_chain);
        }
    }

    /// Returns whether a response goes back below the checkpoint. The query must then be repeated with the whole history.
    pub fn needs_history(&self, run: &SyncRun, news: &ScriptUpdate) -> bool {
        run.stage == Stage::Incremental
            && news.common.map(|block| block.height) < self.checkpoint_height()
    }

    /// Goes back to the highest block that the explorer's chain, which ends at `tip`, shares with the known one.
    pub(super) fn follow_reorganization(
        &mut self,
        run: &SyncRun,
        common: u32,
        tip: u32,
    ) -> Result<(), WalletError> {
        let protected = self
            .position
            .height
            .unwrap_or(0)
            .saturating_sub(PROTECTED_DEPTH);
        if !run.takes_new_network && (common == 0 || tip < protected) {
            let mut confirmed = self.view().transactions.values().filter_map(|it| it.height);
            if confirmed.any(|height| height > common && height <= protected) {
                return Err(WalletError::CannotConnect);
            }
        }
        if self.blocks.truncate(common, &mut self.staged.local_chain) {
            self.view.clear();
        }
        self.position.height = self.position.height.map(|height| height.min(common));
        Ok(())
    }

    /// Names blocks up to a height, from which the explorer finds the highest common one. The lowest two are always named.
    pub(super) fn locator(&self, height: u32) -> Vec<BlockId> {
        let known: Vec<BlockId> = self.blocks.down_from(height).collect();
        let (upper, lowest) = known.split_at(known.len().saturating_sub(2));
        let (mut place, mut step, mut named) = (0, 1, Vec::new());
        while let Some(block) = upper.get(place) {
            named.push(*block);
            if named.len() > NAMED_BLOCKS {
                step *= 2;
            }
            place += step;
        }
        named.extend(lowest);
        named
    }
}
