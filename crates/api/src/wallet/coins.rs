//! Coins of a wallet, and fee bumping and cancellation of unconfirmed payments.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::AmountSat;

/// The most coins that one request names.
pub const MAX_NAMED_COINS: usize = 1000;

/// An unspent output of a wallet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FullCoinBody)]
pub struct CoinBody {
    /// Its outpoint, `TXID:VOUT`.
    pub outpoint: String,
    /// Its address.
    pub address: String,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// `external` or `internal`.
    pub keychain: String,
    /// The index of its address in the derivation path.
    pub index: u32,
    /// Its confirmations; 0 while unconfirmed.
    pub confirmations: u32,
    /// True when a payment that names no coins can use it now.
    pub spendable: bool,
    /// True when its owner has frozen it: only payments that name it use it.
    pub frozen: bool,
    /// The number of the payment that has reserved it: a PSBT that is out to be signed, or one that was not sent yet.
    pub held_by: Option<i64>,
    /// Its label, else that of its address or transaction.
    #[serde(default)]
    pub label: Option<String>,
    /// The payer's text; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

/// A wallet's coins, the oldest first: `GET /v1/wallets/{name}/coins`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CoinPage {
    /// The coins.
    pub items: Vec<CoinBody>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

/// Names coins: `POST /v1/wallets/{name}/coins/freeze` and `/unfreeze`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NameCoins {
    /// The coins as `TXID:VOUT`, at most 1000.
    #[schema(max_items = 1000)]
    pub coins: Vec<String>,
}

/// How an unconfirmed payment is bumped or cancelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum FeeBumpKind {
    /// Replaces it with the same payment at a higher fee (RBF).
    Bump,
    /// Replaces it by one to the wallet itself.
    Cancel,
    /// Pays for it and its ancestors with a child transaction (CPFP).
    Cpfp,
}

impl fmt::Display for FeeBumpKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Bump => "bump",
            Self::Cancel => "cancel",
            Self::Cpfp => "cpfp",
        })
    }
}

/// Bumps or cancels an unconfirmed payment: `POST /v1/wallets/{name}/payments/{txid}/{mending}`, and the same with `/psbt`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MendPayment {
    /// The new fee rate in sat/vB; when absent the network's estimate, and at least what a replacement has to pay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// Cancels later payments that spend the change of a payment that is replaced; without it they are named and nothing
    /// is done.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub cancel_later: bool,
    /// Lets the recipient of a bumped payment get less where neither change nor other coins can bear the fee.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub fee_from_amount: bool,
}
