//! The status of a permissioned network's members, for monitoring. Consensus does not depend on it.

use bytes::Bytes;
use synod_primitives::{BlockHash, Height};
use synod_seal::{MemberChange, SealKey};

use crate::header::FinalBlock;
use crate::time::Millis;

/// The members, and who leads them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberOverview {
    /// The last decided block.
    pub at: FinalBlock,
    /// The term, ballot, or round of the block that is decided on now.
    pub term: u64,
    /// Who proposes the next block, if it is known.
    pub leader: Option<SealKey>,
    /// How many members have to agree.
    pub quorum: u32,
    /// How many members may fail without harm.
    pub tolerated: u32,
    /// Whether a failing member may also lie.
    pub tolerates_lies: bool,
    /// How often the members have changed.
    pub changes: u32,
    /// This member has stopped voting because its data lacks votes that it has cast. Under a Byzantine protocol
    /// it resumes after a later block; otherwise it has to join with a new key.
    pub has_lost_memory: bool,
    /// A change that waits for approvals, with those who approve it.
    pub proposed: Vec<(MemberChange, Vec<SealKey>)>,
    /// The members by their keys.
    pub members: Vec<MemberSummary>,
    /// The key of the last [`Input::Probe`](crate::Input::Probe), and when it last responded.
    pub candidate: Option<(SealKey, Millis)>,
    /// When the next block is or was due; `None` during the bootstrap.
    pub block_due: Option<Millis>,
    /// The first conflict with this node's final blocks that it has seen since its start.
    pub conflict: Option<FinalityConflict>,
    /// The round in progress, or between blocks the last round of the previous block; `None` if the protocol has no
    /// voting rounds, or this node does not vote.
    pub round: Option<RoundSummary>,
}

impl MemberOverview {
    /// Returns whether this member cannot vote again with its key.
    #[must_use]
    pub fn needs_new_key(&self) -> bool {
        self.has_lost_memory && !self.tolerates_lies
    }
}

/// The votes that a member has received in one round.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RoundSummary {
    /// The height that is voted on.
    pub height: Height,
    /// The round, from 0.
    pub round: u32,
    /// Each voter with its block; `None` is a vote for no block.
    pub prevotes: Vec<(SealKey, Option<BlockHash>)>,
    /// The same for the second vote.
    pub precommits: Vec<(SealKey, Option<BlockHash>)>,
}

/// Members have signed that another block than this node's is final.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinalityConflict {
    /// The final block of this node.
    pub own: FinalBlock,
    /// The other block at that height.
    pub other: BlockHash,
    /// The members that have signed for the other block.
    pub signers: Vec<SealKey>,
    /// The signed message that shows it.
    pub evidence: Bytes,
}

/// A known member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemberSummary {
    /// Its key.
    pub key: SealKey,
    /// What it does at present.
    pub role: MemberRole,
    /// It is this node.
    pub is_self: bool,
    /// The greatest height that it has reported as decided.
    pub height: Option<Height>,
    /// When this node last had a message of it.
    pub last_heard: Option<Millis>,
    /// How often it has contradicted itself.
    pub contradictions: u32,
}

/// What a member does at present.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberRole {
    /// It proposes blocks.
    Leader,
    /// It follows the leader, or votes.
    Follower,
    /// No message has arrived from it for some time.
    Silent,
}
