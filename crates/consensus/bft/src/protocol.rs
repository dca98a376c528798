//! The Tendermint protocol of one member: connects Malachite's driver for the current height to the node.

mod own_messages;
mod proposals;
mod rollback;
mod summary;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use malachitebft_core_driver::{Driver, Input, Output, ThresholdParams};
use malachitebft_core_types::{
    NilOrVal, PolkaCertificate, Round, SignedMessage, Timeout, Validity, VoteType,
};
use synod_engine::{MessageLabel, Millis, Record, RoundSummary};
use synod_engine_members::{
    Context, FaultModel, Leadership, MemberSet, Protocol, choose_signatures,
};
use synod_primitives::{Block, BlockHash, Height};
use synod_seal::{Certificate, Mode, SealKey, Signature};

use self::proposals::Candidates;
use self::rollback::RollbackCheck;
use crate::context::{BlockHeight, BlockId, Member, Members, Proposal, Types, Vote};
use crate::journal::{Journal, Lock, PROPOSED};
use crate::message::{self, Message, vote_digest};
use crate::timeouts::Timeouts;

/// How often a member retransmits its messages, since they may get lost.
const REPEAT_MS: u64 = 1_000;
/// How long a proposer waits for its own block before it requests another.
const BUILD_MS: u64 = 1_000;
/// How many messages of each member are buffered if they arrive early: for the next height, or
/// before this member may vote.
const MAX_EARLY_MESSAGES: usize = 8;
/// For how many distinct future rounds, beyond the next one, each member's votes are accepted.
const MAX_ROUNDS_AHEAD: usize = 32;

/// The protocol of one member.
#[derive(Default)]
pub struct Tendermint {
    driver: Option<Driver<Types>>,
    has_begun: bool,
    /// The proposer of round 0, for monitoring; the driver knows the proposer only once a round has
    /// begun.
    first_proposer: Option<SealKey>,
    journal: Journal,
    candidates: Candidates,
    /// Whether the decided block was given to the node.
    has_decided: bool,
    timeouts: Timeouts,
    /// The round in which this member must propose a new block, and when it last asked the node to
    /// build that block.
    building: Option<(u32, Option<Millis>)>,
    early: BTreeMap<SealKey, VecDeque<Bytes>>,
    ahead: BTreeMap<SealKey, BTreeSet<u32>>,
    repeat_at: Option<Millis>,
    /// How often messages were retransmitted at this height.
    repeats: usize,
    /// When to wake up next to start the height or to request a block again.
    due_at: Option<Millis>,
    contradictions: BTreeMap<SealKey, u32>,
    rollback: RollbackCheck,
    /// The last round of the previous height, for monitoring.
    previous_round: Option<RoundSummary>,
}

impl Tendermint {
    /// Resets the state for the height after the tip. If this member may vote, also creates the
    /// driver and replays buffered messages.
    fn prepare(&mut self, context: &mut Context<'_>) {
        self.collect_contradictions();
        self.previous_round = self.current_round();
        let height = context.chain().tip().height.next();
        self.driver = None;
        self.has_begun = false;
        self.first_proposer = context.chain().members().proposer(height, 0);
        self.candidates = Candidates::default();
        self.has_decided = false;
        self.timeouts.clear();
        self.building = None;
        self.ahead.clear();
        self.repeat_at = None;
        self.repeats = 0;
        self.journal.begin(height);
        let members = context.chain().members();
        self.rollback.retain(|key| members.contains(key));
        let Some(own) = self.voting_key(context) else {
            return;
        };
        self.driver = Some(Driver::new(
            Types,
            BlockHeight(height.0),
            Members::new(context.chain().members()),
            Member(own),
            ThresholdParams::default(),
        ));
        for (from, messages) in std::mem::take(&mut self.early) {
            for message in messages {
                self.receive(context, &from, &message);
            }
        }
    }

    fn height(&self) -> Option<Height> {
        self.driver.as_ref().map(|it| Height(it.height().0))
    }

    fn round(&self) -> u32 {
        let round = self.driver.as_ref().and_then(|it| it.round().as_u32());
        round.unwrap_or(0)
    }

    /// Starts the height in round 0, or after a restart in the last round in the journal.
    fn begin(&mut self, context: &mut Context<'_>) {
        if std::mem::replace(&mut self.has_begun, true) {
            return;
        }
        self.repeat_at = Some(context.now.plus(REPEAT_MS));
        let last_round = self.journal.last_round().unwrap_or(0);
        let lock = self.journal.lock().cloned();
        let locked_in = lock.as_ref().map(|it| it.votes.round);
        if let Some(lock) = lock {
            self.restore_lock(context, lock);
        }
        if locked_in != Some(Round::new(last_round)) {
            if let (Some(round), Some(driver)) = (locked_in, &mut self.driver) {
                // The driver enters a new round only after the current one has ended, so end the
                // locked round with a precommit timeout.
                let _ = driver.process(Input::TimeoutElapsed(Timeout::precommit(round)));
            }
            self.enter(context, Round::new(last_round));
        }
        // Give the driver this member's votes from the journal, since a quorum may need them. After
        // a restart the driver may choose different votes, which are never signed.
        for (vote, signature) in self.own_votes(context) {
            self.process(context, Input::Vote(SignedMessage::new(vote, signature)));
        }
    }

    /// Restores the driver's lock after a restart, by replaying the proposal and the polka of the
    /// locked round.
    fn restore_lock(&mut self, context: &mut Context<'_>, Lock { block, votes }: Lock) {
        self.enter(context, votes.round);
        let proposal = Proposal {
            height: votes.height,
            round: votes.round,
            block: votes.value_id,
            valid_round: Round::Nil,
            proposer: self.proposer(context, votes.round),
        };
        self.candidates.insert_valid(block, votes.round);
        self.process(context, Input::Proposal(signed(proposal), Validity::Valid));
        self.process(context, Input::PolkaCertificate(votes));
    }

    fn proposer(&self, context: &Context<'_>, round: Round) -> Member {
        let height = self.height().unwrap_or_default();
        let members = context.chain().members();
        let key = members.proposer(height, round.as_u32().unwrap_or(0));
        Member(key.expect("this node is a member"))
    }

    fn enter(&mut self, context: &mut Context<'_>, round: Round) {
        let height = BlockHeight(self.height().unwrap_or_default().0);
        let proposer = self.proposer(context, round);
        self.process(context, Input::NewRound(height, round, proposer));
    }

    /// Passes an input to the driver, and executes its outputs.
    fn process(&mut self, context: &mut Context<'_>, input: Input<Types>) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let Some(driver) = &mut self.driver else {
                return;
            };
            // An input that the driver rejects is ignored.
            let outputs = driver.process(input).unwrap_or_default();
            for output in outputs {
                match output {
                    Output::NewRound(height, round) => {
                        let proposer = self.proposer(context, round);
                        inputs.push_back(Input::NewRound(height, round, proposer));
                    }
                    Output::GetValue(_, round, _) => {
                        self.building = round.as_u32().map(|it| (it, None));
                    }
                    Output::Propose(proposal) => {
                        // The driver schedules no timeout when it re-proposes a block. Start one
                        // here, or the round would stall if the journal forbids the proposal.
                        self.timeouts
                            .start(context, Timeout::propose(proposal.round));
                        if self.propose(context, &proposal) {
                            inputs.push_back(Input::Proposal(signed(proposal), Validity::Valid));
                        }
                    }
                    Output::Vote(vote) => {
                        if let Some(signature) = self.vote(context, &vote) {
                            inputs.push_back(Input::Vote(SignedMessage::new(vote, signature)));
                        }
                    }
                    Output::ScheduleTimeout(timeout) => self.timeouts.start(context, timeout),
                    // Use the proposal's round, in which the precommits were cast. It may be
                    // earlier than the current one.
                    Output::Decide(_, proposal) => {
                        self.decide(context, proposal.round, proposal.block);
                        return;
                    }
                }
            }
        }
    }

    fn decide(&mut self, context: &mut Context<'_>, round: Round, id: BlockId) {
        let (Some(driver), Some(height)) = (&self.driver, self.height()) else {
            return;
        };
        let votes = driver.restore_precommits(round, &id);
        let mut signatures: Vec<_> = votes
            .iter()
            .map(|it| (it.message.voter.0, it.signature))
            .collect();
        signatures.sort_unstable_by_key(|(key, _)| *key);
        let quorum = context.chain().members().certificate_quorum();
        let signatures = choose_signatures(signatures, quorum, height);
        let round = round.as_u32().unwrap_or(0);
        let certificate = Certificate {
            height,
            hash: id.0,
            round,
            signatures,
        };
        // Only this round's proposer and the next height's send the certificate to the other
        // members, for those that missed votes. With two senders, one may fail.
        let own = context.signer().map(synod_engine::MemberSigner::key);
        let members = context.chain().members();
        let senders = [
            members.proposer(height, round),
            members.proposer(height.next(), 0),
        ];
        context.certify(&certificate, senders.contains(&own));
        self.timeouts.clear();
        self.building = None;
    }

    /// Passes the block that has a certificate at this height to the node, if this member holds the
    /// block.
    fn store_decided(&mut self, context: &mut Context<'_>) {
        let Some(height) = self.height().filter(|_| !self.has_decided) else {
            return;
        };
        if let Some(block) = self.candidates.certified(context, height) {
            self.has_decided = true;
            context.decide(height, block);
        }
    }

    fn receive_vote(&mut self, context: &mut Context<'_>, vote: Vote, signature: Signature) {
        let (voter, round) = (vote.voter.0, vote.round.as_u32().unwrap_or(0));
        if context.chain().members().contains(&voter)
            && is_signed(&vote, &signature, &context.chain().settings().chain_id)
            && self.may_count(&voter, round)
        {
            self.begin(context);
            self.process(context, Input::Vote(SignedMessage::new(vote, signature)));
        }
    }

    /// Returns whether to accept a member's vote for a round, under the limit on future rounds.
    ///
    /// Security: the driver allocates memory for each round, and a Byzantine member could vote in
    /// 2^32 of them.
    fn may_count(&mut self, from: &SealKey, round: u32) -> bool {
        let current = self.round();
        if round <= current.saturating_add(1) {
            return true;
        }
        let ahead = self.ahead.entry(*from).or_default();
        ahead.retain(|it| *it > current);
        ahead.contains(&round) || (ahead.len() < MAX_ROUNDS_AHEAD && ahead.insert(round))
    }

    fn collect_contradictions(&mut self) {
        let Some(driver) = &mut self.driver else {
            return;
        };
        for (member, pairs) in driver.take_vote_evidence().iter() {
            let count = self.contradictions.entry(member.0).or_default();
            let new = u32::try_from(pairs.len()).unwrap_or(u32::MAX);
            *count = count.saturating_add(new);
        }
    }

    /// Requests the block that this member has to propose.
    fn build(&mut self, context: &mut Context<'_>) {
        let (Some((round, asked)), Some(height)) = (self.building, self.height()) else {
            return;
        };
        let is_waiting = asked.is_some_and(|at| context.now < at.plus(BUILD_MS));
        // After a restart this member may have proposed another block in this round.
        let has_proposed = self.journal.statement(round, PROPOSED).is_some();
        if round != self.round() || has_proposed {
            self.building = None;
        } else if !is_waiting && context.build_block(height.0.into(), round) {
            self.building = Some((round, Some(context.now)));
        }
    }
}

/// Wraps a proposal with a dummy signature. The driver does not verify it, and the engine has
/// already verified the signature of the enclosing message.
fn signed(proposal: Proposal) -> SignedMessage<Types, Proposal> {
    SignedMessage::new(proposal, [0; 64])
}

/// Returns whether a polka has valid prevotes from a quorum of distinct members.
fn is_quorum(votes: &PolkaCertificate<Types>, members: &MemberSet, chain_id: &[u8; 32]) -> bool {
    let keys: BTreeSet<&SealKey> = votes
        .polka_signatures
        .iter()
        .map(|it| &it.address.0)
        .collect();
    keys.len() >= members.quorum()
        && keys.len() == votes.polka_signatures.len()
        && keys.iter().all(|key| members.contains(key))
        && votes.polka_signatures.iter().all(|it| {
            let vote = Vote {
                kind: VoteType::Prevote,
                height: votes.height,
                round: votes.round,
                block: NilOrVal::Val(votes.value_id),
                voter: it.address,
            };
            is_signed(&vote, &it.signature, chain_id)
        })
}

fn is_signed(vote: &Vote, signature: &Signature, chain_id: &[u8; 32]) -> bool {
    synod_seal::is_signature(&vote.voter.0, signature, vote_digest(chain_id, vote))
}

impl Protocol for Tendermint {
    const NAME: &'static str = "bft";
    const MODE: Mode = Mode::Bft;
    const FAULTS: FaultModel = FaultModel::Byzantine;

    fn sealer(members: &MemberSet, height: Height, round: u32) -> Option<SealKey> {
        members.proposer(height, round)
    }

    fn describe(from: &SealKey, payload: &Bytes) -> Option<MessageLabel> {
        crate::label::describe(from, payload)
    }

    fn restore(&mut self, records: &[Record]) {
        self.journal.restore(records);
    }

    fn tip_moved(&mut self, context: &mut Context<'_>) {
        if context.chain().is_started() {
            self.prepare(context);
        }
    }

    fn receive(&mut self, context: &mut Context<'_>, from: &SealKey, payload: &Bytes) {
        let Some(key) = context.signer().map(synod_engine::MemberSigner::key) else {
            return;
        };
        if self.receive_last_vote(context, (*from, key), payload) {
            return;
        }
        let Some(message) = message::decode(from, payload) else {
            return;
        };
        if let Message::Vote(vote, signature) = &message {
            self.rollback.observe(vote, *signature);
        }
        let own = context.chain().tip().height.next();
        let height = match &message {
            Message::Proposal { height, .. } => *height,
            Message::Vote(vote, _) => Height(vote.height.0),
            Message::Votes(votes) => Height(votes.height.0),
            Message::RoundVotes(votes) => votes.first().map_or(own, |(it, _)| Height(it.height.0)),
        };
        if height < own {
            context.send_certificate(from, height);
            return;
        }
        if height > own || self.driver.is_none() {
            if height <= own.next() {
                let early = self.early.entry(*from).or_default();
                early.push_back(payload.clone());
                if early.len() > MAX_EARLY_MESSAGES {
                    early.pop_front();
                }
            }
            return;
        }
        let chain_id = context.chain().settings().chain_id;
        match message {
            Message::Proposal {
                round,
                valid_round,
                block,
                ..
            } => {
                self.begin(context);
                self.receive_proposal(context, (from, round, valid_round), *block);
            }
            Message::Vote(vote, signature) => self.receive_vote(context, vote, signature),
            Message::RoundVotes(votes) => {
                for (vote, signature) in votes {
                    if vote.height.0 == own.0 && vote.round >= Round::new(self.round()) {
                        self.receive_vote(context, vote, signature);
                    }
                }
            }
            Message::Votes(votes) => {
                if is_quorum(&votes, context.chain().members(), &chain_id) {
                    self.begin(context);
                    self.process(context, Input::PolkaCertificate(votes));
                }
            }
        }
    }

    fn wake(&mut self, context: &mut Context<'_>) {
        for timeout in self.timeouts.take_due(context.now) {
            self.process(context, Input::TimeoutElapsed(timeout));
        }
        if self.has_begun && self.repeat_at.is_some_and(|at| at <= context.now) {
            self.repeat_at = Some(context.now.plus(REPEAT_MS));
            self.has_decided = false;
            self.candidates.forget_invalid();
            self.repeats += 1;
            self.retransmit(context);
        }
    }

    fn block_built(&mut self, context: &mut Context<'_>, block: Block) {
        let Some((round, Some(_))) = self.building else {
            return;
        };
        let tip = context.chain().tip();
        if round != self.round() || block.header().previous_block_hash != tip.hash {
            return;
        }
        self.building = None;
        let id = BlockId(block.hash());
        self.candidates.insert_valid(block, Round::new(round));
        self.process(context, Input::ProposeValue(Round::new(round), id));
    }

    fn block_tested(&mut self, context: &mut Context<'_>, hash: BlockHash, is_valid: bool) {
        for proposal in self.candidates.set_validity(&hash, is_valid) {
            self.accept_proposal(context, proposal, is_valid);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        if self.voting_key(context).is_some() != self.driver.is_some() {
            self.prepare(context);
        }
        self.due_at = None;
        if self.driver.is_none() {
            return;
        }
        if !self.has_begun {
            match context.next_time() {
                Ok(_) if context.has_work() => self.begin(context),
                Ok(_) => self.due_at = context.idle_until(),
                Err(later) => self.due_at = Some(later),
            }
        }
        self.store_decided(context);
        self.prune_candidates();
        self.build(context);
        if self.building.is_some() {
            let retry = context.next_time().err();
            self.due_at = Some(retry.unwrap_or(context.now.plus(BUILD_MS)));
        }
    }

    fn next_wake(&self) -> Option<Millis> {
        let all = [
            self.timeouts.next(),
            self.repeat_at,
            self.due_at,
            self.rollback.request_at,
        ];
        all.into_iter().flatten().min()
    }

    fn leadership(&self) -> Leadership {
        let driver = self.driver.as_ref();
        let proposer = driver.and_then(|it| {
            let current = it.proposer_address().map(|member| member.0);
            current.or(self.first_proposer)
        });
        Leadership {
            term: self.round().into(),
            leader: proposer,
        }
    }

    fn voted_height(&self) -> Option<Height> {
        let may_vote = self.driver.is_some();
        may_vote.then(|| self.journal.precommitted_height())
    }

    fn round_summary(&self) -> Option<RoundSummary> {
        self.current_round().or_else(|| self.previous_round.clone())
    }

    fn contradictions(&self, member: &SealKey) -> u32 {
        self.contradictions.get(member).copied().unwrap_or(0)
    }

    fn has_lost_memory(&self) -> bool {
        self.rollback.is_abstaining
    }

    fn held_items(&self) -> usize {
        let early: usize = self.early.values().map(VecDeque::len).sum();
        self.candidates.len() + early + self.contradictions.len()
    }
}
