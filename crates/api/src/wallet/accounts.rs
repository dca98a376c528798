//! Deposits, withdrawals and their events, from which an application keeps its customers' accounts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{OutputReference, PaymentRecipient, Payout, TokenName, WalletPayment};
use crate::{AmountSat, HashHex};

/// An output that pays one of the wallet's receiving addresses, also from the wallet itself, or a payment that is returned to a change address.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Deposit {
    /// The output as `TXID:VOUT`. A fee bump drops it and makes another deposit.
    pub id: String,
    /// When it or a deposit that it bumps was first seen in the mempool, else its block's time, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_seen_at: Option<u64>,
    /// The txid of the first attempt of its payment, which fee bumps keep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_id: Option<HashHex>,
    /// Its state.
    pub state: DepositState,
    /// The address that it pays.
    pub address: String,
    /// The label of that address.
    pub label: Option<String>,
    /// The reference that the payer has attached, which is untrusted text; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The amount.
    pub amount_sat: AmountSat,
    /// Its confirmations; 0 unless it is in a block.
    pub confirmations: u32,
    /// True when members or validators have made its block final.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// True for a block reward that cannot be spent yet; absent otherwise. It settles only once it has matured.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub immature: bool,
}

/// The state of a deposit: `pending` (in the mempool), `confirmed` (in a block), `settled` (final; under `pow`, with 6 confirmations)
/// or `dropped` (replaced or evicted). Until it is final, any state can follow any other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum DepositState {
    /// In the mempool.
    #[default]
    Pending,
    /// In a block that is not settled.
    Confirmed,
    /// Final; under `pow`, with 6 confirmations.
    Settled,
    /// The network no longer has it.
    Dropped,
}

/// A payment from the wallet with all its attempts: `GET /v1/wallets/{name}/withdrawals/{txid}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Withdrawal {
    /// The txid of its first attempt, which is the `payment_id` of all.
    pub id: String,
    /// Its state.
    pub state: WithdrawalState,
    /// The `Idempotency-Key` or `--request-id` that it was created with.
    pub request_id: Option<String>,
    /// Its label.
    pub label: Option<String>,
    /// The metadata that it was created with.
    pub metadata: BTreeMap<String, String>,
    /// The sum that its recipients get.
    pub amount_sat: AmountSat,
    /// The outputs of the current attempt, or else of the last, without change.
    pub recipients: Vec<PaymentRecipient>,
    /// The references of those outputs; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<OutputReference>,
    /// The current attempt; null if it is `suspended` or `cancelled`.
    pub txid: Option<HashHex>,
    /// Its confirmations; 0 unless it is `confirmed`.
    pub confirmations: u32,
    /// True when members or validators have made its block final.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// True when its block is irreversible: final, or under `pow` with 6 confirmations. Its state stays `confirmed`.
    #[serde(rename = "settled", default)]
    #[schema(required)]
    pub is_settled: bool,
    /// Its transactions, oldest first, each with its own state and error. At most one confirms.
    pub attempts: Vec<WalletPayment>,
    /// The wallet token that requested it; absent for the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<TokenName>,
}

/// The state of a withdrawal: `draft` (a PSBT), `unsent` (signed; the wallet retries the broadcast), `pending` (in the
/// mempool), `confirmed`, `suspended` (no longer sent, but it can still confirm) or `cancelled` (it cannot confirm). Only a
/// `cancelled` withdrawal is safe to refund.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum WithdrawalState {
    /// A PSBT is out to be signed.
    #[default]
    Draft,
    /// Signed and stored; the wallet retries the broadcast.
    Unsent,
    /// An attempt is in the mempool.
    Pending,
    /// An attempt is in a block.
    Confirmed,
    /// No attempt is in the network or being sent, but one can still confirm.
    Suspended,
    /// Each attempt was rejected at once, or has a conflict that is final or, under `pow`, has 6 confirmations.
    Cancelled,
}

/// A change of a deposit, withdrawal or payout, with that object as it was then.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AccountEvent {
    /// Its id, which is also the `cursor` of the events after it.
    pub id: String,
    /// The kind of object and its state, such as `deposit.settled` or `payout.cancelled`. A confirmed withdrawal or payout
    /// also gets `withdrawal.settled` or `payout.settled`. `withdrawal.removed` ends one without a key that has turned out to be none.
    #[serde(rename = "type")]
    pub kind: String,
    /// When it was recorded, in Unix seconds.
    pub created_at: u64,
    /// The object of a `deposit` event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposit: Option<Deposit>,
    /// The object of a `withdrawal` event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<Withdrawal>,
    /// The object of a `payout` event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payout: Option<Payout>,
}

impl AccountEvent {
    /// The types of all events.
    pub const TYPES: [&str; 20] = [
        "deposit.pending",
        "deposit.confirmed",
        "deposit.settled",
        "deposit.dropped",
        "withdrawal.draft",
        "withdrawal.unsent",
        "withdrawal.pending",
        "withdrawal.confirmed",
        "withdrawal.settled",
        "withdrawal.suspended",
        "withdrawal.cancelled",
        "withdrawal.removed",
        "payout.queued",
        "payout.draft",
        "payout.unsent",
        "payout.pending",
        "payout.confirmed",
        "payout.settled",
        "payout.failed",
        "payout.cancelled",
    ];
}

/// A wallet's deposits, newest first: `GET /v1/wallets/{name}/deposits`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DepositPage {
    /// The deposits.
    pub items: Vec<Deposit>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A wallet's withdrawals, newest first: `GET /v1/wallets/{name}/withdrawals`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WithdrawalPage {
    /// The withdrawals.
    pub items: Vec<Withdrawal>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A wallet's events, oldest first: `GET /v1/wallets/{name}/account-events`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AccountEventPage {
    /// The events.
    pub items: Vec<AccountEvent>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}
