//! What clients read of the explorer's responses: transactions, unspent outputs, events and webhooks.
//!
//! The Esplora responses have more fields; use an Esplora client for those.

use serde::{Deserialize, Serialize};

use crate::{AmountSat, HashHex};

/// Where a transaction is.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct TransactionStatus {
    /// Whether it is in a block of the active chain.
    pub confirmed: bool,
    /// That block's height.
    pub block_height: Option<u32>,
    /// That block's hash.
    pub block_hash: Option<HashHex>,
}

/// A transaction: `GET /api/tx/{txid}`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Transaction {
    /// Its id.
    pub txid: HashHex,
    /// Its outputs.
    pub vout: Vec<Output>,
    /// Its weight.
    pub weight: u64,
    /// Its fee.
    pub fee: AmountSat,
    /// Where it is.
    pub status: TransactionStatus,
}

/// An output of a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Output {
    /// Its address, if its script has one.
    pub scriptpubkey_address: Option<String>,
    /// Its amount.
    pub value: AmountSat,
}

/// An unspent output: `GET /api/address/{address}/utxo`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Utxo {
    /// Its transaction.
    pub txid: HashHex,
    /// Its index.
    pub vout: u32,
    /// Its amount.
    pub value: AmountSat,
    /// Where its transaction is.
    pub status: TransactionStatus,
}

/// An event of `GET /v1/events`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ExplorerEvent {
    /// The index has a new tip.
    Tip {
        /// Its height.
        height: u32,
        /// Its hash.
        hash: HashHex,
    },
    /// The active chain was reorganized; sent before the resulting tip.
    Reorg {
        /// The height of the last common block.
        fork_height: u32,
        /// The number of blocks that left the active chain.
        depth: u32,
    },
    /// Transactions joined or left the mempool.
    Mempool {
        /// The number of transactions in it.
        count: u64,
    },
    /// Any other event; read the state again.
    #[serde(other)]
    Other,
}

/// A new webhook in the format `events`: `POST /v1/webhooks`. It has no `Debug`, as its URL is a secret.
#[derive(Clone, Default, Serialize)]
#[serde(tag = "format", rename = "events")]
pub struct AddWebhook {
    /// Where messages are posted, beginning with `http://`.
    pub url: String,
    /// The address whose payments are reported; without it, blocks are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The depth up to which confirmations are reported; 6 by default.
    pub confirmations: Option<u32>,
}

/// A webhook. It has no `Debug`, as it contains secrets.
#[derive(Clone, Deserialize)]
#[non_exhaustive]
pub struct Webhook {
    /// Its id.
    pub id: i64,
    /// Where messages are posted.
    pub url: String,
    /// The address whose payments are reported; empty for blocks.
    pub address: String,
    /// The number of messages that wait for delivery.
    pub pending: u64,
    /// The signing secret, only in the response that generated it.
    pub secret: Option<String>,
}

/// A page of a webhook's delivery log, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct DeliveryPage {
    /// The messages.
    pub items: Vec<Delivery>,
    /// The `cursor` of the next page; `None` on the last.
    pub next_cursor: Option<String>,
}

/// A message of a webhook.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Delivery {
    /// Its position among the webhook's messages, from 1.
    pub sequence: u64,
    /// `pending`, `delivered` or `failed`.
    pub status: String,
    /// Why the last attempt failed.
    pub error: Option<String>,
    /// The request body.
    pub payload: serde_json::Value,
}
