//! The codes of warnings, by which programs recognize them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a warning of a node or a validator is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WarningCode {
    /// Two blocks are final at one height.
    Conflict,
    /// A configured peer has a recovery that this node lacks.
    MissingRecovery,
    /// A node without the last recovery has tried to connect.
    OutdatedPeer,
    /// This member's data lacks votes that it has cast.
    LostVotes,
    /// A key cannot seal, because it has sealed a discarded branch.
    BlockedKey,
    /// There has been no block for too long.
    Halted,
    /// This node lacks the votes for a checkpoint that validators vote from.
    MissingVotes,
    /// Blocks do not become final.
    FinalityLag,
    /// Peers have a longer chain, and this node comes no closer to it.
    SyncStalled,
    /// This node is far behind its peers.
    FarBehind,
    /// This node's clock differs from its peers' or is behind its tip.
    Clock,
    /// This node has lost all its peers.
    Isolated,
    /// The TLS certificate has expired.
    CertificateExpired,
    /// The TLS certificate expires soon.
    CertificateExpiring,
    /// Stored data has failed its checksum.
    Damaged,
    /// A peer has other amendments.
    AmendmentMismatch,
    /// Peers do not adopt this node's blocks, or are on another chain.
    Diverged,
    /// The disk is full.
    StorageFull,
    /// A key that is proposed as a member is not among this node's followers, so it cannot sync from here yet.
    UnlistedMember,
    /// The chain suffers from something that an amendment would prevent.
    MissingTerm,
    /// A peer relays or seals by other settings.
    SettingMismatch,
    /// The chain spec no longer says whether the network is closed, so the node stays closed.
    StaysClosed,
    /// Blocks have activated rules that this node does not know.
    UnknownRules,
    /// A chain with much more work is invalid here.
    InvalidChain,
    /// This member's blocks pay its node key.
    MemberKeyPayout,
    /// All peers have pruned a block that this node needs.
    PrunedBlocks,
    /// The chain has stake rules version 1, for good.
    LegacyRules,
    /// The chain lacks the stake amendment.
    UnamendedRules,
    /// A validator's key has signed for a time in the future.
    SignedAhead,
    /// A validator's key seals, but does not vote yet.
    WithheldVotes,
    /// A warning that this release does not recognize.
    #[serde(other)]
    Unknown,
}

impl WarningCode {
    /// Returns its name on the wire and in metrics, such as `finality_lag`.
    #[must_use]
    pub fn name(self) -> String {
        let name = serde_json::json!(self);
        name.as_str().unwrap_or_default().to_owned()
    }
}

/// A warning for the operator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeWarning {
    /// What it is about, such as `finality_lag`. Later releases may add codes.
    #[schema(value_type = String)]
    pub code: WarningCode,
    /// The cause and the remedy in English. The wording may change.
    pub message: String,
}
