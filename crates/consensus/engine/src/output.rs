//! The actions that a consensus engine requests from the node.

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, PeerId};
use synod_seal::{Evidence, Seal, SealKey, VoteLink};

use crate::header::FinalBlock;
use crate::input::{RequestId, TimerId};
use crate::time::Millis;

/// Under which a record is kept.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RecordKey(pub u64);

/// Something that an engine must not forget.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// Its key; a record of the same key is replaced.
    pub key: RecordKey,
    /// Its value; empty removes the record.
    pub value: Bytes,
}

/// A block that the engine wants to be made.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proposal {
    /// Names the request.
    pub request: RequestId,
    /// The parent, which is the tip.
    pub parent: BlockHash,
    /// The header's time.
    pub time: u32,
    /// The seal, unsigned; its reveal is what the next one has to hash to.
    pub seal: Seal,
}

/// What the node is to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Write these records, together.
    Persist {
        /// The records.
        records: Vec<Record>,
        /// Whether all later outputs wait until the records survive a power cut.
        barrier: bool,
    },
    /// Send bytes to a peer; they may get lost.
    Send {
        /// To whom.
        to: PeerId,
        /// What.
        bytes: Bytes,
    },
    /// Send bytes to all peers; they may get lost.
    Broadcast(Bytes),
    /// Send bytes to the peers that do not get them otherwise; they may get lost.
    Relay {
        /// The peers that are left out.
        except: Vec<PeerId>,
        /// What.
        bytes: Bytes,
    },
    /// These peers are the other members, to which the node forwards transactions. Replaces the previous list.
    MemberPeers(Vec<PeerId>),
    /// Announce no new blocks to these peers, which get them from a leader. Replaces the previous list.
    SkipAnnouncements(Vec<PeerId>),
    /// Announce the tip to a peer that is behind, even if it is among the skipped ones.
    AnnounceTip(PeerId),
    /// Sets a timer.
    SetTimer {
        /// The timer.
        id: TimerId,
        /// When.
        at: Millis,
    },
    /// Build a block and have it sealed.
    BuildBlock(Box<Proposal>),
    /// Have a vote signed.
    SignVote {
        /// By this key.
        key: SealKey,
        /// The vote.
        link: VoteLink,
    },
    /// Process this block as if a peer had sent it, and relay it.
    CheckBlock(Box<Block>),
    /// Report whether this block could be connected to the tip, without storing it.
    TestBlock(Box<Block>),
    /// Send these bytes to every peer that connects from now on, instead of those before.
    Greeting(Bytes),
    /// The branch that ends here should be active now: run the fork choice again.
    Connect(BlockHash),
    /// This block should not be active any more: run the fork choice again.
    Disconnect(BlockHash),
    /// A block, and all before it, is final.
    Final {
        /// The block.
        block: FinalBlock,
        /// What convinces others; the engine's own format.
        proof: Bytes,
    },
    /// A key has equivocated; anyone may claim the reward with this evidence.
    Misbehaviour(Box<Evidence>),
    /// A peer has sent what no honest peer sends.
    Punish(PeerId),
}
