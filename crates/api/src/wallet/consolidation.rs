//! Merging coins: `/v1/wallets/{name}/coins/consolidate`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::HashHex;

/// Merges coins: `POST /v1/wallets/{name}/coins/consolidate`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ConsolidateCoins {
    /// Merges only coins below this amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub below_sat: Option<u64>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
    /// The most coins in one transaction; 1000, when absent.
    #[schema(minimum = 2, maximum = 1000)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_inputs: Option<usize>,
    /// Returns up to 10 unsigned PSBTs instead of sending; needs no keys.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub psbt: bool,
    /// Returns only the totals, and changes nothing.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub dry_run: bool,
}

/// What a consolidation has done, and what is left.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ConsolidationReport {
    /// The transactions that were signed.
    pub transactions: Vec<ConsolidationTransaction>,
    /// The transactions that are to be signed elsewhere. Their coins are reserved for a day.
    pub psbts: Vec<ConsolidationTransaction>,
    /// The number of coins that are still to be merged.
    pub remaining_coins: usize,
    /// The number of transactions that they need.
    pub remaining_transactions: usize,
    /// The fees of those transactions.
    pub remaining_fee_sat: u64,
}

/// One transaction of a consolidation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ConsolidationTransaction {
    /// Its id.
    pub txid: HashHex,
    /// The payment's number.
    pub payment: i64,
    /// The number of coins that it spends.
    pub coins: usize,
    /// Its fee.
    pub fee_sat: u64,
    /// The unsigned PSBT in Base64; only in `psbts`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub psbt: Option<String>,
}

impl ConsolidationTransaction {
    /// Describes a signed transaction.
    #[must_use]
    pub fn new(txid: HashHex, payment: i64, coins: usize, fee_sat: u64) -> Self {
        Self {
            txid,
            payment,
            coins,
            fee_sat,
            psbt: None,
        }
    }
}
