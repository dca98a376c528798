//! References: public texts of up to 35 bytes, such as invoice numbers, that a payer attaches to outputs.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::HistoryEntry;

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
