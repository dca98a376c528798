//! The state of a request, and the names that each list has for it.

use serde::{Deserialize, Serialize};
use synod_api::wallet::{PayoutState, WalletPaymentState, WithdrawalState};
use synod_wallet_core::wallet::Location;

use super::{Instruction, Purpose, Request};

/// The state of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PaymentState {
    /// A PSBT is out to be signed elsewhere.
    Draft,
    /// Signed and kept; not known to have reached the network.
    Signed,
    /// The network has it.
    Broadcast,
    /// The network refused it.
    Failed,
    /// A draft that expired, was used up or was given up.
    Released,
    /// A transaction with a higher fee took its place.
    Replaced,
}

impl PaymentState {
    /// Returns whether the attempt has ended without being replaced.
    pub fn is_given_up(self) -> bool {
        matches!(self, Self::Failed | Self::Released)
    }
}

/// The state of a request or of one attempt. A request has the greatest among its attempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// It has no attempt yet.
    Queued,
    /// It cannot confirm.
    Cancelled,
    /// It is not being sent, but can still confirm.
    Suspended,
    /// Its PSBT awaits signatures.
    Draft,
    /// It is signed, and the network lacks it.
    Unsent,
    /// It is in the mempool.
    Pending,
    /// It is in a block.
    Confirmed,
}

/// What the database and the chain say about one attempt.
#[derive(Debug, Clone, Copy, Default)]
pub struct Facts {
    /// `None` if it was built elsewhere.
    pub stored: Option<PaymentState>,
    /// `None` if it is unsigned, or has ended without touching the wallet's addresses.
    pub location: Option<Location>,
    /// Whether the mempool has lost it and refuses it now.
    pub is_refused: bool,
    /// Whether a node has had it.
    pub was_accepted: bool,
    /// Whether it was rejected at once each time that it was built, so that no node has it.
    pub is_rejected: bool,
    /// Whether it was found to have an irreversible conflict.
    pub is_excluded: bool,
}

impl Facts {
    /// Returns the state of the attempt.
    pub fn state(self) -> State {
        match self.location {
            Some(Location::Block(_)) => State::Confirmed,
            Some(Location::Mempool) if !self.is_refused => State::Pending,
            Some(Location::Mempool | Location::Unsent) => State::Unsent,
            _ if self.stored == Some(PaymentState::Draft) => State::Draft,
            _ if self.is_excluded || (self.is_rejected && !self.was_accepted) => State::Cancelled,
            _ => State::Suspended,
        }
    }

    /// Returns its state in the list of payments, which says how an attempt has ended.
    pub fn listed_state(self, has_successor: bool, has_error: bool) -> WalletPaymentState {
        use WalletPaymentState as Listed;
        match (self.state(), self.stored) {
            (State::Confirmed, _) => Listed::Confirmed,
            (State::Unsent, _) => Listed::Unsent,
            _ if self.was_accepted && has_successor => Listed::Replaced,
            (State::Pending, _) => Listed::Pending,
            _ if has_error => Listed::Failed,
            (_, Some(PaymentState::Replaced)) if has_successor => Listed::Replaced,
            _ if self.was_accepted || self.stored.is_none() => Listed::Dropped,
            (State::Draft, _) => Listed::Draft,
            _ => Listed::Released,
        }
    }
}

/// Returns the state of a request; it `may_be_paid` if a transaction other than its attempts may have paid a recipient.
pub fn state(
    request: &Request,
    attempts: impl IntoIterator<Item = Facts>,
    may_be_paid: bool,
) -> State {
    let is_cancelled = request.instruction == Instruction::Cancel;
    // A payout can be retried until its owner cancels it.
    let can_be_retried = matches!(request.purpose, Purpose::Payout(_)) && !is_cancelled;
    match attempts.into_iter().map(Facts::state).max() {
        None if is_cancelled && !may_be_paid => State::Cancelled,
        None => State::Queued,
        Some(State::Cancelled) if can_be_retried || may_be_paid => State::Suspended,
        Some(state) => state,
    }
}

impl State {
    /// Returns what withdrawals and payouts call it. No withdrawal is queued.
    pub fn names(self) -> (WithdrawalState, PayoutState) {
        match self {
            Self::Queued => (WithdrawalState::Suspended, PayoutState::Queued),
            Self::Cancelled => (WithdrawalState::Cancelled, PayoutState::Cancelled),
            Self::Suspended => (WithdrawalState::Suspended, PayoutState::Failed),
            Self::Draft => (WithdrawalState::Draft, PayoutState::Draft),
            Self::Unsent => (WithdrawalState::Unsent, PayoutState::Unsent),
            Self::Pending => (WithdrawalState::Pending, PayoutState::Pending),
            Self::Confirmed => (WithdrawalState::Confirmed, PayoutState::Confirmed),
        }
    }
}
