//! Which transactions a statement has, in which order, and what the wallet owned before them.

use std::{
    collections::{BTreeMap, HashMap},
    ops::RangeInclusive,
};

use synod_api::wallet::WalletPaymentState as State;
use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{HistoryEntry, TransactionState, TransactionSummary},
};

use super::stake::StakeHistory;
use crate::{
    explorer::Explorer,
    history::books::{StatementEntry, StatementTotals},
    hot::{HotError, HotWallet, RecentWallet},
    store::summaries::Summaries,
};

/// A transaction that changes the balance or the stake, or one recipient of a signed payment that has changed neither.
pub(super) struct Item {
    pub(super) txid: Txid,
    pub(super) state: State,
    pub(super) height: Option<u32>,
    pub(super) time: u64,
    net_sat: i64,
    pub(super) sent_sat: u64,
    /// The number of its inputs and outputs that are on the wallet's addresses.
    pub(super) involvement: usize,
    /// The row of a signed payment.
    pub(super) signed: Option<Box<StatementEntry>>,
}

impl Item {
    fn new(txid: Txid, state: State, height: Option<u32>, time: u64) -> Self {
        Self {
            txid,
            state,
            height,
            time,
            net_sat: 0,
            sent_sat: 0,
            involvement: 0,
            signed: None,
        }
    }

    fn of_entry(entry: &HistoryEntry, involvement: usize, now: u64) -> Self {
        let state = match entry.state {
            TransactionState::Confirmed => State::Confirmed,
            TransactionState::Pending => State::Pending,
            TransactionState::Unsent => State::Unsent,
        };
        Self {
            net_sat: entry.net_sat,
            sent_sat: entry.sent_sat,
            involvement,
            ..Self::new(entry.txid, state, entry.height, entry.time.unwrap_or(now))
        }
    }

    fn awaits_block(&self) -> bool {
        self.height.is_none() && self.signed.is_none()
    }

    /// Returns the time that decides its period. An unconfirmed change can be replaced, and gets the time of its block, so it
    /// belongs to no period that has ended.
    fn booked_at(&self, now: u64) -> u64 {
        if self.awaits_block() {
            self.time.max(now)
        } else {
            self.time
        }
    }
}

impl HotWallet {
    /// Returns the holdings before a period, and its items, oldest first.
    pub(super) async fn statement_items(
        &self,
        period: &RangeInclusive<u64>,
        stake: &StakeHistory,
        explorer: Option<&Explorer>,
    ) -> Result<(StatementTotals, Vec<Item>), HotError> {
        // Correctness: this is read first. A payment that is made after the history was read would seem to have changed nothing.
        let (mut signed, now) = (self.store.signed_in(period).await?, self.now().network);
        let (recent, settled, balance_sat) = self.read_period(period, recent_entries).await?;
        let mut changes = changes(&recent, &settled, stake, now);
        drop(settled);
        signed.retain(|txid| !changes.contains_key(txid));
        let unconfirmed = recent.iter().filter(|(it, _)| it.height.is_none());
        let seen_at: HashMap<Txid, u64> = unconfirmed
            .filter_map(|(it, _)| Some((it.txid, it.time?)))
            .collect();
        for (txid, time) in self
            .store
            .network_times(&Vec::from_iter(seen_at.keys().copied()))
            .await?
        {
            changes.entry(txid).and_modify(|it| it.time = time);
        }
        let mut items = Vec::from_iter(changes.into_values());
        // Unconfirmed changes keep the order of the machine's clock, since that of their shown times can go back.
        items.sort_by_key(|it| seen_at.get(&it.txid).copied().unwrap_or(u64::MAX));
        items.extend(self.signed_items(signed, explorer, now).await?);
        let mut opening = StatementTotals {
            balance_sat,
            stake_sat: 0,
        };
        for item in items
            .iter()
            .filter(|it| it.booked_at(now) < *period.start() && it.signed.is_none())
        {
            opening.balance_sat += item.net_sat;
            opening.stake_sat += stake.change(item.txid);
        }
        items.retain(|it| period.contains(&it.booked_at(now)));
        Ok((opening, in_order(items)))
    }

    /// Returns an item for each recipient of some signed transactions, unless they have settled in a block meanwhile.
    async fn signed_items(
        &self,
        mut txids: Vec<Txid>,
        explorer: Option<&Explorer>,
        now: u64,
    ) -> Result<Vec<Item>, HotError> {
        let mut settled = Summaries(&self.store).find(&txids).await?;
        settled.retain(|it| it.height.and(it.location).is_some());
        txids.retain(|txid| settled.iter().all(|it| it.txid != *txid));
        let mut items = Vec::new();
        for txid in txids {
            // A replaced child or cancellation has no payee; its change would read as a payment.
            let has_payee = self
                .read_about(&[txid], |wallet| {
                    wallet
                        .transaction(txid)
                        .is_none_or(|it| wallet.has_recipient(&it))
                })
                .await?;
            if !has_payee {
                continue;
            }
            for payment in self.describe_with_recipients(&[txid], explorer).await? {
                let (state, height, time) = (
                    payment.state,
                    payment.height,
                    payment.created_at.unwrap_or(now),
                );
                items.extend(payment.recipients.iter().map(|it| Item {
                    signed: Some(Box::new(StatementEntry {
                        vout: Some(it.vout),
                        address: it.address.clone(),
                        signed_sat: Some(it.amount_sat.to_sat()),
                        label: it.label.clone(),
                        reference: payment.reference(it.vout).map(str::to_owned),
                        ..StatementEntry::new(txid, state, height, time)
                    })),
                    ..Item::new(txid, state, height, time)
                }));
            }
        }
        Ok(items)
    }
}

/// Returns the history after the checkpoint, each entry with its [`Item::involvement`].
fn recent_entries(wallet: &RecentWallet) -> Vec<(HistoryEntry, usize)> {
    let counts = wallet.involvement(wallet.checkpoint_height());
    let entries =
        counts.filter_map(|(txid, count, _)| Some((wallet.find_recent_entry(txid)?, count)));
    entries.collect()
}

/// Joins the history with that of the stake.
fn changes(
    recent: &[(HistoryEntry, usize)],
    settled: &[TransactionSummary],
    stake: &StakeHistory,
    now: u64,
) -> BTreeMap<Txid, Item> {
    let settled = settled
        .iter()
        .filter_map(|it| Some((it.history_entry(0)?, it.involvement)));
    // Only the transactions that syncs follow are taken from the history: it does not know the state of the others.
    let followed = recent
        .iter()
        .cloned()
        .chain(settled)
        .filter(|(_, involvement)| *involvement > 0);
    let mut items =
        BTreeMap::from_iter(followed.map(|(it, count)| (it.txid, Item::of_entry(&it, count, now))));
    for (&txid, known) in &stake.transactions {
        let state = known.height.map_or(State::Pending, |_| State::Confirmed);
        let item = items
            .entry(txid)
            .or_insert_with(|| Item::new(txid, state, None, 0));
        (item.state, item.height, item.time) = (state, known.height, known.time);
    }
    items
}

/// Sorts by height. The times of blocks can be ahead of the wallet's clock, so only a signed payment is placed by its time.
fn in_order(mut items: Vec<Item>) -> Vec<Item> {
    items.sort_by_key(|it| (!it.awaits_block()).then_some(it.time));
    let mut reached = 0;
    let mut placed = Vec::from_iter(items.into_iter().map(|item| {
        reached = reached.max(item.height.unwrap_or(0));
        let height = item.height.or(item.signed.as_ref().map(|_| reached));
        (height.unwrap_or(u32::MAX), item)
    }));
    placed.sort_by_key(|(height, _)| *height);
    placed.into_iter().map(|(_, item)| item).collect()
}
