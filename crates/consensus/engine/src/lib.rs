//! The interface between a node and the consensus engine that its chain spec names.
//!
//! An engine decides who may add a block, which branch is active, and which blocks are final. It
//! knows headers, seals, heights and stake tables; it knows nothing of coins, scripts, storage or
//! peer addresses, and never reads a clock.
//!
//! # Queries and inputs
//!
//! *Queries* ([`Engine::check_header`], [`Engine::prefers`], ...) are pure reads of the engine's
//! state. *Inputs* ([`Engine::handle`]) are events, each with the time of the node's clock; the
//! result is a list of [`Output`]s, which the node executes in order. An engine does no IO, starts
//! no thread and uses no randomness, so the same code runs in a node and in a simulator, and every
//! run can be replayed.
//!
//! # The life of a block
//!
//! 1. A header comes with its proof ([`Engine::proof_of`]). [`Engine::check_header_alone`]
//!    checks it before anything is stored, [`Engine::check_header`] when its parent is known.
//! 2. The ledger runs the checks that do not need the UTXO set. The node stores the block and
//!    reports it with [`Input::Stored`], parents before children.
//! 3. The node calls [`Engine::prefers`] to decide whether the branch should become active. If so,
//!    it disconnects blocks down to the fork point ([`Input::Disconnected`]) and connects the new
//!    ones in order. For each, [`Engine::check_proposer`] validates the rules that depend on stake,
//!    the ledger validates coins and scripts, and [`Input::Connected`] reports the block with its
//!    changes to the stake. An invalid block is reported with [`Input::Rejected`], which also
//!    covers its descendants.
//! 4. The engine reports a final block with [`Output::Final`]. The node durably stores that fact
//!    with its proof, and never reverts the block.
//!
//! # Making blocks and votes
//!
//! An engine has no secret keys. [`Input::Keys`] names the keys that sign for this node. When one
//! has a duty, the engine persists its intent ([`Output::Persist`] with `barrier`), then requests
//! the signature: [`Output::BuildBlock`], whose response is [`Input::Template`] with the sealed
//! block, and [`Output::SignVote`], whose response is [`Input::Voted`]. A signer may refuse; then
//! no response comes, and the engine waits for nothing.
//!
//! # Permissioned networks
//!
//! On a permissioned network, a node signs as one of the members ([`Input::Member`]): the engine
//! signs its own messages, and the node seals the requested blocks with the same key. A member has
//! the node validate a proposed block ([`Output::TestBlock`]) before it votes for it, and store it
//! ([`Output::CheckBlock`]) only once it is decided. A node without a key is a follower: it
//! connects stored blocks up to [`Engine::decided_end`].
//!
//! # What an engine persists
//!
//! An engine persists small key-value records; writing a key again replaces its value. After a
//! start, the first input is [`Input::Restart`] with all records. The node then replays the blocks
//! of the active chain above [`Engine::last_connected`]. To keep this replay short, the node
//! periodically saves [`Engine::state_at_final`].
//!
//! # To write an engine
//!
//! Implement [`Engine`], then run every check of [`contract`] in its tests. They verify that the
//! engine is deterministic, orders branches strictly, does not contradict itself after a restart at
//! any point, tolerates lost, duplicated and reordered messages, and keeps to its memory limit.
//! `synod-engine-pow` is the smallest example (it handles no inputs), and `synod-engine-pos` a
//! complete one.
//!
//! Depends on primitives and seal only.

pub mod contract;
mod header;
mod input;
mod label;
mod member_signer;
mod members;
mod output;
mod recent;
mod time;
mod validators;
mod voters;

pub use header::{Ancestry, BranchEnd, FinalBlock, HeaderError};
pub use input::{BarrierNonce, Connected, Input, RequestId, StoredBlock, TimerId};
pub use label::{MessageLabel, MessagePurpose};
pub use member_signer::MemberSigner;
pub use members::{FinalityConflict, MemberOverview, MemberRole, MemberSummary, RoundSummary};
pub use output::{Output, Proposal, Record, RecordKey};
pub use recent::{COUNTED_SLOTS, RecentTurns, SeenKey, TurnCount};
pub use time::{Millis, Timer};
pub use validators::{
    Finality, LinkVotes, LocatedCheckpoint, MAX_LINKS, MAX_TURNS, RegistrationBond, Turn,
    ValidatorOverview, ValidatorStatus, ValidatorSummary,
};
pub use voters::{Voter, VoterSet};

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, CompactTarget, Header, Height, OutPoint, Work};
use synod_seal::{Certificate, DelegateHash, RewardTurn, StakeCoin, StakeTable, Vote};

/// The key under which the node saves [`Engine::state_at_final`]. Engines never write it
/// themselves.
pub const STATE_RECORD: RecordKey = RecordKey(u64::MAX);

/// The longest message between engines, in bytes: two full blocks and their envelope. Paxos sends a member that
/// is behind the last decided block together with the undecided one.
pub const MAX_ENGINE_MESSAGE_BYTES: usize = 8_100_000;

/// A consensus engine.
///
/// All queries are pure: the same state and arguments give the same result on every node.
pub trait Engine: Send + Sync {
    /// Returns the name that chain specs use.
    fn name(&self) -> &'static str;

    /// Returns the proof that is sent with a block's header so that [`Engine::check_header_alone`]
    /// can validate it; empty if the header suffices, as under proof of work.
    fn proof_of(&self, _block: &Block) -> Bytes {
        Bytes::new()
    }

    /// Returns whether a record holds voting state, which cannot be derived from the blocks and has to survive
    /// a rebuild of the database.
    fn is_voting_record(&self, _key: RecordKey) -> bool {
        false
    }

    /// Returns whether this engine's headers need a proof ([`Engine::proof_of`]) to be validated.
    fn has_proofs(&self) -> bool {
        false
    }

    /// Runs the context-free checks on a header and its proof, before anything is looked up or
    /// stored.
    ///
    /// # Errors
    /// The rule that the header breaks, whatever branch it is on.
    fn check_header_alone(&self, header: &Header, proof: &[u8]) -> Result<(), HeaderError>;

    /// Runs the checks that depend on a header's ancestors. The header has already passed
    /// [`Engine::check_header_alone`].
    ///
    /// # Errors
    /// The rule that the header breaks on this branch.
    fn check_header(
        &self,
        header: &Header,
        proof: &[u8],
        height: Height,
        ancestry: &dyn Ancestry,
    ) -> Result<(), HeaderError>;

    /// Checks that the key that sealed a block was entitled to propose it. The block has been
    /// reported with [`Input::Stored`], and its parent is the current tip.
    ///
    /// # Errors
    /// The rule that the block breaks; the block is then permanently invalid.
    fn check_proposer(&self, _block: &StoredBlock) -> Result<(), HeaderError> {
        Ok(())
    }

    /// Returns the `bits` of the block at `height` on this branch.
    fn required_bits(&self, height: Height, ancestry: &dyn Ancestry) -> CompactTarget;

    /// Returns the timestamp that the block at `height` must have, if the height alone determines
    /// it, as for bootstrap blocks.
    fn required_time(&self, height: Height) -> Option<u32>;

    /// Returns what a header adds to the chainwork of its branch.
    fn work(&self, header: &Header) -> Work;

    /// Returns whether the node should leave the active branch for the candidate.
    ///
    /// A strict order: of two different branches at most one is preferred to the other, and
    /// no branch to itself. A branch that lacks the final block is never preferred.
    fn prefers(&self, candidate: &BranchEnd, active: &BranchEnd) -> bool;

    /// Returns whether the fork choice never prefers a branch with less chainwork.
    fn follows_work(&self) -> bool {
        false
    }

    /// Returns whether the headers of the competing branch that ends at `end` should be stored.
    ///
    /// Security: headers of a branch that cannot overtake the active chain must not use up memory
    /// (CVE-2019-25220).
    fn is_worth_storing(&self, end: &BranchEnd, active: &BranchEnd) -> bool;

    /// Returns whether to download the blocks of a branch of which only the headers are known,
    /// given that those headers are worth storing.
    ///
    /// Under an engine with finality, the fork choice depends on votes in the blocks, so headers
    /// alone cannot rule a branch out.
    fn is_worth_fetching(&self, end: &BranchEnd, active: &BranchEnd) -> bool {
        if self.has_finality() {
            self.is_worth_storing(end, active)
        } else {
            !self.prefers(active, end)
        }
    }

    /// Returns the highest block of the branch that ends in `leaf` that may be connected now.
    ///
    /// On a permissioned network, a stored block is not connected until it is known to be decided,
    /// for example from its certificate.
    fn decided_end(&self, leaf: &BlockHash) -> BlockHash {
        *leaf
    }

    /// Returns whether blocks become final under this engine.
    fn has_finality(&self) -> bool;

    /// Returns the last final block, as the engine knows it; its height never decreases.
    fn finalized(&self) -> Option<FinalBlock> {
        None
    }

    /// Returns the weak subjectivity period: how long unbonding stake stays slashable, in seconds.
    /// A node whose last final block is older cannot distinguish the honest chain from one signed
    /// by keys that have since withdrawn their stake. `None` for engines without stake.
    fn trust_period_s(&self) -> Option<u64> {
        None
    }

    /// Returns the engine's view of the tip: the genesis block in a new engine, and right after a
    /// restart the block of the restored state. `None` if the engine does not track connected
    /// blocks.
    fn last_connected(&self) -> Option<FinalBlock> {
        None
    }

    /// Lists the validators and candidates at the tip; `None` for engines without validators.
    fn validators(&self, _now: Millis) -> Option<ValidatorOverview> {
        None
    }

    /// Lists the members of a permissioned network; `None` for other engines.
    fn members(&self, _now: Millis) -> Option<MemberOverview> {
        None
    }

    /// Returns the nonce of the last [`Input::ReadBarrier`] and the height of the tip, once a
    /// quorum has confirmed that no higher block was decided when that round began.
    fn passed_barrier(&self) -> Option<(BarrierNonce, Height)> {
        None
    }

    /// Returns the certificate that proves a block decided, if the engine still holds it; always
    /// `None` outside permissioned networks.
    fn certificate(&self, _block: &FinalBlock) -> Option<Certificate> {
        None
    }

    /// Returns the status of finality and votes; `None` for engines without finality.
    fn finality(&self) -> Option<Finality> {
        None
    }

    /// Returns the stake table at the tip; `None` for engines without stake.
    fn stake_table(&self) -> Option<&StakeTable> {
        None
    }

    /// Returns the outputs that are bonded to a delegate at the tip, sorted by outpoint.
    fn bonds_of(&self, _delegate: &DelegateHash) -> Vec<(OutPoint, StakeCoin)> {
        Vec::new()
    }

    /// Returns the data that determines how the reward is shared, for a block on the tip with this
    /// header time; `None` if the proposer keeps the whole reward. [`Engine::check_proposer`]
    /// enforces the shares.
    fn reward_turn(&self, _time: u32) -> Option<RewardTurn> {
        None
    }

    /// Encodes a vote as a message for peers; `None` for engines without such votes.
    fn vote_message(&self, _vote: &Vote) -> Option<Bytes> {
        None
    }

    /// Returns whether a message of this engine may contain blocks, up to the one after its tip. A closed network keeps
    /// such a message from a removed member.
    fn may_contain_blocks(&self, _message: &Bytes) -> bool {
        true
    }

    /// Describes a message between engines, for traces; `None` when it is malformed. Signatures are not checked.
    fn describe(&self, _message: &Bytes) -> Option<MessageLabel> {
        None
    }

    /// Returns whether a vote was accepted and is still relevant.
    fn has_vote(&self, _vote: &Vote) -> bool {
        false
    }

    /// Returns a snapshot of the engine's state at its last final block, so that a restart need not
    /// replay the blocks up to there. The node passes it back in [`Input::Restart`], as the record
    /// [`STATE_RECORD`]. An engine ignores a snapshot that it cannot decode, and starts at the
    /// genesis block.
    ///
    /// `None` where nothing is final yet, or the engine does not track connected blocks. The cost
    /// may be proportional to the whole stake set; it is called only occasionally.
    fn state_at_final(&self) -> Option<(FinalBlock, Bytes)> {
        None
    }

    /// Returns whether another node's [`Engine::state_at_final`] matches the state that this engine
    /// has computed from the blocks up to its tip. A node that started from a snapshot calls this
    /// once it has validated the history.
    ///
    /// State that comes only from votes sent outside of blocks is not compared, since it cannot be
    /// derived from the blocks.
    fn confirms_state(&self, _state: &Bytes) -> bool {
        false
    }

    /// Handles an input at time `now`, and returns the actions for the node to execute in order.
    ///
    /// `now` may stall or go backwards, as clocks do; an engine must stay safe then, and make
    /// progress again once the clock is right. No input may cause a panic.
    fn handle(&mut self, _now: Millis, _input: Input) -> Vec<Output> {
        Vec::new()
    }

    /// Returns the number of items that the engine holds in memory, for metrics and for its
    /// own limit.
    fn held_items(&self) -> usize {
        0
    }

    /// Returns the maximum number of items that peers can make the engine hold in memory, not
    /// counting those for stored blocks.
    fn max_held_items(&self) -> usize {
        0
    }
}
