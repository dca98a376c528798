//! Writes of records, and what became of them.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::RecordState;
use crate::HashHex;

/// What became of a write. Only an applied one changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WriteOutcome {
    /// It took effect.
    Applied,
    /// A condition did not hold.
    Conflict,
    /// Its author is not a writer, or for a change of writers not the owner.
    Unauthorized,
    /// Its store does not exist.
    NoStore,
    /// The store that it creates exists.
    StoreExists,
}

/// A write: the explorer's `GET /v1/writes/{txid}`, and the wallet service's response to one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordWrite {
    /// The id of its transaction, and so the version of the keys that it changes.
    pub version: HashHex,
    /// The store's name.
    pub store: String,
    /// The address that wrote it.
    pub writer: String,
    /// What became of it; provisional while it is pending.
    pub outcome: WriteOutcome,
    /// How settled it is.
    pub state: RecordState,
    /// Its block's height; null while pending.
    pub height: Option<u32>,
}

/// The query of `GET /v1/writes/{txid}`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct WriteQuery {
    /// Waits until the write has reached this state. When the time is up, the response has the state that it has then.
    #[param(inline)]
    pub wait: Option<RecordState>,
    /// How long to wait, in milliseconds: 25,000 by default and at most.
    pub wait_ms: Option<u64>,
}

/// The address as which a wallet writes: `GET /v1/wallets/{name}/writer`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecordWriter {
    /// The wallet's first receiving address. Give it to a store's owner.
    pub address: String,
}

/// Creates a store that the wallet owns: `POST /v1/wallets/{name}/stores`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateStore {
    /// Its name: up to 64 characters from a-z, 0-9, `-` and `_`.
    pub store: String,
    /// The addresses that may write besides the owner.
    #[serde(default)]
    #[schema(max_items = 100)]
    pub writers: Vec<String>,
    /// The state to wait for. The default is `confirmed` where that is the default of reads, and otherwise `pending`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<RecordState>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Replaces the writers of a store that the wallet owns: `POST /v1/wallets/{name}/stores/{store}/writers`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetWriters {
    /// The addresses that may write besides the owner.
    #[schema(max_items = 100)]
    pub writers: Vec<String>,
    /// The state to wait for. The default is `confirmed` where that is the default of reads, and otherwise `pending`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<RecordState>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Changes the writers of a store that the wallet owns: `POST /v1/wallets/{name}/stores/{store}/writers`. It has either
/// `writers`, or `add` and `remove`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
// It extends that body, whose name generated clients use.
#[schema(as = SetWriters)]
#[non_exhaustive]
pub struct ChangeWriters {
    /// Replaces the addresses that may write besides the owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 100, nullable = false)]
    pub writers: Option<Vec<String>>,
    /// The addresses to add to the current list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 100)]
    pub add: Vec<String>,
    /// The addresses to remove from the current list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 100)]
    pub remove: Vec<String>,
    /// The `version` that the store must have; otherwise nothing changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub if_version: Option<HashHex>,
    /// Does not wait for the pending writes of removed writers, which may then be ignored.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
    /// The state to wait for. The default is `confirmed` where that is the default of reads, and otherwise `pending`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<RecordState>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// The query of `POST /v1/wallets/{name}/stores/{store}/records`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct MergeQuery {
    /// Lets concurrent writes of this wallet share one transaction, and so its version and outcome. Writes with conditions
    /// or an idempotency key are never merged.
    pub merge: Option<bool>,
}

/// Changes keys atomically: `POST /v1/wallets/{name}/stores/{store}/records`. With a condition it is a compare-and-swap.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteRecords {
    /// The keys to set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 1000)]
    pub put: Vec<PutRecord>,
    /// The keys to delete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 1000)]
    pub delete: Vec<String>,
    /// The versions that keys must have; otherwise nothing changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 1000)]
    pub conditions: Vec<RecordCondition>,
    /// The state to wait for. The default is `confirmed` where that is the default of reads, and with conditions, because only
    /// a block decides them. Otherwise it is `pending`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<RecordState>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// A key and its new value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PutRecord {
    /// The key: 1 to 256 bytes of UTF-8.
    pub key: String,
    /// The value: up to 65,536 bytes of UTF-8.
    pub value: String,
}

/// The version that a key must have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordCondition {
    /// The key.
    pub key: String,
    /// Its version; null if it must be absent, that is, never written or deleted.
    pub version: Option<HashHex>,
}
