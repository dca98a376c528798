//! The keys that finality depends on, in `GET /v1/finality`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::FinalityStatus;
use crate::KeyHashHex;

/// The state of finality, with the keys that it depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FinalityDetails {
    /// The last final block, and the votes for later ones.
    #[serde(flatten)]
    pub status: FinalityStatus,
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

impl From<FinalityStatus> for FinalityDetails {
    fn from(status: FinalityStatus) -> Self {
        Self {
            status,
            voter_sets: Vec::new(),
            spare_voters: None,
            handover: None,
        }
    }
}

/// Keys of which finality needs a quorum.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct VoterSet {
    /// The least weight that is more than two thirds of the set's.
    pub quorum: u64,
    /// The keys.
    pub voters: Vec<Voter>,
}

/// A key whose votes count toward finality.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Voter {
    /// The key's hash.
    pub delegate: KeyHashHex,
    /// Its stake in satoshis under `pos`, and 1 under `dpos`.
    pub weight: u64,
    /// Whether it has voted recently, or has not had to yet. A key can seal blocks without voting.
    pub is_voting: bool,
}

impl Voter {
    /// Describes a voter.
    #[must_use]
    pub fn new(delegate: KeyHashHex, weight: u64, is_voting: bool) -> Self {
        Self {
            delegate,
            weight,
            is_voting,
        }
    }
}

/// A change of the voters or, under `pos`, of their weights. It ends when the old and the new set have finalized a block together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Handover {
    /// The keys that the oldest set lacks.
    pub joining: Vec<KeyHashHex>,
    /// The keys that the newest set lacks. Their validators must run until the handover has ended.
    pub leaving: Vec<KeyHashHex>,
    /// The keys that do not vote, of each set that has no quorum without them; empty if the handover ends by itself.
    pub waiting_for: Vec<KeyHashHex>,
}
