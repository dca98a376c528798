//! What blocks have paid to the wallet's addresses.

use synod_api::node::Allocation;

use crate::{
    hot::{HotError, HotWallet},
    store::summaries::Summaries,
};

/// The most transactions of one query.
const LOOKUP: usize = 500;

impl HotWallet {
    /// Returns the sum of the wallet's coinbase outputs that are no allocations, in satoshis.
    pub(super) async fn earned_sat(&self, allocation: Allocation) -> Result<u64, HotError> {
        let (locked, summaries) = (self.lock_about(&[]).await?, Summaries(&self.store));
        let mut earned = locked
            .wallet()
            .earned_sat(|height| allocation.vouts(height));
        if locked.wallet().checkpoint_height().is_none() {
            return Ok(earned);
        }
        let end = summaries.end().await?;
        drop(locked);
        for part in summaries.without_cost(end).await?.chunks(LOOKUP) {
            let txids = Vec::from_iter(part.iter().map(|it| it.txid));
            let transactions = self.store.find_transactions(&txids).await?;
            let locked = self.lock_recent().await?;
            for summary in part {
                let coinbase = transactions
                    .get(&summary.txid)
                    .filter(|it| it.is_coinbase());
                let allocated = allocation.vouts(summary.height.unwrap_or(0));
                for (vout, output) in (0..).zip(coinbase.iter().flat_map(|it| &it.output)) {
                    if !allocated.contains(&vout)
                        && locked.wallet().key_of(&output.script_pubkey).is_some()
                    {
                        earned = earned.saturating_add(output.value.to_sat());
                    }
                }
            }
        }
        Ok(earned)
    }
}
