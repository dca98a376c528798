//! The ids of all transactions in the mempool, and the details of chosen ones.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{MempoolEntry, Priority};
use crate::HashHex;

/// The whole mempool at one time: `GET /v1/mempool/txids`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MempoolTxids {
    /// The ids in the order of arrival.
    pub txids: Vec<HashHex>,
    /// A number that grows with each change of the mempool.
    pub sequence: u64,
}

/// The entries to look up: `POST /v1/mempool/lookup`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"txids": ["4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"]}))]
pub struct LookUpEntries {
    /// At most 1000 transaction ids.
    #[schema(max_items = 1000)]
    pub txids: Vec<HashHex>,
}

/// The entries that were found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FoundEntries {
    /// The entries in the order of the request, without those that are not in the mempool.
    pub entries: Vec<DetailedEntry>,
}

/// A mempool entry with further details.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DetailedEntry {
    /// The entry.
    pub entry: MempoolEntry,
    /// The height of the tip when it was accepted, or restored at startup.
    pub height: u32,
    /// Its fee with the operator's delta, in satoshis.
    pub modified_fee_sat: i64,
    /// The cost of its signature operations.
    pub sigop_cost: u64,
    /// True when it or an unconfirmed ancestor signals that it may be replaced.
    pub signals_replacement: bool,
}

/// The transactions with a fee delta: `GET /v1/mempool/priorities`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Priorities {
    /// Their priorities.
    pub items: Vec<Priority>,
}

impl Priorities {
    /// Wraps a list.
    #[must_use]
    pub fn new(items: Vec<Priority>) -> Self {
        Self { items }
    }
}
