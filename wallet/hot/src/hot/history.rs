//! The parts of the history that only the explorer knows: fees of incoming payments, and finality.
//!
//! Both are stored, so that the history stays the same offline and while the explorer is down.

use synod_wallet_core::{
    bitcoin::{Amount, Txid},
    wallet::HistoryEntry,
};

use super::{HotError, HotWallet};
use crate::explorer::Explorer;

impl HotWallet {
    /// Fills in the fees of transactions that spend coins of others. Each is requested from the explorer once.
    pub async fn add_fees(
        &self,
        entries: &mut [HistoryEntry],
        explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        let fees = entries
            .iter_mut()
            .map(|it| (it.txid, &mut it.fee_sat))
            .collect();
        self.fill_fees(fees, explorer).await
    }

    /// Fills in the unknown ones of some transactions' fees.
    pub(super) async fn fill_fees(
        &self,
        mut fees: Vec<(Txid, &mut Option<u64>)>,
        mut explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        fees.retain(|(_, fee)| fee.is_none());
        let mut new = Vec::new();
        for (txid, fee) in fees {
            *fee = self.store.reported_fee(txid).await?;
            let (None, Some(source)) = (*fee, explorer) else {
                continue;
            };
            match source.cost(txid).await {
                Ok(Some(cost)) if cost.fee_sat <= Amount::MAX_MONEY.to_sat() => {
                    *fee = Some(cost.fee_sat);
                    new.push((txid, cost.fee_sat));
                }
                Ok(_) => {}
                // The remaining fees stay unknown, instead of waiting for one timeout each.
                Err(_) => explorer = None,
            }
        }
        Ok(self.store.insert_reported_fees(&new).await?)
    }

    /// Returns a height up to which the wallet's transactions are known to be final.
    pub async fn final_height(&self, explorer: Option<&Explorer>) -> Result<Option<u32>, HotError> {
        let reported = match explorer {
            Some(explorer) => explorer.final_height().await,
            None => None,
        };
        self.accept_final_height(reported).await
    }

    /// Stores the final height that the explorer has reported; without one, returns the stored one.
    pub(super) async fn accept_final_height(
        &self,
        reported: Option<u32>,
    ) -> Result<Option<u32>, HotError> {
        let stored = self.store.last_final().await?;
        let Some(final_height) = reported else {
            return self
                .read(|wallet| {
                    let (height, txid) = stored?;
                    wallet
                        .find_history_entry(txid)?
                        .height
                        .filter(|current| *current == height)
                })
                .await;
        };
        let newest = self
            .read(|wallet| wallet.last_confirmed(final_height))
            .await?;
        if let Some((height, txid)) = newest.filter(|_| newest != stored) {
            self.store.set_last_final(height, txid).await?;
        }
        Ok(reported)
    }
}
