//! The references in a wallet's history. They are read from the transactions, and have no index.

use std::collections::HashMap;

use synod_api::wallet::OutputReference;
use synod_wallet_core::{bitcoin::Transaction, references, wallet::HistoryEntry};

use crate::{
    history::HistoryReferences,
    hot::{HeldCoin, HotError, HotWallet},
};

impl HotWallet {
    /// Returns the references of what the wallet has received or paid in some transactions.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn references_for(
        &self,
        entries: &[HistoryEntry],
    ) -> Result<HistoryReferences, HotError> {
        let txids = Vec::from_iter(entries.iter().map(|it| it.txid));
        let mut found = HashMap::new();
        for portion in self.portions(&txids).await? {
            let locked = self.lock_about(&portion).await?;
            let wallet = locked.wallet();
            found.extend(portion.into_iter().filter_map(|txid| {
                let transaction = wallet.transaction(txid)?;
                let (_, recipients) = wallet.recipients(&transaction, None);
                let own = of_outputs(&transaction, recipients.iter().map(|it| it.0));
                (!own.is_empty()).then_some((txid, own))
            }));
        }
        Ok(found)
    }

    /// Returns the reference of each of some coins.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn coin_references(
        &self,
        coins: &[HeldCoin],
    ) -> Result<Vec<Option<String>>, HotError> {
        let locked = self.lock_recent().await?;
        let found = coins
            .iter()
            .map(|(coin, _)| locked.wallet().reference(coin.outpoint));
        Ok(found
            .map(|it| it.as_ref().map(ToString::to_string))
            .collect())
    }
}

/// Returns the references of some outputs. A payee gets only its own, and not those of the rest of a batch.
pub(super) fn of_outputs(
    transaction: &Transaction,
    vouts: impl Iterator<Item = u32>,
) -> Vec<OutputReference> {
    let all = references::by_output(transaction);
    let found = vouts.filter_map(|vout| Some((vout, all.get(&(vout as usize))?)));
    found
        .map(|(vout, it)| OutputReference::new(vout, it.to_string()))
        .collect()
}
