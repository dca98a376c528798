//! The state of a deposit, which follows from the place of its transaction.

use std::collections::HashMap;

use synod_api::wallet::{Deposit, DepositState};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, OutPoint, Txid},
    wallet::{Location, Wallet},
};

use super::Accounts;
use crate::{
    hot::HotError,
    responses::{amount, txid_hex},
    store::accounts::{Entry, Kind, name},
};

/// A deposit as far as the wallet in memory knows it.
struct Found {
    deposit: Deposit,
    /// Its transaction, and the first attempt of that payment.
    txids: [Txid; 2],
    /// Whether it pays a change address, and has had no state so far.
    is_new_change: bool,
}

impl Accounts<'_> {
    /// Returns the deposits among some entries, by position.
    pub(super) async fn derive_deposits(
        self,
        entries: &[Entry],
    ) -> Result<HashMap<i64, Deposit>, HotError> {
        let mut by_txid: HashMap<Txid, Vec<(&Entry, OutPoint)>> = HashMap::new();
        for entry in entries.iter().filter(|it| it.kind == Kind::Deposit) {
            let id: OutPoint = entry.parse_id()?;
            by_txid.entry(id.txid).or_default().push((entry, id));
        }
        if by_txid.is_empty() {
            return Ok(HashMap::new());
        }
        let (hot, mut all) = (self.hot, Vec::new());
        for portion in hot
            .portions(&Vec::from_iter(by_txid.keys().copied()))
            .await?
        {
            let locked = hot.lock_about(&portion).await?;
            for &(entry, id) in portion.iter().flat_map(|txid| &by_txid[txid]) {
                let found = self.find_deposit(locked.wallet(), entry, id).await?;
                all.extend(found.map(|it| (entry.position, it)));
            }
        }
        // In a restored wallet, such an output may be the change of a lost spend. Its entry stays open, so that a real deposit is
        // reported after the reconciliation.
        if all.iter().any(|(_, it)| it.is_new_change) && hot.restore().await?.lacks_requests() {
            all.retain(|(_, it)| !it.is_new_change);
        }
        let txids = Vec::from_iter(all.iter().flat_map(|(_, it)| it.txids));
        let addresses = Vec::from_iter(all.iter().map(|(_, it)| it.deposit.address.clone()));
        let times = hot.store.network_times(&txids).await?;
        let labels = hot.store.find_labels(&addresses).await?;
        let deposits = all.into_iter().map(|(position, found)| {
            let (mut deposit, [txid, first]) = (found.deposit, found.txids);
            let seen_at = times.get(&first).copied().or(deposit.first_seen_at);
            deposit.first_seen_at = seen_at.or(times.get(&txid).copied());
            deposit.label = labels.get(&deposit.address).cloned();
            (position, deposit)
        });
        Ok(deposits.collect())
    }

    async fn find_deposit(
        self,
        wallet: &Wallet,
        entry: &Entry,
        id: OutPoint,
    ) -> Result<Option<Found>, HotError> {
        let (Some((mut deposit, is_change)), Some(progress)) = (
            self.read_deposit(wallet, entry, id),
            wallet.find_progress(id.txid),
        ) else {
            return Ok(None);
        };
        let (mut first, mut time) = (id.txid, progress.time);
        if !progress.conflicts.is_empty() {
            first = self.hot.payment_id(wallet, id.txid).await?;
            time = wallet.find_progress(first).and_then(|it| it.time).or(time);
        }
        (deposit.payment_id, deposit.first_seen_at) = (Some(txid_hex(first)), time);
        Ok(Some(Found {
            deposit,
            txids: [id.txid, first],
            is_new_change: is_change && entry.reported.state.is_none(),
        }))
    }

    /// Returns a deposit without its label and its history, and whether it pays a change address.
    fn read_deposit(self, wallet: &Wallet, entry: &Entry, id: OutPoint) -> Option<(Deposit, bool)> {
        let (output, reported) = (wallet.own_output(id)?, &entry.reported.state);
        let is_change = wallet.is_change(&output.script_pubkey);
        let location = match wallet.deposit(id) {
            Some(_) => wallet.network_location(id.txid)?,
            // This output was reported as a deposit to a change address, but it is now known or suspected to be the wallet's
            // own change.
            None if is_change && reported.is_some() => Location::Gone,
            None => return None,
        };
        let mut deposit = Deposit::default();
        deposit.id = id.to_string();
        deposit.state = self.stage(wallet.height(), location)?;
        deposit.address = Address::from_script(&output.script_pubkey, NETWORK)
            .ok()?
            .to_string();
        deposit.amount_sat = amount(output.value.to_sat()).ok()?;
        deposit.reference = wallet.reference(id).map(|it| it.to_string());
        deposit.immature = wallet.is_immature(id);
        if let Location::Block(height) = location {
            deposit.confirmations = wallet.height().saturating_sub(height) + 1;
            deposit.is_final = Some(height) <= self.finality.height;
            let was_settled = *reported == Some(name(DepositState::Settled));
            let counted = self.finality.or_counted();
            if was_settled && counted.is_irreversible(height, wallet.height()) {
                deposit.state = DepositState::Settled;
            } else if deposit.immature {
                deposit.state = DepositState::Confirmed;
            }
        }
        Some((deposit, is_change))
    }
}
