//! Signing duties of a validator's keys: `GET /v1/duties`, `POST /v1/votes`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::{HashHex, HexBytes};

/// The maximum number of keys in one request for duties.
pub const MAX_DUTY_KEYS: usize = 64;
/// The most duties in one response; the earliest come first.
pub const MAX_DUTIES: usize = 256;
/// The longest time in milliseconds that a request for duties waits for a new one.
pub const MAX_DUTY_WAIT_MS: u64 = 30_000;

/// The query of `GET /v1/duties`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DutiesQuery {
    /// X-only sealing keys in hex, separated by commas; 64 at most.
    pub keys: String,
    /// The address that sealed blocks pay; without it there are no blocks to seal, only votes.
    #[serde(default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payout: Option<String>,
    /// The cursor of the last response: wait until there is something after it.
    #[serde(default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// How long to wait in milliseconds, 30000 at most.
    #[serde(default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[param(maximum = 30_000)]
    pub wait_ms: Option<u64>,
}

/// The current duties of some keys: `GET /v1/duties`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = DutiesAnswer)]
pub struct Duties {
    /// SHA-256 of the consensus part of the chain spec.
    pub chain_id: HashHex,
    /// The node's clock when it responded, in Unix milliseconds.
    pub now_ms: u64,
    /// The length of a slot in milliseconds.
    pub slot_ms: u64,
    /// The slots of an epoch or round; under `dpos`, the number of seats where an amendment makes that greater.
    pub epoch_slots: u64,
    /// The cursor to pass as `after` to wait for newer duties.
    pub cursor: u64,
    /// Blocks to seal.
    pub seals: Vec<SealDuty>,
    /// Checkpoint votes to sign.
    pub votes: Vec<VoteDuty>,
    /// The node's tip.
    pub tip: DutiesTip,
}

/// The tip of a node's chain, for a validator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DutiesTip {
    /// The height of the last block.
    pub height: u32,
    /// Its hash.
    pub hash: HashHex,
    /// Whether the node still catches up with its peers.
    pub initial_sync: bool,
}

/// A block that a key should seal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SealDuty {
    /// The key, X-only.
    pub key: HashHex,
    /// The block's height.
    pub height: u32,
    /// Its slot.
    pub slot: u64,
    /// When the duty expires, in Unix milliseconds.
    pub expires_ms: u64,
    /// The seal without signature, in the format of the coinbase; its reveal is what the next
    /// one has to hash to.
    pub seal: HexBytes,
    /// The whole block without seal.
    pub block: HexBytes,
}

/// A vote that a key should sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VoteDuty {
    /// The key, X-only.
    pub key: HashHex,
    /// The justified checkpoint that the vote starts from.
    pub source: CheckpointBody,
    /// The checkpoint that it is for.
    pub target: CheckpointBody,
    /// When the duty expires, in Unix milliseconds.
    pub expires_ms: u64,
}

/// The last block before the first slot of an epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckpointBody {
    /// The epoch.
    pub epoch: u64,
    /// The block.
    pub hash: HashHex,
}

/// A signed vote: `POST /v1/votes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedVote {
    /// The key, X-only.
    pub key: HashHex,
    /// The justified checkpoint that the vote starts from.
    pub source: CheckpointBody,
    /// The checkpoint that it is for.
    pub target: CheckpointBody,
    /// The BIP340 signature, 64 bytes.
    pub signature: HexBytes,
}
