//! References: public texts of up to 35 bytes, such as invoice numbers, that a payer attaches to outputs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{CoinBody, HistoryEntry, PsbtBody};

/// The reference of an output. The payer has chosen its text, so treat it as untrusted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OutputReference {
    /// The output's index in the transaction.
    pub vout: u32,
    /// The text.
    pub reference: String,
}

impl OutputReference {
    /// Describes a reference.
    #[must_use]
    pub fn new(vout: u32, reference: String) -> Self {
        Self { vout, reference }
    }
}

/// A transaction that touches a wallet, with its references.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FullHistoryEntry {
    /// The transaction.
    #[serde(flatten)]
    pub entry: HistoryEntry,
    /// The references of what the wallet has received or paid; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<OutputReference>,
}

impl FullHistoryEntry {
    /// Adds the references to a transaction.
    #[must_use]
    pub fn new(entry: HistoryEntry, references: Vec<OutputReference>) -> Self {
        Self { entry, references }
    }
}

/// A wallet's transactions from the newest on: `GET /v1/wallets/{name}/history`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = HistoryPage)]
#[non_exhaustive]
pub struct FullHistoryPage {
    /// The transactions.
    pub items: Vec<FullHistoryEntry>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

impl FullHistoryPage {
    /// Creates a page.
    #[must_use]
    pub fn new(items: Vec<FullHistoryEntry>, next_cursor: Option<String>) -> Self {
        Self { items, next_cursor }
    }
}

/// An unspent output of a wallet, with its reference.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FullCoinBody {
    /// The output.
    #[serde(flatten)]
    pub coin: CoinBody,
    /// The payer's text; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

impl FullCoinBody {
    /// Adds the reference to a coin.
    #[must_use]
    pub fn new(coin: CoinBody, reference: Option<String>) -> Self {
        Self { coin, reference }
    }
}

/// A wallet's coins, the oldest first: `GET /v1/wallets/{name}/coins`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CoinPage)]
#[non_exhaustive]
pub struct FullCoinPage {
    /// The coins.
    pub items: Vec<FullCoinBody>,
    /// Where the next page starts; null on the last.
    pub next_cursor: Option<String>,
}

impl FullCoinPage {
    /// Creates a page.
    #[must_use]
    pub fn new(items: Vec<FullCoinBody>, next_cursor: Option<String>) -> Self {
        Self { items, next_cursor }
    }
}

/// An unsigned transaction, with notes on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FullPsbtBody {
    /// The transaction.
    #[serde(flatten)]
    pub draft: PsbtBody,
    /// Notes such as references that hardware signers refuse; absent if there are none, and in a repeated request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl FullPsbtBody {
    /// Adds notes to a PSBT.
    #[must_use]
    pub fn new(draft: PsbtBody, warnings: Vec<String>) -> Self {
        Self { draft, warnings }
    }
}
