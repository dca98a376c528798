//! Keeps a sync from taking back a transaction that was final, as an explorer that lags would make it do.
//!
//! The wallet stores the block of its newest final transaction. While the explorer lacks that block, a sync fails and changes
//! nothing. The wallet gives the block up only for evidence or an instruction, and never because time has passed.

use synod_wallet_core::{
    bdk_wallet::chain::BlockId,
    wallet::{ChainChange, ScriptQuery, ScriptUpdate},
};

use super::{SyncScope, Syncer};
use crate::{explorer::Explorer, hot::HotError};

impl Syncer<'_> {
    /// Fails if the explorer lacks the final block, unless the wallet may give that up.
    pub(super) async fn check_final_block(
        self,
        explorer: &Explorer,
        scope: SyncScope,
    ) -> Result<(), HotError> {
        match self.hot.store.final_block().await? {
            Some(block) if !explorer.has_block(block.height, block.hash).await? => {
                self.give_up_final_block(explorer, scope, block).await
            }
            _ => Ok(()),
        }
    }

    /// Forgets the final block that the explorer lacks, or fails if the wallet must wait for it. A scan from the first address
    /// is a rescan or follows a revert, and so takes the chain as it is.
    pub(super) async fn give_up_final_block(
        self,
        explorer: &Explorer,
        scope: SyncScope,
        block: BlockId,
    ) -> Result<(), HotError> {
        if scope == SyncScope::Incremental
            && !self.has_final_conflict(explorer, block).await?
            && !self.may_be_reverted(explorer).await?
        {
            return Err(HotError::ExplorerBehind(block.height));
        }
        tracing::warn!(
            wallet = self.hot.name,
            height = block.height,
            "following a chain that lacks a final block"
        );
        Ok(self.hot.store.forget_last_final().await?)
    }

    /// Returns whether the explorer has another final block in the place of this one, or of one of its known ancestors.
    async fn has_final_conflict(
        self,
        explorer: &Explorer,
        block: BlockId,
    ) -> Result<bool, HotError> {
        let Some(final_height) = explorer.final_height().await else {
            return Ok(false);
        };
        let height = final_height.min(block.height);
        let Some(known) = self.hot.store.block_up_to(height).await? else {
            return Ok(false);
        };
        let reported = explorer.block_hash(known.height).await?;
        Ok(reported.is_some_and(|hash| hash != known.hash))
    }

    /// Returns whether a snapshot revert may have gone unnoticed, because the database does not record its network. That of a
    /// test wallet does not.
    pub(super) async fn may_be_reverted(self, explorer: &Explorer) -> Result<bool, HotError> {
        if self.hot.store.network().await?.is_some() {
            return Ok(false);
        }
        let instance = explorer.identity().await?.and_then(|it| it.instance);
        Ok(instance.is_some_and(|it| it.reverts > 0))
    }

    /// Returns whether a change of the feed disconnects the final block. A sync must then decide whether to follow it.
    pub(super) async fn drops_final_block(self, change: &ChainChange) -> Result<bool, HotError> {
        let Some(fork_height) = change.fork_height else {
            return Ok(false);
        };
        let block = self.hot.store.final_block().await?;
        Ok(block.is_some_and(|it| fork_height < it.height))
    }
}

/// Adds a block to a query that names later blocks.
///
/// Correctness: the response itself then shows whether its chain has the final block. A separate request could reach the explorer
/// after it has caught up, and the older response would be applied.
pub(super) fn name_block(query: &mut ScriptQuery, block: BlockId) {
    let known = &mut query.known_blocks;
    let place = known.partition_point(|it| it.height > block.height);
    if place > 0 && known.get(place) != Some(&block) {
        known.insert(place, block);
    }
}

/// Returns whether a response is from a chain without the final block, as far as its query can show that.
pub(super) fn lacks_block(query: &ScriptQuery, news: &ScriptUpdate, block: BlockId) -> bool {
    news.tip.height < block.height
        || query.known_blocks.contains(&block)
            && news.common.is_none_or(|it| it.height < block.height)
}
