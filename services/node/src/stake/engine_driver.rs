//! Drives the consensus engine on the chain thread: feeds it timers and blocks, and processes its
//! outputs in order.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use synod_api::node::{CheckpointBody, SealDuty, VoteDuty};
use synod_api::{HashHex, HexBytes};
use synod_engine::{Input, Millis, Output, Proposal, Timer, TimerId};
use synod_ledger::StakeRules;
use synod_node_core::{Durability, DutyOutcome, Event, MemberDuties, Node, StorageError};
use synod_primitives::{Block, Height, PeerId};
use synod_seal::{Checkpoint, SealKey, VoteLink};
use synod_service::LogOnce;
use tokio::sync::watch;

use super::StakeState;
use super::messages::{Outgoing, encode_engine};
use crate::clock;
use crate::config::DevControl;
use crate::peers::admission::MembershipFeed;

/// The most timers of an engine.
const MAX_TIMERS: usize = 64;
/// The most rounds of outputs that cause further ones after one request; the rest is processed
/// after the next request.
const MAX_ROUNDS: usize = 16;

/// Connects the engine to the node.
pub struct EngineDriver {
    stake: StakeState,
    rules: Option<StakeRules>,
    /// What the node does where known members decide.
    member: Option<MemberDuties>,
    /// Tells the peer sessions who may get which blocks, if the node has a key.
    pub(crate) membership: Option<MembershipFeed>,
    timers: BTreeMap<TimerId, Timer>,
    next_timer: watch::Sender<Option<Timer>>,
    /// Keys without a payout address that were logged.
    without_payout: LogOnce<SealKey>,
}

impl EngineDriver {
    pub(super) fn new(
        stake: StakeState,
        rules: Option<StakeRules>,
        member: Option<MemberDuties>,
        next_timer: watch::Sender<Option<Timer>>,
    ) -> Self {
        Self {
            stake,
            rules,
            member,
            membership: None,
            timers: BTreeMap::new(),
            next_timer,
            without_payout: LogOnce::new(),
        }
    }

    /// Starts a member's duties, or brings the evidence pool to the tip.
    ///
    /// # Errors
    /// Storage failed.
    pub fn start(&mut self, node: &mut Node) -> Result<(), StorageError> {
        if let Some(member) = &self.member {
            let now = Millis(clock::now_ms());
            if self.is_on_request() {
                node.notify_engine(now, Input::NoIdleBlocks)?;
            }
            member.start(node, now)?;
        }
        let Some(rules) = &self.rules else {
            return Ok(());
        };
        self.stake.evidence.catch_up(node, rules.unbonding_blocks)
    }

    /// Saves the evidence pool before the node stops.
    ///
    /// # Errors
    /// Storage failed.
    pub fn stop(&self, node: &mut Node) -> Result<(), StorageError> {
        self.stake.evidence.flush(node)
    }

    /// Fires the timers that are due, and notifies the engine when subscriptions of keys have expired.
    ///
    /// # Errors
    /// Storage failed.
    pub fn fire_timers(&mut self, node: &mut Node, now: Millis) -> Result<(), StorageError> {
        let duties = &self.stake.duties;
        duties.remove_expired(now.0, node.view().height.0);
        if duties.expire_subscriptions(clock::machine_ms()) {
            node.notify_engine(now, Input::Keys(self.stake.duties.subscribed_keys()))?;
        }
        let is_due = |(_, timer): &(&TimerId, &Timer)| timer.must_fire(now);
        let due: Vec<TimerId> = self
            .timers
            .iter()
            .filter(is_due)
            .map(|(id, _)| *id)
            .collect();
        for id in due {
            self.timers.remove(&id);
            node.notify_engine(now, Input::Timer(id))?;
        }
        Ok(())
    }

    /// Processes the engine's outputs until there are none.
    ///
    /// # Errors
    /// Storage failed.
    pub fn process_outputs(&mut self, node: &mut Node, now: Millis) -> Result<(), StorageError> {
        for _ in 0..MAX_ROUNDS {
            self.follow_membership(node, now);
            if !self.is_on_request()
                && let Some(member) = &mut self.member
            {
                member.look_at_mempool(node, now)?;
            }
            let outputs = node.chain_mut().take_outputs();
            if outputs.is_empty() {
                break;
            }
            // Correctness: a full disk must not drop the remaining outputs. The engine sets each timer only once.
            let mut result = Ok(());
            for output in outputs {
                match self.process_output(node, now, output) {
                    full @ Err(StorageError::Full(_)) => result = full,
                    other => other?,
                }
            }
            result?;
        }
        let mut next = self.timers.values().copied().reduce(|a, b| Timer {
            set: a.set.max(b.set),
            due: a.due.min(b.due),
        });
        if self.member.is_some() && node.chain().has_outputs() {
            // The rest comes after what waits for this thread.
            next = Some(Timer { set: now, due: now });
        }
        if self.is_on_request() && self.stake.slots.is_some() {
            // The request for a slot fires the timers.
            next = None;
        }
        self.next_timer
            .send_if_modified(|due| std::mem::replace(due, next) != next);
        Ok(())
    }

    fn is_on_request(&self) -> bool {
        self.stake.dev_control == DevControl::OnRequest
    }

    fn process_output(
        &mut self,
        node: &mut Node,
        now: Millis,
        output: Output,
    ) -> Result<(), StorageError> {
        let output = match &self.member {
            None => output,
            Some(member) => match member.process(node, now, output)? {
                DutyOutcome::ForOthers(output) => output,
                refused => {
                    log_refusal(&refused);
                    return Ok(());
                }
            },
        };
        match output {
            // The node core has processed these already.
            Output::Persist { .. }
            | Output::Final { .. }
            | Output::Connect(_)
            | Output::Disconnect(_) => {}
            Output::SetTimer { id, at } => {
                if self.timers.len() < MAX_TIMERS || self.timers.contains_key(&id) {
                    self.timers.insert(id, Timer { set: now, due: at });
                }
            }
            Output::BuildBlock(proposal) => self.propose_block(node, &proposal),
            Output::SignVote { key, link } => self.request_vote(key, &link),
            Output::CheckBlock(block) => Self::submit_block(node, now, &block)?,
            Output::Send { to, bytes } => {
                let height = self.height_of(node, now, &bytes);
                for message in encode_engine(&bytes) {
                    self.stake.send(Outgoing::Send {
                        to,
                        message,
                        height,
                    });
                }
            }
            Output::Broadcast(bytes) => self.relay(node, now, &[], &bytes),
            Output::Relay { except, bytes } => self.relay(node, now, &except, &bytes),
            Output::MemberPeers(peers) => self.stake.send(Outgoing::MemberPeers(peers)),
            Output::SkipAnnouncements(peers) => self.stake.send(Outgoing::SkipAnnouncements(peers)),
            Output::AnnounceTip(peer) => self.stake.send(Outgoing::AnnounceTip(peer)),
            Output::Greeting(bytes) => {
                let messages = encode_engine(&bytes);
                self.stake.peer_messages.set_greeting(messages);
            }
            // Only permissioned engines emit this, and their duties have already handled it.
            Output::TestBlock(_) => {}
            Output::Misbehaviour(evidence) => {
                if let Some(key) = self.stake.evidence.offender_key(&evidence) {
                    self.stake.report_evidence(node, key, &evidence);
                }
            }
            Output::Punish(peer) => self.stake.send(Outgoing::Punish(peer)),
        }
        Ok(())
    }

    fn relay(&mut self, node: &Node, now: Millis, except: &[PeerId], bytes: &Bytes) {
        let height = self.height_of(node, now, bytes);
        for message in encode_engine(bytes) {
            let except = except.to_vec();
            self.stake.send(Outgoing::Relay {
                except,
                message,
                height,
            });
        }
    }

    /// Returns the height for which a peer must be cleared to get a message.
    fn height_of(&mut self, node: &Node, now: Millis, message: &Bytes) -> Height {
        let next = self.follow_membership(node, now);
        next.filter(|_| node.chain().engine().may_contain_blocks(message))
            .unwrap_or_default()
    }

    /// Passes the members at the tip on; returns the height of the block that they decide.
    fn follow_membership(&mut self, node: &Node, now: Millis) -> Option<Height> {
        self.membership.as_mut()?.follow(node, now)
    }

    fn submit_block(node: &mut Node, now: Millis, block: &Block) -> Result<(), StorageError> {
        let raw = block.raw().clone();
        let verdicts = node.submit_blocks(&[raw], now.seconds(), Durability::Synced)?;
        if let Some(Err(refusal)) = verdicts.first() {
            tracing::warn!(hash = %block.hash(), code = refusal.code, "the node rejects the engine's own block");
        }
        Ok(())
    }

    /// Builds a block and adds the duty to seal it.
    fn propose_block(&self, node: &mut Node, proposal: &Proposal) {
        let (key, slot) = (proposal.seal.key, proposal.seal.slot.0);
        if self.is_on_request() && slot != self.stake.requested_slot.load(Ordering::Relaxed) {
            return;
        }
        let (Some(slots), Some(payout)) = (self.stake.slots, self.stake.duties.payout(&key)) else {
            if self.without_payout.is_first(key) {
                tracing::warn!(key = %hex(&key), "no blocks are proposed for this key: its validator names no payout address");
            }
            return;
        };
        let slashings = self.stake.evidence.slashing_transactions(node, &payout);
        let Some(unsealed) = node.proposal(proposal, payout, slashings) else {
            tracing::debug!("no block is proposed: the tip has moved");
            return;
        };
        self.stake.duties.add_seal(
            key,
            SealDuty {
                key: hex(&key),
                height: unsealed.height.0,
                slot,
                expires_ms: slots.slot_start_ms(slot.saturating_add(1)),
                seal: HexBytes(proposal.seal.encode()),
                block: HexBytes(unsealed.block.raw().to_vec()),
            },
        );
    }

    fn request_vote(&self, key: SealKey, link: &VoteLink) {
        let Some(slots) = self.stake.slots else {
            return;
        };
        let duty = VoteDuty {
            key: hex(&key),
            source: checkpoint(&link.source),
            target: checkpoint(&link.target),
            expires_ms: slots.epoch_end_ms(link.target.epoch.0),
        };
        self.stake.duties.add_vote(key, duty);
    }

    /// Finds evidence in new blocks, saves the evidence pool, and removes duties that are over.
    ///
    /// # Errors
    /// Storage failed.
    pub fn process_events(
        &mut self,
        node: &mut Node,
        events: &[Event],
        now: Millis,
    ) -> Result<(), StorageError> {
        if self.rules.is_none() {
            return Ok(());
        }
        let mut has_moved = false;
        for event in events {
            match event {
                Event::BlockConnected { hash, height, .. } => {
                    has_moved = true;
                    let block = node.chain_mut().block(*hash)?;
                    self.stake.evidence.connect(&block, *height);
                }
                Event::Finalized { height, .. } => self.stake.evidence.prune(*height),
                Event::BlockDisconnected { height, .. } => {
                    has_moved = true;
                    self.stake.evidence.disconnect(*height);
                }
                _ => {}
            }
        }
        if has_moved {
            self.stake
                .duties
                .remove_expired(now.0, node.view().height.0);
        }
        self.stake.evidence.save(node)
    }
}

/// Logs, for members, why a block was not handled as the engine requested.
fn log_refusal(outcome: &DutyOutcome) {
    match outcome {
        DutyOutcome::Done | DutyOutcome::ForOthers(_) => {}
        DutyOutcome::ProposalRefused(hash, refusal) => {
            tracing::debug!(%hash, code = refusal.code, "a proposed block is not valid here");
        }
        DutyOutcome::DecisionRefused(hash, refusal) => {
            tracing::error!(%hash, code = refusal.code, "the members have decided on an invalid block; it is skipped");
        }
        DutyOutcome::NotSealed(error) => tracing::error!(%error, "a block cannot be sealed"),
    }
}

fn hex(key: &SealKey) -> HashHex {
    HashHex::from_bytes(key.0)
}

fn checkpoint(it: &Checkpoint) -> CheckpointBody {
    CheckpointBody {
        epoch: it.epoch.0,
        hash: HashHex::from_internal(it.hash.to_bytes()),
    }
}
