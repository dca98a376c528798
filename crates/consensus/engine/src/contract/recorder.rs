//! An engine wrapper that records its inputs.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, CompactTarget, Header, Height, OutPoint, Work};
use synod_seal::{Certificate, DelegateHash, RewardTurn, StakeCoin, StakeTable, Vote};

use super::Script;
use crate::{
    Ancestry, BarrierNonce, BranchEnd, Engine, FinalBlock, Finality, HeaderError, Input,
    MemberOverview, MessageLabel, Millis, Output, StoredBlock, ValidatorOverview,
};

/// The inputs that an engine has received so far. Clones share the recording.
#[derive(Clone, Debug, Default)]
pub struct Recording(Arc<Mutex<Script>>);

impl Recording {
    /// Returns a copy of the recorded inputs.
    #[must_use]
    pub fn script(&self) -> Script {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    fn add(&self, now: Millis, input: Input) {
        let mut script = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        script.push((now, input));
    }
}

/// A wrapper that forwards every call to an engine and records the inputs. This turns a node's run
/// in a test network into a [`Script`] that can be replayed.
pub struct Recorder {
    engine: Box<dyn Engine>,
    recording: Recording,
}

impl Recorder {
    /// Wraps a new engine, and appends its inputs to `recording`.
    #[must_use]
    pub fn new(engine: Box<dyn Engine>, recording: Recording) -> Self {
        Self { engine, recording }
    }
}

// An omitted method would return the trait's default instead of the recorded engine's result.
#[deny(clippy::missing_trait_methods)]
impl Engine for Recorder {
    fn name(&self) -> &'static str {
        self.engine.name()
    }

    fn proof_of(&self, block: &Block) -> Bytes {
        self.engine.proof_of(block)
    }

    fn is_voting_record(&self, key: crate::RecordKey) -> bool {
        self.engine.is_voting_record(key)
    }

    fn has_proofs(&self) -> bool {
        self.engine.has_proofs()
    }

    fn check_header_alone(&self, header: &Header, proof: &[u8]) -> Result<(), HeaderError> {
        self.engine.check_header_alone(header, proof)
    }

    fn check_header(
        &self,
        header: &Header,
        proof: &[u8],
        height: Height,
        ancestry: &dyn Ancestry,
    ) -> Result<(), HeaderError> {
        self.engine.check_header(header, proof, height, ancestry)
    }

    fn check_proposer(&self, block: &StoredBlock) -> Result<(), HeaderError> {
        self.engine.check_proposer(block)
    }

    fn required_bits(&self, height: Height, ancestry: &dyn Ancestry) -> CompactTarget {
        self.engine.required_bits(height, ancestry)
    }

    fn required_time(&self, height: Height) -> Option<u32> {
        self.engine.required_time(height)
    }

    fn work(&self, header: &Header) -> Work {
        self.engine.work(header)
    }

    fn prefers(&self, candidate: &BranchEnd, active: &BranchEnd) -> bool {
        self.engine.prefers(candidate, active)
    }

    fn follows_work(&self) -> bool {
        self.engine.follows_work()
    }

    fn is_worth_storing(&self, end: &BranchEnd, active: &BranchEnd) -> bool {
        self.engine.is_worth_storing(end, active)
    }

    fn is_worth_fetching(&self, end: &BranchEnd, active: &BranchEnd) -> bool {
        self.engine.is_worth_fetching(end, active)
    }

    fn decided_end(&self, leaf: &BlockHash) -> BlockHash {
        self.engine.decided_end(leaf)
    }

    fn has_finality(&self) -> bool {
        self.engine.has_finality()
    }

    fn finalized(&self) -> Option<FinalBlock> {
        self.engine.finalized()
    }

    fn trust_period_s(&self) -> Option<u64> {
        self.engine.trust_period_s()
    }

    fn last_connected(&self) -> Option<FinalBlock> {
        self.engine.last_connected()
    }

    fn validators(&self, now: Millis) -> Option<ValidatorOverview> {
        self.engine.validators(now)
    }

    fn members(&self, now: Millis) -> Option<MemberOverview> {
        self.engine.members(now)
    }

    fn passed_barrier(&self) -> Option<(BarrierNonce, Height)> {
        self.engine.passed_barrier()
    }

    fn certificate(&self, block: &FinalBlock) -> Option<Certificate> {
        self.engine.certificate(block)
    }

    fn finality(&self) -> Option<Finality> {
        self.engine.finality()
    }

    fn reward_turn(&self, time: u32) -> Option<RewardTurn> {
        self.engine.reward_turn(time)
    }

    fn stake_table(&self) -> Option<&StakeTable> {
        self.engine.stake_table()
    }

    fn bonds_of(&self, delegate: &DelegateHash) -> Vec<(OutPoint, StakeCoin)> {
        self.engine.bonds_of(delegate)
    }

    fn vote_message(&self, vote: &Vote) -> Option<Bytes> {
        self.engine.vote_message(vote)
    }

    fn may_contain_blocks(&self, message: &Bytes) -> bool {
        self.engine.may_contain_blocks(message)
    }

    fn describe(&self, message: &Bytes) -> Option<MessageLabel> {
        self.engine.describe(message)
    }

    fn has_vote(&self, vote: &Vote) -> bool {
        self.engine.has_vote(vote)
    }

    fn state_at_final(&self) -> Option<(FinalBlock, Bytes)> {
        self.engine.state_at_final()
    }

    fn confirms_state(&self, state: &Bytes) -> bool {
        self.engine.confirms_state(state)
    }

    fn handle(&mut self, now: Millis, input: Input) -> Vec<Output> {
        self.recording.add(now, input.clone());
        self.engine.handle(now, input)
    }

    fn held_items(&self) -> usize {
        self.engine.held_items()
    }

    fn max_held_items(&self) -> usize {
        self.engine.max_held_items()
    }
}
