//! Deposits, withdrawals and the events of both and of payouts (ADR 26).
//!
//! [`Accounts`] derives each state from the wallet. [`AccountIndex`] finds the objects whose state may have changed, and
//! records an event for each that has.

mod deposit;
mod index;
mod withdrawal;

use synod_api::wallet::{
    AccountEvent, Deposit, DepositPage, DepositState, WithdrawalPage, WithdrawalState,
};
use synod_wallet_core::{bitcoin::OutPoint, wallet::Location};

pub use self::index::AccountIndex;
use super::{HotError, HotWallet};
use crate::{
    explorer::Explorer,
    finality::Finality,
    responses::count,
    store::accounts::{AccountFilter, AccountStore, Entry, Kind},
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
        let mut found = self.derive_deposits(&entries).await?;
        let mut page = DepositPage::default();
        page.items
            .extend(entries.iter().filter_map(|it| found.remove(&it.position)));
        // A state may have changed since the index was updated.
        page.items
            .retain(|it| filter.state.is_none_or(|state| state == it.state));
        page.next_cursor = next_cursor;
        Ok(page)
    }

    /// Returns an indexed deposit.
    pub async fn deposit(self, id: OutPoint) -> Result<Option<Deposit>, HotError> {
        let entry = self.store().find(Kind::Deposit, &id.to_string()).await?;
        Ok(self
            .derive_deposits(entry.as_slice())
            .await?
            .into_values()
            .next())
    }

    /// Lists the indexed withdrawals, newest first.
    pub async fn withdrawals(
        self,
        filter: &AccountFilter<WithdrawalState>,
    ) -> Result<WithdrawalPage, HotError> {
        let (entries, next_cursor) = self.store().entries(Kind::Withdrawal, filter).await?;
        let txids = Vec::from_iter(entries.iter().filter_map(Entry::txid));
        let mut found = self.derive_withdrawals(&txids).await?;
        let mut page = WithdrawalPage::default();
        page.items.extend(
            txids
                .iter()
                .filter_map(|it| Some(found.remove(it)?.withdrawal)),
        );
        page.items
            .retain(|it| filter.state.is_none_or(|state| state == it.state));
        page.next_cursor = next_cursor;
        Ok(page)
    }

    /// Returns the sequence number of an event; `None` if it has expired, or is not of this copy of the wallet.
    pub async fn find_sequence(self, id: &str) -> Result<Option<i64>, HotError> {
        Ok(self.store().find_sequence(id).await?)
    }

    /// Returns the events after a sequence number, each with its own sequence number: those of some types, or all without any.
    ///
    /// A deposit that was stored without a label gets the present one of its address, as when labels are imported after a
    /// restore. A label causes no event of its own, because an application could credit that deposit again.
    pub async fn events(
        self,
        after: i64,
        types: &[&str],
        limit: usize,
    ) -> Result<Vec<(i64, AccountEvent)>, HotError> {
        let mut events = self.store().events(after, types, count(limit)).await?;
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
