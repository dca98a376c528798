//! The members of a permissioned network: `GET /v1/members`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::BlockRef;
use crate::{HashHex, HexBytes};

/// The problem code for a network that is not permissioned.
pub const NO_MEMBERS: &str = "engine-without-members";

/// The members, and who leads them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberStatus {
    /// The engine: `bft`, `raft` or `paxos`.
    pub engine: String,
    /// The last decided block; it is final.
    pub tip: BlockRef,
    /// The term (`raft`), the ballot (`paxos`), or the round of the next block (`bft`).
    pub term: u64,
    /// Who proposes the next block, if the node knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<HashHex>,
    /// How many members form a quorum.
    pub quorum: u32,
    /// The number of faulty members that the network tolerates.
    pub tolerated: u32,
    /// Whether Byzantine members are tolerated.
    pub tolerates_lies: bool,
    /// How often the members have changed.
    pub changes: u32,
    /// Whether this node has lost data, and with it votes that it had cast. It follows, and
    /// takes part again when a new key joins in the place of the old one.
    #[serde(default)]
    pub needs_new_key: bool,
    /// The members by their keys.
    pub members: Vec<MemberBody>,
    /// Changes that wait for more approvals.
    pub proposed: Vec<ProposedChange>,
}

/// The members after an approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ApprovedChange {
    /// The members.
    #[serde(flatten)]
    pub status: MemberStatus,
    /// What the operator still has to do, such as listing the joining key as a follower.
    #[serde(default)]
    pub warnings: Vec<String>,
}

impl ApprovedChange {
    /// Combines the members with the warnings for the operator.
    #[must_use]
    pub fn new(status: MemberStatus, warnings: Vec<String>) -> Self {
        Self { status, warnings }
    }
}

/// A member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberBody {
    /// Its X-only key.
    pub key: HashHex,
    /// Its role.
    pub role: MemberRole,
    /// Whether it is the responding node.
    pub is_self: bool,
    /// The highest block that it has signed as decided, as far as the node has seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// How many blocks that is behind the tip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_blocks: Option<u32>,
    /// When the node last received a message from it, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_heard_ms: Option<u64>,
    /// The number of its equivocations (`bft`).
    pub contradictions: u32,
}

/// The role of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberRole {
    /// It proposes the next block.
    Leader,
    /// The member is a follower or a voter.
    Follower,
    /// The node has received nothing from it for some time.
    Silent,
}

/// The votes that a member has received: `GET /v1/members/votes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberVotes {
    /// The round in progress, or between blocks the last round of the previous block. Null under `raft` and `paxos`, at
    /// a node that does not vote, and before its first round.
    pub latest: Option<VotingRound>,
}

/// One round of BFT.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VotingRound {
    /// The height that is voted on.
    pub height: u32,
    /// The round, from 0.
    pub round: u32,
    /// Whether the node has the block of that height. Votes that arrive after the decision are not listed.
    pub is_decided: bool,
    /// The prevotes, in the order of their arrival.
    pub prevotes: Vec<MemberVote>,
    /// The precommits, in the order of their arrival.
    pub precommits: Vec<MemberVote>,
}

/// A prevote or precommit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberVote {
    /// The member's key.
    pub member: HashHex,
    /// The block; null for a nil vote.
    pub block: Option<HashHex>,
}

/// A membership change: `POST /v1/members/changes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeMembers {
    /// The key of the member that joins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joins: Option<HashHex>,
    /// The key of the member that leaves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leaves: Option<HashHex>,
}

/// A change that waits for more approvals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProposedChange {
    /// The key of the member that joins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joins: Option<HashHex>,
    /// The key of the member that leaves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leaves: Option<HashHex>,
    /// The members that approve it.
    pub approvals: Vec<HashHex>,
}

/// The certificate that the members decided on a block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CertificateBody {
    /// The block that they have signed: the requested one, or one above it.
    pub block: BlockRef,
    /// The round of their votes; 0 where the engine has none.
    pub round: u32,
    /// The members' signatures.
    pub signatures: Vec<MemberSignature>,
    /// The headers from the one after the requested block up to the signed one; empty when they are the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<HexBytes>,
}

/// The signature of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberSignature {
    /// The member's key.
    pub member: HashHex,
    /// 64 bytes (BIP340).
    pub signature: HexBytes,
}

/// A membership change that a block has decided.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DecidedChange {
    /// The height of that block. The new members decide from the next one on.
    pub height: u32,
    /// The change and the previous members' signatures on it, encoded as in the block's seal.
    pub approved: HexBytes,
}

impl DecidedChange {
    /// Creates the entry of the block at a height.
    #[must_use]
    pub fn new(height: u32, approved: HexBytes) -> Self {
        Self { height, approved }
    }
}

/// All membership changes: `GET /v1/members/history`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct MemberHistory {
    /// The changes, oldest first.
    pub items: Vec<DecidedChange>,
}

impl MemberHistory {
    /// Wraps the changes.
    #[must_use]
    pub fn new(items: Vec<DecidedChange>) -> Self {
        Self { items }
    }
}
