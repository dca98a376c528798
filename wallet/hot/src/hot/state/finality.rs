//! What the wallet knows about finality. It is stored, so that it holds offline and while the explorer is down.

use synod_wallet_core::bitcoin::Txid;

use crate::{
    explorer::Explorer,
    finality::Finality,
    hot::{HotError, HotWallet},
    reads,
    store::summaries::Summaries,
};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Returns a height up to which the wallet's transactions are known to be final.
    pub async fn final_height(&self, explorer: Option<&Explorer>) -> Result<Option<u32>, HotError> {
        Ok(self.finality(explorer).await?.height)
    }

    /// Returns the finality of the wallet's chain. Without a response from an explorer, it is as it was last seen.
    pub(in crate::hot) async fn finality(
        &self,
        explorer: Option<&Explorer>,
    ) -> Result<Finality, HotError> {
        let Some(explorer) = explorer else {
            return Ok(self.store.finality().await?);
        };
        let reported = self.verify_finality(explorer.finality().await, explorer);
        self.accept_finality(reported.await?).await
    }

    /// Reduces a report to what the explorer confirms for the wallet's own branch.
    ///
    /// Correctness: a final height names no block, and may be of another branch than the last sync. The height is read again
    /// after the block, so that one of the two readings is from the explorer that has the block, even across a failover.
    pub async fn verify_finality(
        &self,
        mut reported: Finality,
        explorer: &Explorer,
    ) -> Result<Finality, HotError> {
        let stored = self.store.finality().await?;
        if reads::is_unlocked() {
            // A new height would have to be stored before it is reported.
            return Ok(stored);
        }
        if let Some((height, _)) = self.newly_final(reported, stored).await?
            && let Some(block) = self.store.block_up_to(height).await?
        {
            reported.height = match explorer.has_block(block.height, block.hash).await {
                Ok(true) => reported.height.min(explorer.final_height().await),
                _ => None,
            };
        }
        Ok(reported)
    }

    /// As [`Self::finality`], without a request if the engine is known to have none.
    pub(in crate::hot) async fn finality_if_supported(
        &self,
        explorer: &Explorer,
    ) -> Result<Finality, HotError> {
        match self.store.finality().await? {
            stored if stored.counts_blocks() => Ok(stored),
            _ => self.finality(Some(explorer)).await,
        }
    }

    /// Ends a sync by asking for finality, if the engine is unknown or a confirmed transaction has yet to become final.
    pub(in crate::hot) async fn update_finality(
        &self,
        explorer: &Explorer,
        is_rescan: bool,
    ) -> Result<(), HotError> {
        let stored = self.store.finality().await?;
        let is_due = match stored.is_supported {
            Some(true) => self
                .last_confirmed(stored.height, u32::MAX)
                .await?
                .is_some(),
            Some(false) => false,
            None => true,
        };
        if is_due || is_rescan {
            self.finality(Some(explorer)).await?;
        }
        Ok(())
    }

    /// Stores what the explorer has reported about the wallet's chain, so that syncs keep the final transactions. Returns it with
    /// the stored height if that is higher, because an explorer that has just started may report less than before.
    pub async fn accept_finality(&self, reported: Finality) -> Result<Finality, HotError> {
        let stored = self.store.finality().await?;
        if let Some(is_supported) = reported.is_supported
            && reported.is_supported != stored.is_supported
        {
            self.store.set_has_finality(is_supported).await?;
        }
        if let Some((height, txid)) = self.newly_final(reported, stored).await? {
            self.store.set_last_final(height, txid).await?;
        }
        Ok(Finality {
            is_supported: reported.is_supported.or(stored.is_supported),
            height: reported.height.max(stored.height),
        })
    }

    /// Returns the newest transaction that a report makes final, with its height.
    async fn newly_final(
        &self,
        reported: Finality,
        stored: Finality,
    ) -> Result<Option<(u32, Txid)>, HotError> {
        let Some(height) = reported.height.filter(|it| Some(*it) > stored.height) else {
            return Ok(None);
        };
        self.last_confirmed(stored.height, height).await
    }

    /// Returns the newest transaction that is confirmed above one height and at or below another, with its own height.
    async fn last_confirmed(
        &self,
        above: Option<u32>,
        height: u32,
    ) -> Result<Option<(u32, Txid)>, HotError> {
        let (newest, checkpoint) = self
            .read_recent(|wallet| (wallet.last_confirmed(height), wallet.checkpoint_height()))
            .await?;
        if checkpoint.is_some() && newest.map(|(height, _)| height) <= checkpoint {
            return Ok(Summaries(&self.store).last_confirmed(above, height).await?);
        }
        Ok(newest.filter(|(height, _)| Some(*height) > above))
    }
}
