//! The balance and the latest transactions of a scanned wallet.

use std::collections::HashSet;

use synod_explorer_index::explore::{ExploreError, ImmatureCoin, TxView, WalletAddress};
use synod_primitives::TxOut;

use super::wallet_scan::Scanned;
use crate::state::Explorer;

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
    pub(crate) latest: Vec<TxView>,
    /// What each of those added to the balance; negative for what it took, including the fee.
    pub(crate) net_sat: Vec<i64>,
    pub(crate) has_more: bool,
}

impl WalletSummary {
    pub(crate) async fn read(
        explorer: &Explorer,
        scanned: &mut Scanned,
    ) -> Result<Self, ExploreError> {
        let (snapshot, addresses) = (&mut scanned.snapshot, &scanned.wallet.addresses);
        let mut latest = snapshot.wallet_txs(addresses, LATEST + 1).await?;
        let has_more = latest.len() > LATEST as usize;
        latest.truncate(LATEST as usize);
        let maturity = (explorer.follower.network()).and_then(|network| network.coinbase_maturity);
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
            latest,
            has_more,
        })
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
