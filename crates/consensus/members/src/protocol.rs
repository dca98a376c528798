//! The trait of a consensus protocol among members.

use bytes::Bytes;
use synod_engine::{MessageLabel, Millis, Record, RoundSummary};
use synod_primitives::{Block, BlockHash, Height};
use synod_seal::{Mode, SealKey};

use crate::context::Context;
use crate::member_set::{FaultModel, MemberSet};

/// Who leads, and since which term; for people.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Leadership {
    /// The term, ballot or round.
    pub term: u64,
    /// Who proposes the next block, if it is known.
    pub leader: Option<SealKey>,
}

/// How members come to a decision on the next block.
///
/// Everything here is called with what is true already: messages are signed by a member, and the chain
/// is as the node has it. A protocol acts through the [`Context`] only.
pub trait Protocol: Default + Send + Sync {
    /// The name that chain specs use.
    const NAME: &'static str;
    /// The mode of its seals.
    const MODE: Mode;
    /// What members may do at worst.
    const FAULTS: FaultModel;

    /// Returns who had to seal a block of this round; `None` when any member may.
    fn sealer(_members: &MemberSet, _height: Height, _round: u32) -> Option<SealKey> {
        None
    }

    /// Describes a message of a member, for traces; `None` when it is malformed.
    fn describe(_from: &SealKey, _payload: &Bytes) -> Option<MessageLabel> {
        None
    }

    /// Takes back what was persisted, before anything else.
    fn restore(&mut self, records: &[Record]);

    /// The chain has another tip.
    fn tip_moved(&mut self, context: &mut Context<'_>);

    /// A member has sent a message, perhaps long ago or twice.
    fn receive(&mut self, context: &mut Context<'_>, from: &SealKey, payload: &Bytes);

    /// Called at the time of [`Protocol::next_wake`].
    fn wake(&mut self, context: &mut Context<'_>);

    /// The response to [`Context::build_block`].
    fn block_built(&mut self, context: &mut Context<'_>, block: Block);

    /// The response to [`Context::test_block`].
    fn block_tested(&mut self, context: &mut Context<'_>, hash: BlockHash, is_valid: bool);

    /// A stored or decided block breaks a rule of the ledger.
    fn block_rejected(&mut self, _context: &mut Context<'_>, _hash: BlockHash) {}

    /// Goes on as far as possible; called after each input.
    fn run(&mut self, context: &mut Context<'_>);

    /// Returns the monotonic time at which the protocol has to be woken next.
    fn next_wake(&self) -> Option<Millis>;

    /// Returns the protocol's progress.
    fn leadership(&self) -> Leadership;

    /// Returns the greatest height at which this member, also before a restart, has cast a vote that can be part
    /// of a decision; any lower height if that is not above the tip. `None` while it may not vote, since its data
    /// may then lack votes.
    fn voted_height(&self) -> Option<Height>;

    /// Returns the votes of the latest round, if the protocol has voting rounds.
    fn round_summary(&self) -> Option<RoundSummary> {
        None
    }

    /// Returns how often a member has equivocated.
    fn contradictions(&self, _member: &SealKey) -> u32 {
        0
    }

    /// Returns whether this member has stopped voting because its data lacks votes that it has cast.
    fn has_lost_memory(&self) -> bool {
        false
    }

    /// Returns the number of items in memory.
    fn held_items(&self) -> usize;
}
