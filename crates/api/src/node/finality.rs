//! Finality: `GET /v1/finality`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{BlockRef, CheckpointBody, Handover, VoterSet};
use crate::{AmountSat, KeyHashHex};

/// The most epochs whose votes one response lists, the latest ones.
pub const MAX_EPOCHS: usize = 16;

/// The last final block, the votes for later ones, and the keys that finality depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FinalityDetails)]
pub struct FinalityStatus {
    /// The engine whose rule makes blocks final.
    pub engine: String,
    /// The tip that all of this is as of.
    pub tip: BlockRef,
    /// The last final block, and with it all before; null before the bootstrap's end.
    pub finalized: Option<BlockRef>,
    /// The epoch whose checkpoint the last final block is; only under `pos`.
    pub finalized_epoch: Option<u64>,
    /// The highest justified checkpoint of the active chain; only under `pos`.
    pub justified: Option<CheckpointWithHeight>,
    /// The greatest height with a quorum of prevotes on the active chain; only under `dpos`.
    pub prevoted_height: Option<u32>,
    /// Blocks between the tip and the last final block.
    pub lag_blocks: u32,
    /// The lag when every validator votes.
    pub published_lag: PublishedLag,
    /// The checkpoint votes that the node knows, the latest epoch first; only under `pos`.
    pub epochs: Vec<EpochVotes>,
    /// Under `pos` and `dpos`, the sets of which finality needs a quorum each, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_sets: Vec<VoterSet>,
    /// How many more voters can fail, the heaviest first, before finality stops; absent if a set has no quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spare_voters: Option<usize>,
    /// The change of voters that is under way; absent while there is only one set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
}

/// A checkpoint with its height.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CheckpointPlace)]
pub struct CheckpointWithHeight {
    /// Epoch and block.
    #[serde(flatten)]
    pub checkpoint: CheckpointBody,
    /// The block's height; null for one that the node does not have.
    pub height: Option<u32>,
}

/// The lag of finality when every validator votes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PublishedLag {
    /// Blocks from the tip down to the last final one at the moment when that becomes final.
    /// Under `pos` an epoch's length and one: the votes of an epoch's second slot justify its
    /// checkpoint, and with that the one before is final. Under `dpos` (T - 1) + T, where T is
    /// the quorum of delegates.
    pub blocks: u32,
    /// The same in seconds.
    pub seconds: u64,
}

/// The votes for one link of checkpoints.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EpochVotes {
    /// The justified checkpoint that the votes start from.
    pub source: CheckpointWithHeight,
    /// The checkpoint that they are for.
    pub target: CheckpointWithHeight,
    /// Validators that have voted.
    pub votes: u32,
    /// Their weight.
    pub weight_sat: AmountSat,
    /// Validators of the target's epoch; null on a branch whose validators are not known.
    pub validators: Option<u32>,
    /// The weight of all of them: more than two thirds of it justify.
    pub total_sat: Option<AmountSat>,
    /// Those of them that have not voted for this link; absent if there are none, or they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<KeyHashHex>,
    /// The target is justified.
    pub is_justified: bool,
}
