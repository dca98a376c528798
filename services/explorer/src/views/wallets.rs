//! The balance and the latest transactions of a scanned wallet.

use std::collections::HashSet;

use synod_explorer_index::explore::{ExploreError, ImmatureCoin, TxView, WalletAddress};
use synod_explorer_index::pool::script_key;
use synod_primitives::TxOut;

use super::paging::page;
use super::transactions::{ListedTx, TransactionSummary};
use super::wallet_scan::Scanned;
use crate::views::Views;

/// The transactions that are listed.
const LATEST: u32 = 20;

/// What a wallet has, and what has happened to it last.
pub(crate) struct WalletSummary {
    pub(crate) confirmed_sat: i64,
    pub(crate) unconfirmed_sat: i64,
    pub(crate) received_sat: i64,
    /// The coins in `confirmed_sat` that cannot be spent yet; `None` while the network's rule is unknown.
    pub(crate) immature: Option<Vec<ImmatureCoin>>,
    /// The newest first.
    pub(crate) latest: Vec<ListedTx>,
    /// What each of those added to the balance; negative for what it took, including the fee.
    pub(crate) net_sat: Vec<i64>,
    pub(crate) has_more: bool,
    /// The unconfirmed transactions that are not among them.
    pub(crate) unlisted_count: usize,
}

impl WalletSummary {
    pub(crate) async fn read(
        explorer: &Views,
        scanned: &mut Scanned,
    ) -> Result<Self, ExploreError> {
        let (snapshot, addresses) = (&mut scanned.snapshot, &scanned.wallet.addresses);
        let (latest, more) = page(
            LATEST,
            |count| snapshot.wallet_txs(addresses, count),
            |_| (),
        )
        .await?;
        let keys = addresses
            .iter()
            .filter(|it| it.sums.mempool.tx_count > 0)
            .map(|it| script_key(&it.script));
        let keys = Vec::from_iter(keys);
        let unconfirmed = keys.iter().flat_map(|key| snapshot.pool.of_script(key));
        let unconfirmed_count =
            HashSet::<u64>::from_iter(unconfirmed.map(|entry| entry.arrival)).len();
        let maturity = explorer
            .network()
            .and_then(|network| network.coinbase_maturity);
        let immature = match maturity {
            Some(maturity) => Some(snapshot.immature_coins(addresses, maturity).await?),
            None => None,
        };
        let scripts: HashSet<&[u8]> = addresses.iter().map(|it| it.script.as_bytes()).collect();
        let sum = |value: fn(&WalletAddress) -> i64| addresses.iter().map(value).sum::<i64>();
        Ok(Self {
            confirmed_sat: sum(|it| it.sums.confirmed_sat()),
            unconfirmed_sat: sum(|it| it.sums.pending_sat()),
            received_sat: sum(|it| it.sums.chain.funded_sat),
            immature,
            net_sat: latest.iter().map(|it| net_sat(it, &scripts)).collect(),
            latest: ListedTx::list(explorer, snapshot, latest),
            has_more: more.is_some(),
            unlisted_count: unconfirmed_count.saturating_sub(LATEST as usize),
        })
    }

    /// Summarizes the latest transactions, each with what it did to the balance.
    pub(crate) async fn summaries(
        &self,
        explorer: &Views,
        scanned: &mut Scanned,
    ) -> Result<Vec<TransactionSummary>, ExploreError> {
        let views = Vec::from_iter(self.latest.iter().map(|it| it.view.clone()));
        let mut summaries =
            TransactionSummary::list(explorer, &mut scanned.snapshot, &views).await?;
        for (summary, sat) in summaries.iter_mut().zip(&self.net_sat) {
            summary.net_sat = Some(*sat);
        }
        Ok(summaries)
    }

    pub(crate) fn immature_sat(&self) -> Option<i64> {
        Some(self.immature.as_ref()?.iter().map(|it| it.amount_sat).sum())
    }
}

fn net_sat(view: &TxView, scripts: &HashSet<&[u8]>) -> i64 {
    let own_sat = |output: &TxOut| match scripts.contains(output.script_pubkey.as_bytes()) {
        true => output.value.sat(),
        false => 0,
    };
    let received_sat: i64 = view.transaction.outputs().iter().map(own_sat).sum();
    received_sat - view.prevouts.iter().flatten().map(own_sat).sum::<i64>()
}
