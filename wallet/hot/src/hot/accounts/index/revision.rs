//! Which events the present state of an object needs, and which of them a restore holds back.

use synod_api::wallet::{AccountEvent, Deposit, Payout, PayoutState, Withdrawal, WithdrawalState};
use synod_wallet_rules::witness::Custody;

use crate::{
    hot::{HotError, HotWallet},
    store::{
        account_events::Revision,
        accounts::{Entry, Kind, Snapshot, name},
    },
};

/// The objects whose events an open restore holds back.
#[derive(Debug, Clone, Copy)]
pub(super) struct Holds {
    /// Until the step `addresses`, a deposit may lack the label that says whose it is.
    pub(super) deposits: bool,
    /// Until the end, such a spend may turn out to be a batch of payouts, or the retry of another withdrawal.
    pub(super) unclaimed_spends: bool,
}

impl Holds {
    pub(super) async fn read(hot: &HotWallet) -> Result<Self, HotError> {
        Ok(Self {
            // A wallet of JSON-RPC goes on issuing addresses, so its operator has no reason to settle that step.
            deposits: hot.custody != Custody::JsonRpc && hot.store.lacks_index().await?,
            unclaimed_spends: hot.restore().await?.is_open(),
        })
    }

    /// Returns the kinds of which nothing is held back.
    pub(super) fn released(self) -> Vec<Kind> {
        let deposits = (!self.deposits).then_some(Kind::Deposit);
        let withdrawals = (!self.unclaimed_spends).then_some(Kind::Withdrawal);
        deposits.into_iter().chain(withdrawals).collect()
    }
}

/// What an event is about.
pub(super) enum Object {
    Deposit(Deposit),
    Withdrawal(Withdrawal),
    Payout(Payout),
}

impl Object {
    fn snapshot(&self, entry: &Entry) -> Snapshot {
        let (state, txid, reference, is_waiting) = match self {
            Self::Deposit(it) => (
                name(it.state),
                entry.txid().map(|txid| txid.to_string()),
                Some(it.address.clone()),
                it.immature,
            ),
            Self::Withdrawal(it) => (
                name(it.state),
                it.txid.map(|txid| txid.to_string()),
                it.request_id.clone(),
                it.state == WithdrawalState::Confirmed && !it.is_settled,
            ),
            Self::Payout(it) => (
                name(it.state),
                it.txid.map(|txid| txid.to_string()),
                it.request_id.clone(),
                it.hold.is_some() || (it.state == PayoutState::Confirmed && !it.is_settled),
            ),
        };
        Snapshot {
            state: Some(state),
            txid,
            reference,
            is_waiting,
        }
    }

    /// Returns the words after the dot in the types of its events.
    ///
    /// Correctness: programs wait for the event `confirmed` of a withdrawal or payout, so `settled` follows it and never replaces it.
    fn words<'s>(&self, entry: &Entry, snapshot: &'s Snapshot) -> Vec<&'s str> {
        let is_settled = match self {
            Self::Deposit(_) => false,
            Self::Withdrawal(it) => it.is_settled,
            Self::Payout(it) => it.is_settled,
        };
        let unsettled = Snapshot {
            is_waiting: true,
            ..snapshot.clone()
        };
        let has_only_settled = is_settled && !entry.is_withheld && entry.reported == unsettled;
        let state = snapshot.state.as_deref().filter(|_| !has_only_settled);
        state
            .into_iter()
            .chain(is_settled.then_some("settled"))
            .collect()
    }

    fn event(&self, kind: Kind, word: &str, now: u64) -> AccountEvent {
        let mut event = AccountEvent::default();
        event.kind = format!("{}.{word}", name(kind));
        debug_assert!(AccountEvent::TYPES.contains(&event.kind.as_str()));
        event.created_at = now;
        match self {
            Self::Deposit(it) => event.deposit = Some(it.clone()),
            Self::Withdrawal(it) => event.withdrawal = Some(it.clone()),
            Self::Payout(it) => event.payout = Some(it.clone()),
        }
        event
    }
}

/// Returns what must be stored about an open entry. While it `is_held`, the lists show its state, and its events wait.
pub(super) fn revision(
    entry: &Entry,
    object: &Object,
    is_closed: bool,
    is_held: bool,
    now: u64,
) -> Option<Revision> {
    let snapshot = object.snapshot(entry);
    let has_new_amount = match (object, entry.reported_sat) {
        (Object::Withdrawal(it), Some(sat)) => !entry.is_withheld && sat != it.amount_sat.to_sat(),
        _ => false,
    };
    let is_changed = snapshot != entry.reported || has_new_amount;
    let (is_due, mut events) = (is_changed || entry.is_withheld, Vec::new());
    if is_due && !is_held {
        let words = object.words(entry, &snapshot).into_iter();
        events.extend(words.map(|word| object.event(entry.kind, word, now)));
    }
    (is_closed || is_changed || !events.is_empty()).then_some(Revision {
        position: entry.position,
        kind: entry.kind,
        snapshot,
        is_open: !is_closed,
        is_refused: false,
        is_withheld: is_due && is_held,
        events,
    })
}
