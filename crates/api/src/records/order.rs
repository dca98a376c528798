//! What orders a write after pending ones, and a watch after a list.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{Consistency, RecordPage};
use crate::HashHex;

/// The query of `GET /v1/stores/{store}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct StoreQuery {
    /// Which writes are included. The default is `confirmed` under bft, raft and paxos, unless blocks come only on request, and
    /// otherwise `latest`.
    #[param(inline)]
    pub consistency: Option<Consistency>,
    /// Lists the pending batches. Only `latest` includes them, so that becomes the default.
    pub pending: Option<bool>,
}

/// A batch in the mempool. Its block may apply it, whatever its provisional outcome is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PendingBatch {
    /// The id of its transaction.
    pub version: HashHex,
    /// The address that wrote it.
    pub writer: String,
    /// The keys that it puts or deletes.
    pub changed_keys: Vec<String>,
    /// The keys of its conditions.
    pub checked_keys: Vec<String>,
}

impl PendingBatch {
    /// Describes a batch.
    #[must_use]
    pub fn new(
        version: HashHex,
        writer: String,
        changed_keys: Vec<String>,
        checked_keys: Vec<String>,
    ) -> Self {
        Self {
            version,
            writer,
            changed_keys,
            checked_keys,
        }
    }
}

/// A page of keys with the position to watch from: `GET /v1/stores/{store}/records`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RecordListing {
    /// The page.
    #[serde(flatten)]
    pub page: RecordPage,
    /// The last block that the page includes. A watch with the first page's position as `after` misses no change.
    pub position: Option<String>,
}

impl RecordListing {
    /// Adds its position to a page.
    #[must_use]
    pub fn new(page: RecordPage, position: String) -> Self {
        Self {
            page,
            position: Some(position),
        }
    }
}
