//! The part of a database migration that needs the wallet's transactions.

use futures_util::future::BoxFuture;
use synod_wallet_core::{bitcoin::Txid, wallet::Wallet};

use super::{
    HotError, HotWallet,
    loading::{Extent, load},
};

impl HotWallet {
    /// Makes the spends unexplained again that an earlier version has wrongly reconciled as fee bumps. The caller has locked
    /// the wallet's file.
    ///
    /// Correctness: such a spend no longer confirms a request, although it may have paid it. Without a hold, repeating the
    /// request would pay it twice.
    pub(super) fn review_reconciled_spends(&self) -> BoxFuture<'_, Result<(), HotError>> {
        Box::pin(async move {
            let spends = self.store.unreviewed_spends().await?;
            if spends.is_empty() {
                return Ok(());
            }
            let wallet = load(&self.store, &self.descriptors, Extent::Complete).await?;
            let mut reopened = Vec::new();
            for txid in spends {
                if self.lacks_claim(&wallet, txid).await? {
                    reopened.push(txid);
                }
            }
            Ok(self.store.finish_review(&reopened).await?)
        })
    }

    /// Returns whether an unclaimed spend looks like the fee bump of a batch or keyed request, but does not count as one.
    async fn lacks_claim(&self, wallet: &Wallet, txid: Txid) -> Result<bool, HotError> {
        let row = self.requested_row(wallet, txid).await?;
        let Some(spend) = wallet.transaction(txid).filter(|_| row.is_none()) else {
            return Ok(false);
        };
        for replaced in self.replaced_by(wallet, &spend).await? {
            if let Some(attempt) = self.attempt(wallet, replaced).await?
                && let Some(row) = &attempt.row
                && (row.request.key.is_some() || row.request.purpose.batch().is_some())
                && !self.may_continue(wallet, txid, &attempt).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
