//! Payouts: requests that a wallet queues, and pays in batches.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::{PaymentBody, PsbtBody, TokenName};
use crate::{AmountSat, HashHex};

/// Queues a payout: `POST /v1/wallets/{name}/payouts`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CreatePayout {
    /// The recipient.
    pub address: String,
    /// What the recipient gets. The wallet pays the fee.
    pub amount_sat: AmountSat,
    /// Its label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 255)]
    pub label: Option<String>,
    /// A public text of up to 35 bytes that the payee sees, such as an invoice number. Its batch pays the address only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 35)]
    pub reference: Option<String>,
    /// Texts of your own that the payout and its events carry, up to 4096 bytes of JSON.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
}

impl CreatePayout {
    /// Creates a request without a label.
    #[must_use]
    pub fn new(address: String, amount_sat: AmountSat) -> Self {
        Self {
            address,
            amount_sat,
            label: None,
            reference: None,
            metadata: BTreeMap::new(),
        }
    }
}

/// A payout: `GET /v1/wallets/{name}/payouts/{payout}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Payout {
    /// Its number in this wallet.
    pub id: i64,
    /// The `Idempotency-Key` or `--request-id` that it was created with.
    pub request_id: Option<String>,
    /// The recipient.
    pub address: String,
    /// The requested amount.
    pub amount_sat: AmountSat,
    /// Its label.
    pub label: Option<String>,
    /// Its public reference; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The metadata that it was created with; absent if there is none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    /// When it was queued, in Unix seconds.
    pub created_at: u64,
    /// Its state.
    pub state: PayoutState,
    /// The stable id of its batch's payment; null until it is in a batch.
    pub payment_id: Option<HashHex>,
    /// The current transaction of its batch. A fee bump or a retry changes it.
    pub txid: Option<HashHex>,
    /// Its output in that transaction.
    pub vout: Option<u32>,
    /// Its confirmations; 0 unless it is `confirmed`.
    pub confirmations: u32,
    /// True when members or validators have made its block final.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// True when its block is irreversible: final, or under `pow` with 6 confirmations. Its state stays `confirmed`.
    #[serde(rename = "settled", default)]
    #[schema(required)]
    pub is_settled: bool,
    /// Why it is `unsent` or `failed`, or is `queued` and set aside or held.
    pub error: Option<String>,
    /// Its equal share of the fees of its batch, and of the children that raise that batch's fee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_share_sat: Option<AmountSat>,
    /// The wallet token that requested it; absent for the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<TokenName>,
    /// Why it needs approval. It is removed by an approval, and stays if the payout is cancelled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<PayoutHold>,
    /// Its approval or rejection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<PayoutDecision>,
}

/// Why a payout waits for approval.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PayoutHold {
    /// The reason, in words.
    pub reason: String,
    /// When it is cancelled without a decision, in Unix seconds.
    pub expires_at: u64,
}

/// The approval or rejection of a payout.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PayoutDecision {
    /// False for a rejection.
    pub approved: bool,
    /// When it was made, in Unix seconds.
    pub decided_at: u64,
    /// The wallet token that made it; absent for the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decided_by: Option<TokenName>,
}

/// Where a wallet's surplus goes: `PUT /v1/wallets/{name}/payout-queue/sweep`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SurplusSweep {
    /// The name of a watch-only wallet of this service.
    pub to: String,
    /// What the wallet keeps beyond its queued payouts.
    pub above_sat: AmountSat,
}

/// The state of a payout: `queued`, `cancelled`, or that of its batch: `draft` (a PSBT), `unsent` (signed; the wallet retries
/// the broadcast), `pending` (in the mempool), `confirmed` or `failed` (see `error`; it can be retried).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PayoutState {
    /// Waiting for a batch.
    #[default]
    Queued,
    /// Removed from the queue, or from a batch that can no longer confirm.
    Cancelled,
    /// In a PSBT that is out to be signed.
    Draft,
    /// Signed and stored; the wallet retries the broadcast.
    Unsent,
    /// In the mempool.
    Pending,
    /// In a block.
    Confirmed,
    /// Its batch was abandoned, cancelled or lost to a conflict.
    Failed,
}

/// A wallet's payouts, newest first: `GET /v1/wallets/{name}/payouts`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PayoutPage {
    /// The payouts.
    pub items: Vec<Payout>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// When and how a queue is paid.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct PayoutSettings {
    /// The most payouts in a batch, 1 to 1000. A batch is paid as soon as this many are queued.
    #[schema(minimum = 1, maximum = 1000)]
    pub batch_size: u32,
    /// The seconds after which a smaller batch is paid, counted from its oldest payout or the previous batch, whichever is later.
    pub max_age_s: u32,
    /// The fee rate in sat/vB; null for the network's estimate.
    pub fee_rate_sat_vb: Option<f64>,
    /// Pays batches only on request.
    pub paused: bool,
    /// The highest fee rate in sat/vB. Waiting batches are raised to the estimate, up to it; absent if fees are not raised.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_fee_rate_sat_vb: Option<f64>,
    /// Retries each failed batch as soon as that is safe, except a cancelled one; absent if false.
    #[serde(skip_serializing_if = "super::is_false")]
    pub retry_failed: bool,
}

impl Default for PayoutSettings {
    fn default() -> Self {
        Self {
            batch_size: 1000,
            max_age_s: 10,
            fee_rate_sat_vb: None,
            paused: false,
            max_fee_rate_sat_vb: None,
            retry_failed: false,
        }
    }
}

/// Changes the settings of a queue: `PUT /v1/wallets/{name}/payout-queue`. An absent field keeps its value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ConfigurePayouts {
    /// The most payouts in a batch, 1 to 1000.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1000)]
    pub batch_size: Option<u32>,
    /// The seconds after which a smaller batch is paid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_age_s: Option<u32>,
    /// The fee rate in sat/vB; null for the network's estimate.
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    pub fee_rate_sat_vb: Option<Option<f64>>,
    /// Pays batches only on request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,
    /// The highest fee rate in sat/vB. Waiting batches are raised to the estimate, up to it; null turns that off.
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    pub max_fee_rate_sat_vb: Option<Option<f64>>,
    /// Retries each failed batch as soon as that is safe.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_failed: Option<bool>,
}

/// Distinguishes a field that is null from one that is absent.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    field: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(field).map(Some)
}

/// A wallet's payout queue: `GET /v1/wallets/{name}/payout-queue`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PayoutQueue {
    /// The number of queued payouts.
    pub queued: u32,
    /// Their sum.
    pub queued_sat: AmountSat,
    /// When the next batch is due, in Unix seconds; null if the queue is empty or paused.
    pub due_at: Option<u64>,
    /// The queued payouts that cannot be paid now; each has its reason in `error`.
    #[serde(default)]
    pub set_aside: u32,
    /// Whether the service needs the wallet's passphrase before it can pay; absent on the command line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locked: Option<bool>,
    /// Whether a restore is open, during which the queue pays nothing; absent if false.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub restored: bool,
    /// Spends that no stored request explains, as after a restore of the wallet's files. The requests that they may have paid
    /// are blocked. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unexplained_spends: Vec<HashHex>,
    /// The first 1,000 outputs of those spends that no repeated request has claimed; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unclaimed_outputs: Vec<UnclaimedOutput>,
    /// The queued payouts that wait for approval; absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<u32>,
    /// What the wallet lacks for the queued and failed payouts that are not held, with estimated fees; absent if it has enough.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shortfall_sat: Option<AmountSat>,
    /// Where the surplus goes; absent if it stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep: Option<SurplusSweep>,
    /// The name of the network's coin; absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ticker: Option<String>,
    /// Why the queued payouts or a batch are delayed.
    pub error: Option<String>,
    /// Its settings.
    pub settings: PayoutSettings,
}

/// A payment that the wallet's keys have made, and for which the wallet has no request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UnclaimedOutput {
    /// The unexplained spend.
    pub txid: HashHex,
    /// The recipient; null if the script has no address.
    pub address: Option<String>,
    /// What the recipient got.
    pub amount_sat: AmountSat,
    /// Its reference, which a request must have to claim it; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

impl UnclaimedOutput {
    /// Describes an output.
    pub fn new(txid: HashHex, address: Option<String>, amount_sat: AmountSat) -> Self {
        Self {
            txid,
            address,
            amount_sat,
            reference: None,
        }
    }
}

/// A batch that was requested: `POST /v1/wallets/{name}/payout-queue/flush`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PayoutBatch {
    /// The ids of its payouts; empty if there was nothing to pay.
    pub payouts: Vec<i64>,
    /// Its payment, if the wallet has signed it.
    pub payment: Option<PaymentBody>,
    /// Its PSBT, if the wallet is watch-only or has several signers.
    pub draft: Option<PsbtBody>,
    /// Its transaction, with `dry_run`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<super::SpendPreview>,
    /// Notes on `draft`, such as references that hardware signers refuse; absent if there are none, and in a repeated request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}
