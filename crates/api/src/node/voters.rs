//! The keys that finality depends on, in `GET /v1/finality`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::KeyHashHex;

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
