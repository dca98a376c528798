//! Steps of a test: double spends, dropped transactions, fees, a full mempool, time, and stopping.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{ReplacedBlocks, one};
use crate::HashHex;

/// The highest fee rate of a step, in sat/vB.
pub const MAX_STEP_SAT_PER_VB: f64 = 900.0;
/// The most blocks that one request fills the mempool for.
pub const MAX_FILL_BLOCKS: u32 = 3;
/// The fee rate with which the mempool is filled by default, in sat/vB.
pub const DEFAULT_FILL_SAT_PER_VB: f64 = 20.0;

/// How to double-spend a payment: `POST /control/v1/transactions/{txid}/double-spend`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({})))]
pub struct DoubleSpend {
    /// The address that gets the payment's coins; by default they return to the wallet that paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// The result of a double spend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DoubleSpent {
    /// The payment, which is now in no mempool and no block of the active chain.
    pub txid: HashHex,
    /// The conflicting transaction. It is confirmed if the payment was, and otherwise in all mempools.
    pub replaced_by: HashHex,
    /// The wallet that signed both.
    pub wallet: String,
    /// The reorganization, if the payment was confirmed.
    pub reorg: Option<ReplacedBlocks>,
}

/// The result of a double spend, with the other transactions that it has invalidated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = DoubleSpent)]
#[non_exhaustive]
pub struct DoubleSpendReport {
    /// The payment, which is now in no mempool and no block of the active chain.
    pub txid: HashHex,
    /// The conflicting transaction. It is confirmed if the payment was, and otherwise in all mempools.
    pub replaced_by: HashHex,
    /// The wallet that signed both.
    pub wallet: String,
    /// The reorganization, if the payment was confirmed.
    pub reorg: Option<ReplacedBlocks>,
    /// The payment's descendants, which are lost with it; parents before children.
    #[serde(default)]
    pub dropped: Vec<HashHex>,
}

impl DoubleSpendReport {
    /// Reports a replacement in the mempool that has affected nothing else.
    #[must_use]
    pub fn new(txid: HashHex, replaced_by: HashHex, wallet: String) -> Self {
        Self {
            txid,
            replaced_by,
            wallet,
            reorg: None,
            dropped: Vec::new(),
        }
    }
}

/// The result of `DELETE /control/v1/transactions/{txid}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DroppedTransactions {
    /// The transaction and its descendants.
    pub dropped: Vec<HashHex>,
}

/// The fee level of a network: `PUT /control/v1/fees`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"sat_per_vb": 25})))]
pub struct FeeLevel {
    /// The rate that all fee estimates report, in sat/vB; with null they follow the mempool again.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 900)]
    pub sat_per_vb: Option<f64>,
}

/// Transactions to fill the mempool with: `POST /control/v1/mempool/fill`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(examples(json!({"sat_per_vb": 20})))]
pub struct FillMempool {
    /// Their fee rate in sat/vB.
    #[schema(minimum = 1, maximum = 900)]
    pub sat_per_vb: f64,
    /// How many blocks they fill.
    #[schema(minimum = 1, maximum = 3)]
    pub blocks: u32,
}

impl Default for FillMempool {
    fn default() -> Self {
        Self {
            sat_per_vb: DEFAULT_FILL_SAT_PER_VB,
            blocks: one(),
        }
    }
}

/// The transactions that were added to all mempools.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FilledMempool {
    /// Their number.
    pub transactions: u32,
    /// Their total virtual size.
    pub size_vb: u64,
    /// Their fee rate in sat/vB.
    pub sat_per_vb: f64,
}

/// How far to move the clock: `POST /control/v1/time/advance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"seconds": 3600})))]
pub struct AdvanceTime {
    /// The number of seconds.
    #[schema(minimum = 1)]
    pub seconds: u32,
}

/// How to stop a network: `POST /control/v1/stop`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(examples(json!({"delete": false})))]
pub struct StopNetwork {
    /// Whether to delete the network's files, including its wallets and snapshots.
    pub delete: bool,
}
