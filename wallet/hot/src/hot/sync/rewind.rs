//! Following a reorganization below the checkpoint without loading the whole history.

use synod_wallet_core::{bdk_wallet::chain::BlockId, bitcoin::Script, wallet::ScriptQuery};

use super::Syncer;
use crate::{explorer::Explorer, hot::HotError};

impl Syncer<'_> {
    /// Moves the checkpoint below the fork with the explorer's chain, and returns a block from there on that both have; `None` if
    /// the whole history is needed.
    pub(super) async fn rewind_to_fork(
        self,
        explorer: &Explorer,
        checkpoint: u32,
    ) -> Result<Option<BlockId>, HotError> {
        let mut query = ScriptQuery::default();
        // The distances double, so at most twice the depth of the fork becomes unsettled.
        for height in (0..u32::BITS).map_while(|power| checkpoint.checked_sub(1 << power)) {
            let block = self.hot.store.block_up_to(height).await?;
            query.known_blocks.extend(block);
        }
        query.known_blocks.dedup();
        let response = explorer.script_update(&query).await?;
        let Some(common) = response.and_then(|(news, _)| news.common) else {
            return Ok(None);
        };
        Ok(self.rewind(common.height).await?.then_some(common))
    }

    /// Moves the checkpoint to a block at or below a height; returns `false` if nothing would stay settled.
    pub(super) async fn rewind(self, height: u32) -> Result<bool, HotError> {
        let locked = self.hot.lock_recent().await?;
        let wallet = locked.wallet();
        let is_own = |script: &Script| wallet.key_of(script).is_some();
        // The new revision makes the next lock reload the wallet.
        Ok(self.hot.store.rewind_checkpoint(height, &is_own).await?)
    }
}
