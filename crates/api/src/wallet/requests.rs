//! Requests for payments, addresses and rescans.

mod body;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use self::body::{PaymentBody, RecipientBody};
use super::Recipient;

/// Pays: `POST /v1/wallets/{name}/payments`; with the header `Idempotency-Key` at most once.
// `body` converts it to and from JSON. The `serde` attributes of the fields only shape the schema.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, from = "PaymentBody")]
#[schema(as = CreatePayment)]
pub struct PaymentRequest {
    /// The recipients, at most 250.
    #[schema(max_items = 250, value_type = Vec<RecipientBody>)]
    pub recipients: Vec<Recipient>,
    /// Public texts of up to 35 bytes that the payees see, by the address of a recipient, which must appear only once.
    #[serde(skip)]
    pub references: BTreeMap<String, String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Its label.
    #[schema(max_length = 255)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// Spends exactly these coins, as `TXID:VOUT`, frozen and unconfirmed ones too; the wallet chooses, when absent.
    #[schema(max_items = 1000)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub from: Vec<String>,
    /// Lets the wallet choose unconfirmed coins from others too; the payment fails if a sender takes one back.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub unconfirmed: bool,
    /// Takes the fee from what the recipients get: the same share from each, the remainder from the first.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub fee_from_amount: bool,
    /// Names and texts of the application, at most 4096 bytes of JSON. The withdrawal and its events have them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    /// By default the key never pays after a rejected or abandoned attempt. With `true` it does until the wallet has reported its
    /// withdrawal as `cancelled`, which any read of deposits, withdrawals or account events can cause. The first attempt decides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry: Option<bool>,
    /// Has the service raise its fee like that of a batch, if the payout queue has a `max_fee_rate_sat_vb`.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub raise_fee: bool,
}

impl PaymentRequest {
    /// Pays these recipients, with the defaults of all options.
    #[must_use]
    pub fn new(recipients: Vec<Recipient>) -> Self {
        Self {
            recipients,
            ..Self::default()
        }
    }
}

/// Requests an address: `POST /v1/wallets/{name}/addresses`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewAddress)]
#[non_exhaustive]
pub struct AddressRequest {
    /// Its label.
    #[schema(max_length = 255)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The lowest `index` that it may have. The wallet watches all lower addresses from now on, and never issues them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_index: Option<u32>,
}

/// Options of a rescan.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RescanWallet {
    /// The unused addresses in a row after which the scan stops; 500 by default.
    #[schema(minimum = 1, maximum = 10_000)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap_limit: Option<u32>,
}
