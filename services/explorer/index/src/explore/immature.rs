//! Coinbase outputs that cannot be spent yet.

use serde::Serialize;
use utoipa::ToSchema;

use super::{ExploreError, WalletAddress};
use crate::pool::script_key;
use crate::snapshot::Snapshot;

/// An output of a coinbase that the next block cannot spend.
#[derive(Debug, Serialize, ToSchema)]
pub struct ImmatureCoin {
    /// Its transaction.
    pub txid: String,
    /// Its index there.
    pub vout: u32,
    /// Its amount.
    pub amount_sat: i64,
    /// The first block that can spend it.
    pub spendable_height: u32,
}

impl Snapshot {
    /// Lists a wallet's coinbase outputs that have fewer than `maturity` confirmations, the oldest first.
    ///
    /// # Errors
    /// The database failed.
    pub async fn immature_coins(
        &mut self,
        addresses: &[WalletAddress],
        maturity: u32,
    ) -> Result<Vec<ImmatureCoin>, ExploreError> {
        let funded = addresses.iter().filter(|it| it.sums.confirmed_sat() > 0);
        let mut scripts = Vec::from_iter(funded.map(|it| script_key(&it.script)));
        scripts.sort_unstable();
        scripts.dedup();
        let first = (self.tip.height + 2).saturating_sub(maturity);
        let mut rows = self.reader.unspent_coinbases(&scripts, first).await?;
        rows.sort_unstable_by_key(|row| (row.number, row.vout));
        let coins = rows.iter().map(|row| ImmatureCoin {
            txid: row.txid.to_string(),
            vout: row.vout,
            amount_sat: row.value_sat,
            spendable_height: row.number.height().saturating_add(maturity),
        });
        Ok(coins.collect())
    }
}
