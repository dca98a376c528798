//! Key-value records. The explorer serves reads under `/v1/stores` and `/v1/writes`; the wallet service takes writes under
//! `/v1/wallets/{name}/stores`.
//!
//! Keys are query parameters or fields, because a path cannot hold every text.

mod order;
mod write;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::node::{DecidedChange, FinalityProof};
use crate::{HashHex, HexBytes};

pub use order::*;
pub use write::*;

/// The longest wait of a request, in milliseconds.
pub const MAX_WAIT_MS: u64 = 25_000;

/// How settled a write is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecordState {
    /// In the mempool; its block may still give it another outcome.
    Pending,
    /// In a block that a reorganization could revert.
    Confirmed,
    /// In a final block.
    Final,
}

/// Which writes a read includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Consistency {
    /// All that this explorer knows, including pending ones.
    Latest,
    /// Those in blocks.
    Confirmed,
    /// Those in final blocks.
    Final,
    /// All that the network had committed when the request began; 503 without a quorum. Under bft, raft and paxos only.
    Linearizable,
}

/// A store: `GET /v1/stores/{store}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = StoreDetails)]
pub struct RecordStore {
    /// Its name.
    pub name: String,
    /// The address that created it. It may write, and sets the writers.
    pub owner: String,
    /// The other addresses that may write.
    pub writers: Vec<String>,
    /// The transaction that last set the writers, or created the store.
    pub version: HashHex,
    /// How settled that transaction is.
    pub state: RecordState,
    /// The batches of its writers in the mempool, oldest first; only with `pending=true`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending: Vec<PendingBatch>,
    /// Whether the mempool has more writes than reads include; only with `pending=true`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more_pending: bool,
}

/// A page of stores by name: `GET /v1/stores`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordStorePage {
    /// The stores.
    pub items: Vec<RecordStore>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A version of a key. `GET /v1/stores/{store}/record` returns the current one, or 404 `record-not-found` for an absent key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
// `Record` is a built-in type of TypeScript, for generated clients.
#[schema(as = RecordVersion)]
pub struct Record {
    /// The store's name.
    pub store: String,
    /// The key.
    pub key: String,
    /// The value; null for a deletion, which only histories and watches show.
    pub value: Option<String>,
    /// The id of the transaction that wrote it. A compare-and-swap names it.
    pub version: HashHex,
    /// The address that wrote it.
    pub writer: String,
    /// How settled it is.
    pub state: RecordState,
    /// Its block's height; null while pending.
    pub height: Option<u32>,
    /// Its block's time in Unix seconds; null while pending.
    pub time: Option<u64>,
    /// What `synod-node check-record` verifies; only with `proof=true`, which a pending version answers with 409.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Box<RecordProof>>,
}

/// A page of versions: `GET /v1/stores/{store}/records` in the byte order of keys, or `.../history`, newest first.
///
/// A page ends early once its values exceed 1 MB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordPage {
    /// The versions.
    pub items: Vec<Record>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// The changes since a position, oldest first: `GET /v1/stores/{store}/watch`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordChanges {
    /// Set after a reorganization: changes above this height that were reported earlier are undone. `changes` continues from it.
    pub reverted_to: Option<u32>,
    /// The changes in blocks; empty when the wait ended without any.
    pub changes: Vec<Record>,
    /// The `after` of the next request.
    pub position: String,
}

/// A version with all that verifying its proof needs: `GET /v1/stores/{store}/record`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FullRecord {
    /// The version.
    #[serde(flatten)]
    pub record: Record,
    /// With `proof=true`: the changes that lead from the chain spec's members to those who signed the certificates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub member_changes: Vec<DecidedChange>,
}

impl FullRecord {
    /// Adds the membership changes to a version.
    #[must_use]
    pub fn new(record: Record, member_changes: Vec<DecidedChange>) -> Self {
        Self {
            record,
            member_changes,
        }
    }
}

/// Shows that a write is in a block, and that the store's owner had named its writer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordProof {
    /// The transaction that wrote the version.
    pub write: InclusionProof,
    /// The owner's transaction that had last set the writers before it, or created the store.
    pub grant: InclusionProof,
}

/// Shows that a transaction is in a block, and who its author is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InclusionProof {
    /// The transaction.
    pub transaction: HexBytes,
    /// The transaction that its first input spends.
    pub previous_transaction: HexBytes,
    /// Its position in the block.
    pub position: u32,
    /// Its Merkle path from the leaf up, in the byte order of txids, as Esplora's `merkle-proof` has it.
    pub merkle_path: Vec<HashHex>,
    /// The block's header.
    pub header: HexBytes,
    /// The block's height.
    pub height: u32,
    /// The block's finality certificate; null unless the block is final and the node has one for it.
    pub finality: Option<FinalityProof>,
}

/// The query of `GET /v1/stores/{store}/record`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RecordQuery {
    /// The key.
    #[param(example = "acme")]
    pub key: String,
    /// Which writes are included. The default is `confirmed` under bft, raft and paxos, unless blocks come only on request, and
    /// otherwise `latest`.
    #[param(inline)]
    pub consistency: Option<Consistency>,
    /// Adds a proof that can be verified offline.
    pub proof: Option<bool>,
}

/// The query of `GET /v1/stores/{store}/records`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RecordListQuery {
    /// Lists only keys that begin with this text.
    pub prefix: Option<String>,
    /// Which writes are included. The default is `confirmed` under bft, raft and paxos, unless blocks come only on request, and
    /// otherwise `latest`.
    #[param(inline)]
    pub consistency: Option<Consistency>,
    /// The most items of the page: 100 by default, at most 1,000.
    pub limit: Option<u32>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// The query of `GET /v1/stores/{store}/history`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RecordHistoryQuery {
    /// The key.
    #[param(example = "acme")]
    pub key: String,
    /// Which writes are included. The default is `confirmed` under bft, raft and paxos, unless blocks come only on request, and
    /// otherwise `latest`.
    #[param(inline)]
    pub consistency: Option<Consistency>,
    /// The most items of the page: 100 by default, at most 1,000.
    pub limit: Option<u32>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// The query of `GET /v1/stores/{store}/watch`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RecordWatchQuery {
    /// Reports only keys that begin with this text.
    pub prefix: Option<String>,
    /// The `position` of the previous response, or `0` for the store's whole history. Without it, the response comes at once
    /// and has the current position.
    pub after: Option<String>,
    /// How long to wait for a change, in milliseconds: 25,000 by default and at most.
    pub wait_ms: Option<u64>,
}
