//! Fetching the unconfirmed relatives that others have sent, which fee rates depend on.

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use synod_wallet_core::{bitcoin::Txid, wallet::Funding};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, RecentWallet},
};

/// The maximum number of unconfirmed transactions whose ancestors are fetched for one payment. The fees of the others stay
/// unknown.
const MAX_PARENTS: usize = 100;

impl HotWallet {
    /// Fetches the ancestors of the coins that a payment may spend.
    pub async fn fetch_funding_ancestors(
        &self,
        explorer: Option<&Explorer>,
        funding: &Funding,
    ) -> Result<(), HotError> {
        let named = funding.from.iter().map(|coin| coin.txid).collect();
        self.fetch_ancestors(explorer, named, funding.unconfirmed)
            .await
    }

    /// Fetches some transactions' ancestors, and `with_incoming` those of all unconfirmed incoming coins. What the explorer
    /// cannot supply stays unknown, and the review says so.
    pub fn fetch_ancestors<'a>(
        &'a self,
        explorer: Option<&'a Explorer>,
        mut txids: Vec<Txid>,
        with_incoming: bool,
    ) -> BoxFuture<'a, Result<(), HotError>> {
        Box::pin(async move {
            if explorer.is_none() || (txids.is_empty() && !with_incoming) {
                return Ok(());
            }
            if with_incoming {
                txids.extend(self.read_recent(RecentWallet::incoming_parents).await?);
            }
            let mut seen = BTreeSet::new();
            self.read_recent(|wallet| {
                txids.retain(|txid| wallet.may_be_unconfirmed(*txid) && seen.insert(*txid));
            })
            .await?;
            for txid in txids.into_iter().take(MAX_PARENTS) {
                match self.package(explorer, txid).await {
                    Ok(_) | Err(HotError::Build(_)) => {}
                    Err(HotError::Explorer(_)) => break,
                    Err(error) => return Err(error),
                }
            }
            Ok(())
        })
    }
}
