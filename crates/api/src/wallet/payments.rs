//! Payments as resources: what a wallet sent and received, and what became of it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::OutputReference;
use crate::{AmountSat, HashHex};

/// A payment to or from a wallet, as the attempts of a withdrawal show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WalletPayment {
    /// The transaction's id.
    pub txid: HashHex,
    /// Who pays whom.
    pub direction: PaymentDirection,
    /// Its state.
    pub state: WalletPaymentState,
    /// The sum that its recipients get, without change and fee.
    pub amount_sat: AmountSat,
    /// Its outputs without change; of an incoming payment, those that pay this wallet.
    pub recipients: Vec<PaymentRecipient>,
    /// The fee, whoever paid it; null when it is not known.
    pub fee_sat: Option<AmountSat>,
    /// The virtual size in vbytes; null for a PSBT that was not seen signed.
    pub vsize: Option<u32>,
    /// Its label, else that of an address of this wallet that it pays. A fee bump keeps the label.
    pub label: Option<String>,
    /// Its confirmations; 0 unless it is `confirmed`.
    pub confirmations: u32,
    /// Its block's height; null unless it is `confirmed`.
    pub height: Option<u32>,
    /// True when it can never be reverted: members or validators have made its block final.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// True for a block reward, which can be spent only after it has matured.
    pub coinbase: bool,
    /// The earlier payment that spends one of the same coins: this one bumps, cancels or double-spends it.
    pub replaces: Option<HashHex>,
    /// The transaction that took its place; null unless it is `replaced`.
    pub replaced_by: Option<HashHex>,
    /// Why it failed or is not sent. In the last attempt of a `suspended` withdrawal, why that is suspended.
    pub error: Option<String>,
    /// When the wallet created it or first saw it unconfirmed, else its block's time, in Unix seconds.
    pub created_at: Option<u64>,
    /// Its number, if this wallet created it; `DELETE /v1/wallets/{name}/psbts/{payment}` takes it.
    pub payment: Option<i64>,
    /// The `Idempotency-Key` or `--request-id` that it was created with.
    pub request_id: Option<String>,
}

/// A payment to or from a wallet, with its stable id: `GET /v1/wallets/{name}/payments/{txid}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FullWalletPayment {
    /// The txid of the payment's first attempt. Its retries and fee bumps have the same id.
    pub payment_id: HashHex,
    /// This attempt.
    #[serde(flatten)]
    pub payment: WalletPayment,
    /// The PSBT of a `draft` in Base64; only in `GET /v1/wallets/{name}/payments/{txid}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub psbt: Option<String>,
    /// The references of its `recipients`; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<OutputReference>,
}

impl FullWalletPayment {
    /// Adds the id to an attempt.
    #[must_use]
    pub fn new(payment_id: HashHex, payment: WalletPayment) -> Self {
        Self {
            payment_id,
            payment,
            psbt: None,
            references: Vec::new(),
        }
    }

    /// Returns the reference of one of its recipients.
    #[must_use]
    pub fn reference(&self, vout: u32) -> Option<&str> {
        let found = self.references.iter().find(|it| it.vout == vout)?;
        Some(&found.reference)
    }
}

impl std::ops::Deref for FullWalletPayment {
    type Target = WalletPayment;

    fn deref(&self) -> &WalletPayment {
        &self.payment
    }
}

/// An output of a payment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PaymentRecipient {
    /// The address; null for a script that has none.
    pub address: Option<String>,
    /// The amount.
    pub amount_sat: AmountSat,
    /// The output's index in the transaction.
    pub vout: u32,
    /// The label of the address.
    pub label: Option<String>,
}

/// Who pays whom: `incoming` from others, `outgoing` to others, or `internal` within the wallet (a cancellation, a CPFP
/// child, a stake transaction).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum PaymentDirection {
    /// It spends no coin of the wallet.
    Incoming,
    /// The wallet pays others.
    Outgoing,
    /// The wallet pays only itself or its own stake.
    Internal,
}

/// The state of a payment: `draft` (an unsigned PSBT), `unsent` (signed; the service retries the broadcast), `pending` (in the
/// mempool), `confirmed`, `replaced` (see `replaced_by`), `dropped` (the network no longer has it), `failed` (see `error`) or
/// `released` (abandoned before it was sent). Until it is final, a payment can change its state again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum WalletPaymentState {
    /// A PSBT that is out to be signed.
    Draft,
    /// Signed and stored; the service retries the broadcast.
    Unsent,
    /// In the mempool, or being broadcast again.
    Pending,
    /// In a block.
    Confirmed,
    /// Another transaction spent one of its coins: a fee bump, a cancellation or a double spend.
    Replaced,
    /// The network had it and no longer has it, and no replacement is known.
    Dropped,
    /// Rejected by the network, or lost with a transaction that it depends on.
    Failed,
    /// Abandoned or expired before it reached the network.
    Released,
}

/// A wallet's payments, newest first: `GET /v1/wallets/{name}/payments`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullWalletPaymentPage)]
pub struct WalletPaymentPage {
    /// The payments.
    pub items: Vec<FullWalletPayment>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}
