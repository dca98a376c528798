//! Released bodies that cannot get new fields. The service still accepts them.

#![allow(deprecated, reason = "their derives name them")]

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Recipient, is_false};
use crate::AmountSat;

/// Requests an address: `POST /v1/wallets/{name}/addresses`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[deprecated(note = "use `AddressRequest`")]
pub struct NewAddress {
    /// Its label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 255)]
    pub label: Option<String>,
}

/// Requests an unsigned payment: `POST /v1/wallets/{name}/psbts`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[deprecated(note = "use `PaymentRequest`")]
pub struct CreatePsbt {
    /// The recipients, at most 250.
    #[schema(max_items = 250)]
    pub recipients: Vec<Recipient>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Spends exactly these coins, as `TXID:VOUT`, frozen and unconfirmed ones too; the wallet chooses, when absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 1000)]
    pub from: Vec<String>,
    /// Lets the wallet choose unconfirmed coins from others too; the payment fails if a sender takes one back.
    #[serde(default, skip_serializing_if = "is_false")]
    pub unconfirmed: bool,
    /// Takes the fee from what the recipients get: the same share from each, the remainder from the first.
    #[serde(default, skip_serializing_if = "is_false")]
    pub fee_from_amount: bool,
}

/// Pays: `POST /v1/wallets/{name}/payments`; with the header `Idempotency-Key` at most once.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[deprecated(note = "use `PaymentRequest`")]
pub struct CreatePayment {
    /// The recipients, at most 250.
    #[schema(max_items = 250)]
    pub recipients: Vec<Recipient>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Its label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 255)]
    pub label: Option<String>,
    /// Spends exactly these coins, as `TXID:VOUT`, frozen and unconfirmed ones too; the wallet chooses, when absent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 1000)]
    pub from: Vec<String>,
    /// Lets the wallet choose unconfirmed coins from others too; the payment fails if a sender takes one back.
    #[serde(default, skip_serializing_if = "is_false")]
    pub unconfirmed: bool,
    /// Takes the fee from what the recipients get: the same share from each, the remainder from the first.
    #[serde(default, skip_serializing_if = "is_false")]
    pub fee_from_amount: bool,
}

/// Registers a validator or candidate: `POST /v1/wallets/{name}/stake/bond`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[deprecated(note = "use `BondRequest`")]
pub struct BondStake {
    /// The amount, at least the network's `min_bond_sat`.
    pub amount_sat: AmountSat,
    /// The sealing key (64 hex digits) or its hash (40), as `synod-validator key new` prints them.
    pub delegate: String,
    /// The anchor of the key's hash chain (64 hex digits), as `synod-validator key new` prints it.
    pub anchor: String,
    /// The candidate's name, under `dpos`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Starts the unbonding period: `POST /v1/wallets/{name}/stake/unbond`. Exactly one of `outputs` and `delegate` is required.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[deprecated(note = "use `UnbondRequest`")]
pub struct UnbondStake {
    /// Stake outputs as `TXID:VOUT`, all of one delegate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 100)]
    pub outputs: Vec<String>,
    /// Unbonds all of the wallet's stake with this sealing key or hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent. The fee is deducted from the stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}
