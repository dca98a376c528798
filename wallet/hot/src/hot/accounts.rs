//! Deposits, withdrawals and the events of both and of payouts (ADR 26).
//!
//! [`Accounts`] derives each state from the wallet. [`AccountIndex`] finds the objects whose state may have changed, and
//! records an event for each that has.

mod index;
mod withdrawal;

use synod_api::wallet::{
    AccountEvent, Deposit, DepositPage, DepositState, WithdrawalPage, WithdrawalState,
};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, OutPoint},
    wallet::Location,
};

pub use self::index::AccountIndex;
use super::{HotError, HotWallet};
use crate::{
    explorer::Explorer,
    finality::Finality,
    responses::{amount, count, txid_hex},
    store::accounts::{AccountFilter, AccountStore, Entry, Kind, name},
};

/// The deposits, withdrawals and events of a synced wallet.
#[derive(Debug, Clone, Copy)]
pub struct Accounts<'a> {
    hot: &'a HotWallet,
    explorer: &'a Explorer,
    finality: Finality,
}

/// # Errors
/// When the database or a request to the explorer fails.
impl<'a> Accounts<'a> {
    /// Creates the view. `finality` must have been read from the explorer before the sync, so that its block is on the
    /// wallet's chain.
    pub async fn new(
        hot: &'a HotWallet,
        explorer: &'a Explorer,
        finality: Finality,
    ) -> Result<Self, HotError> {
        let finality = Box::pin(hot.verify_finality(finality, explorer)).await?;
        let finality = hot.accept_finality(finality).await?;
        Ok(Self {
            hot,
            explorer,
            finality,
        })
    }

    /// Lists the indexed deposits, newest first.
    pub async fn deposits(
        self,
        filter: &AccountFilter<DepositState>,
    ) -> Result<DepositPage, HotError> {
        let (entries, next_cursor) = self.store().entries(Kind::Deposit, filter).await?;
        self.prefetch(&entries).await?;
        let mut page = DepositPage::default();
        for entry in entries {
            page.items.extend(self.deposit(&entry).await?);
        }
        // A state may have changed since the index was updated.
        page.items
            .retain(|it| filter.state.is_none_or(|state| state == it.state));
        page.next_cursor = next_cursor;
        Ok(page)
    }

    /// Lists the indexed withdrawals, newest first.
    pub async fn withdrawals(
        self,
        filter: &AccountFilter<WithdrawalState>,
    ) -> Result<WithdrawalPage, HotError> {
        let (entries, next_cursor) = self.store().entries(Kind::Withdrawal, filter).await?;
        self.prefetch(&entries).await?;
        let mut page = WithdrawalPage::default();
        for entry in entries {
            page.items.extend(self.withdrawal(entry.parse_id()?).await?);
        }
        page.items
            .retain(|it| filter.state.is_none_or(|state| state == it.state));
        page.next_cursor = next_cursor;
        Ok(page)
    }

    /// Returns the sequence number of an event; `None` if it has expired, or is not of this copy of the wallet.
    pub async fn find_sequence(self, id: &str) -> Result<Option<i64>, HotError> {
        Ok(self.store().find_sequence(id).await?)
    }

    /// Returns the events after a sequence number, each with its own sequence number.
    ///
    /// A deposit that was stored without a label gets the present one of its address, as when labels are imported after a
    /// restore. A label causes no event of its own, because an application could credit that deposit again.
    pub async fn events(
        self,
        after: i64,
        limit: usize,
    ) -> Result<Vec<(i64, AccountEvent)>, HotError> {
        let mut events = self.store().events(after, count(limit)).await?;
        let deposits = events.iter_mut().filter_map(|(_, it)| it.deposit.as_mut());
        let unlabelled = Vec::from_iter(deposits.filter(|it| it.label.is_none()));
        if !unlabelled.is_empty() {
            let addresses = Vec::from_iter(unlabelled.iter().map(|it| it.address.clone()));
            let labels = self.hot.store.find_labels(&addresses).await?;
            for deposit in unlabelled {
                deposit.label = labels.get(&deposit.address).cloned();
            }
        }
        Ok(events)
    }

    async fn prefetch(self, entries: &[Entry]) -> Result<(), HotError> {
        let txids = Vec::from_iter(entries.iter().filter_map(Entry::txid));
        self.hot.prefetch(&txids).await
    }

    async fn deposit(self, entry: &Entry) -> Result<Option<Deposit>, HotError> {
        let outpoint: OutPoint = entry.parse_id()?;
        let (txids, is_reported) = ([outpoint.txid], entry.reported.state.is_some());
        let was_settled = entry.reported.state == Some(name(DepositState::Settled));
        let found = self.hot.read_about(&txids, |wallet| {
            let output = wallet.own_output(outpoint)?;
            let is_change = wallet.is_change(&output.script_pubkey);
            let location = match wallet.deposit(outpoint) {
                Some(_) => wallet.network_location(outpoint.txid)?,
                // This output was reported as a deposit to a change address, but it is now known or suspected to be the wallet's
                // own change.
                None if is_change && is_reported => Location::Gone,
                None => return None,
            };
            let mut deposit = Deposit::default();
            deposit.id = outpoint.to_string();
            deposit.state = self.stage(wallet.height(), location)?;
            deposit.address = Address::from_script(&output.script_pubkey, NETWORK)
                .ok()?
                .to_string();
            deposit.amount_sat = amount(output.value.to_sat()).ok()?;
            deposit.reference = wallet.reference(outpoint).map(|it| it.to_string());
            deposit.immature = wallet.is_immature(outpoint);
            if let Location::Block(height) = location {
                deposit.confirmations = confirmations(wallet.height(), height);
                deposit.is_final = Some(height) <= self.finality.height;
                let counted = self.finality.or_counted();
                if was_settled && counted.is_irreversible(height, wallet.height()) {
                    deposit.state = DepositState::Settled;
                } else if deposit.immature {
                    deposit.state = DepositState::Confirmed;
                }
            }
            Some((deposit, wallet.find_progress(outpoint.txid)?, is_change))
        });
        let Some((mut deposit, progress, is_change)) = found.await? else {
            return Ok(None);
        };
        // In a restored wallet, this may be the change of a lost spend. The entry stays open, so that a real deposit is reported
        // after the reconciliation.
        if is_change && !is_reported && self.hot.restore().await?.lacks_requests() {
            return Ok(None);
        }
        let seen_at = self.hot.network_time(outpoint.txid).await?;
        deposit.first_seen_at = seen_at.or(progress.time);
        deposit.payment_id = Some(txid_hex(outpoint.txid));
        if !progress.conflicts.is_empty() {
            let locked = self.hot.lock_about(&txids).await?;
            let wallet = locked.wallet();
            let first = self.hot.payment_id(wallet, outpoint.txid).await?;
            deposit.payment_id = Some(txid_hex(first));
            let time = wallet.find_progress(first).and_then(|it| it.time);
            let seen_at = self.hot.network_time(first).await?;
            deposit.first_seen_at = seen_at.or(time).or(deposit.first_seen_at);
        }
        deposit.label = self.hot.label(&deposit.address).await?;
        Ok(Some(deposit))
    }

    /// Returns the state that deposits in a transaction have; `None` if it has not reached the network.
    fn stage(self, tip: u32, location: Location) -> Option<DepositState> {
        let is_settled = |height| self.finality.is_irreversible(height, tip);
        Some(match location {
            Location::Block(height) if is_settled(height) => DepositState::Settled,
            Location::Block(_) => DepositState::Confirmed,
            Location::Mempool => DepositState::Pending,
            Location::Gone => DepositState::Dropped,
            Location::Discarded | Location::Unsent => return None,
        })
    }

    fn store(self) -> AccountStore<'a> {
        AccountStore(&self.hot.store)
    }
}

fn confirmations(tip: u32, height: u32) -> u32 {
    tip.saturating_sub(height) + 1
}
