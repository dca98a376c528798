//! Under an engine without finality, keeps a sync from taking back a settled transaction for an explorer that is behind.
//!
//! Only a chain that is longer than the wallet's may do that, apart from a snapshot revert and a rescan. This protects what the
//! account index has reported, so a wallet whose accounts are never read follows its explorer as Bitcoin Core follows its node.

use synod_wallet_core::wallet::{ChainChange, ScriptQuery, ScriptUpdate};

use super::Syncer;
use crate::{
    explorer::Explorer,
    finality::{Finality, settling_height},
    hot::{Extent, HotError, RecentWallet},
};

impl Syncer<'_> {
    /// Fails if a response would take back a settled transaction.
    pub(super) async fn check_settled_response(
        self,
        explorer: &Explorer,
        query: &ScriptQuery,
        news: &ScriptUpdate,
    ) -> Result<(), HotError> {
        // A query that names one block continues a page, and the sync begins again if that block is gone.
        let [known, _, ..] = query.known_blocks[..] else {
            return Ok(());
        };
        let common = news.common.map_or(0, |it| it.height);
        let missing = self.missing_block(known.height, common, news.tip.height);
        self.wait_for(explorer, missing.await?).await
    }

    /// Fails if a sync with a plain Esplora server would take back a settled transaction.
    pub(super) async fn check_settled_block(self, explorer: &Explorer) -> Result<(), HotError> {
        let Some(block) = self.hot.store.settled_block_above(0).await? else {
            return Ok(());
        };
        let known = self.hot.read_recent(RecentWallet::tip).await?;
        if explorer.has_block(known.height, known.hash).await? {
            return Ok(());
        }
        let tip = explorer.height().await?;
        let has_block = explorer.has_block(block.height, block.hash).await?;
        let common = block.height - u32::from(!has_block);
        let missing = self.missing_block(known.height, common, tip).await?;
        self.wait_for(explorer, missing).await
    }

    /// Returns whether a change of the feed takes back a settled transaction. A sync must then decide whether to follow it.
    pub(super) async fn unsettles(self, change: &ChainChange) -> Result<bool, HotError> {
        let Some(common) = change.fork_height else {
            return Ok(false);
        };
        let missing = self.missing_block(change.previous_tip.height, common, change.tip.height);
        Ok(missing.await?.is_some())
    }

    /// Stores the tip, which the change feed moves only in memory while no block concerns the wallet.
    pub(in crate::hot) async fn save_tip(self) -> Result<(), HotError> {
        let mut locked = self.hot.lock_with(Extent::Recent).await?;
        let stored = self.hot.store.block_up_to(u32::MAX).await?;
        if stored.map(|it| it.height) < Some(locked.wallet().height()) {
            self.save_sync(&mut locked).await?;
        }
        Ok(())
    }

    /// Returns the height of a block that has settled a transaction, if a chain takes that back without being longer than the
    /// `known` one. The chain ends at `tip`, and has the known blocks up to `common`.
    async fn missing_block(
        self,
        known: u32,
        common: u32,
        tip: u32,
    ) -> Result<Option<u32>, HotError> {
        if tip > known || common >= known {
            return Ok(None);
        }
        let deep = Finality::default().or_counted().irreversible_height(tip);
        let kept = common.min(deep.unwrap_or(0));
        let block = self.hot.store.settled_block_above(kept).await?;
        Ok(block.map(|it| settling_height(it.height)))
    }

    async fn wait_for(self, explorer: &Explorer, missing: Option<u32>) -> Result<(), HotError> {
        let Some(height) = missing else {
            return Ok(());
        };
        let finality = self.hot.finality_if_supported(explorer).await?;
        if finality.is_supported == Some(true) || self.may_be_reverted(explorer).await? {
            return Ok(());
        }
        Err(HotError::ExplorerBehind(height))
    }
}
