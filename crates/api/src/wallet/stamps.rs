//! Timestamps of documents, which are named by their SHA-256.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::PaymentBody;
use crate::HashHex;

/// The most documents of one request.
pub const MAX_STAMPED_DIGESTS: usize = 1000;

/// Timestamps documents in one transaction: `POST /v1/wallets/{name}/stamps`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CreateStamp {
    /// The SHA-256 of each document in hex, as `sha256sum` prints it.
    #[schema(min_items = 1, max_items = 1000)]
    pub digests: Vec<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// The transaction of a timestamp, and its receipts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct StampBody {
    /// The transaction.
    #[serde(flatten)]
    pub payment: PaymentBody,
    /// The receipts, in the order of the request. The service does not store them.
    pub receipts: Vec<StampReceipt>,
}

impl StampBody {
    /// Adds the receipts to their transaction.
    #[must_use]
    pub fn new(payment: PaymentBody, receipts: Vec<StampReceipt>) -> Self {
        Self { payment, receipts }
    }
}

/// A document and its receipt; also the body of `POST /v1/stamps/verify`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct StampReceipt {
    /// The document's SHA-256 in hex.
    pub sha256: String,
    /// The content of its `.ots` file in base64.
    pub receipt: String,
}

impl StampReceipt {
    /// Pairs a digest with a receipt.
    #[must_use]
    pub fn new(sha256: String, receipt: String) -> Self {
        Self { sha256, receipt }
    }
}

/// The state of a timestamp. Only `confirmed` and `final` prove anything.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum StampStatus {
    /// In a final block.
    Final,
    /// In a block of the active chain.
    Confirmed,
    /// In the mempool.
    Pending,
    /// This network does not have its transaction.
    #[default]
    Unknown,
    /// A transaction without the timestamp spends its coin.
    Replaced,
}

/// The result of `POST /v1/stamps/verify`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct StampVerification {
    /// The state of the timestamp.
    pub state: StampStatus,
    /// The transaction that contains it.
    pub txid: Option<HashHex>,
    /// The height of its block.
    pub height: Option<u32>,
    /// The hash of its block.
    pub block_hash: Option<HashHex>,
    /// The time in its block's header, in Unix seconds.
    pub block_time: Option<u64>,
    /// The confirmations of its block; 0 without one.
    pub confirmations: u32,
    /// The receipt with the path to that block, in base64, to keep instead of the pending one. Null without a block, and
    /// if the transaction is too large for a receipt.
    pub receipt: Option<String>,
}
