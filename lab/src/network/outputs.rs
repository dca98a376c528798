//! Executes the outputs of the nodes' engines: messages, timers and signing requests.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use synod_engine::{Input, Output, Timer, TimerId};
use synod_node_core::{Blame, Durability, DutyOutcome};
use synod_primitives::{Block, PeerId};
use synod_seal::Vote;
use synod_testkit::Author;

use super::Network;
use crate::disk::unless_full;
use crate::machine::Duties;
use crate::packet::Packet;
use crate::queue::Event;
use crate::violation::Violation;

impl Network {
    /// Executes the outputs of a node's engine until there are none, and checks the invariants. A new tip is
    /// announced to all peers but `source`.
    pub(super) fn settle(&mut self, at: u32, source: Option<u32>) {
        loop {
            self.look_at_mempool(at);
            self.trace_node(at);
            self.wait_for_disk(at);
            if self.is_blocked(at) {
                break;
            }
            let Some(node) = &mut self.machines[at as usize].node else {
                return;
            };
            let outputs = node.chain_mut().take_outputs();
            if outputs.is_empty() {
                break;
            }
            for output in outputs {
                self.execute(at, output);
            }
        }
        let has_moved = self.check_events(at);
        if has_moved {
            self.relay_tip(at, source);
            if self.setup.is_busy {
                self.input(at, Input::Transactions(true));
            }
        }
    }

    fn look_at_mempool(&mut self, at: u32) {
        if self.setup.is_busy {
            return;
        }
        let now = self.clock(at);
        let machine = &mut self.machines[at as usize];
        if let (Duties::Member(duties), Some(node)) = (&mut machine.duties, &mut machine.node) {
            unless_full(duties.look_at_mempool(node, now));
        }
    }

    fn execute(&mut self, at: u32, output: Output) {
        if let Output::CheckBlock(block) = &output {
            self.remember(block);
        }
        if let Output::BuildBlock(proposal) = &output {
            self.limit_block(at);
            if !self.proposes(at, proposal) {
                return;
            }
        }
        let now = self.clock(at);
        let machine = &mut self.machines[at as usize];
        let output = match (&machine.duties, &mut machine.node) {
            (Duties::Member(duties), Some(node)) => {
                match unless_full(duties.process(node, now, output)).unwrap_or(DutyOutcome::Done) {
                    DutyOutcome::ForOthers(output) => output,
                    DutyOutcome::Done => return,
                    // The tip has moved meanwhile, or a clock is wrong.
                    DutyOutcome::ProposalRefused(_, why) if why.blame == Blame::Nobody => return,
                    refused => return self.note_refused(at, format!("{refused:?}")),
                }
            }
            _ => output,
        };
        match output {
            Output::SetTimer { id, at: due } => self.set_timer(at, id, Timer { set: now, due }),
            Output::Send { to, bytes } => {
                let to = to.0.checked_sub(1).and_then(|it| u32::try_from(it).ok());
                if let Some(to) = to.filter(|it| *it < self.count()) {
                    self.send(at, to, Packet::Engine(bytes));
                }
            }
            Output::Broadcast(bytes) => self.broadcast(at, None, &Packet::Engine(bytes)),
            Output::Relay { except, bytes } => {
                for to in self.machines[at as usize].neighbours.clone() {
                    if !except.contains(&PeerId(u64::from(to) + 1)) {
                        self.send(at, to, Packet::Engine(bytes.clone()));
                    }
                }
            }
            Output::SkipAnnouncements(peers) => self.machines[at as usize].skipped = peers,
            Output::AnnounceTip(peer) => self.announce_tip(at, |to| to == peer),
            Output::Greeting(bytes) => self.machines[at as usize].greeting = Some(bytes),
            Output::BuildBlock(_) | Output::SignVote { .. } => self.sign(at, &output),
            Output::CheckBlock(block) => self.submit_own(at, &block),
            Output::Punish(peer) => {
                self.punished += 1;
                let guilty = peer.0.checked_sub(1).map(|it| it as u32);
                if guilty.is_some_and(|it| it < self.count() && !self.is_byzantine(it)) {
                    self.record_violation(Violation::HonestAccused { by: at });
                }
            }
            Output::Misbehaviour(evidence) => {
                let accused = evidence.check(&self.base.spec.chain_id().0).ok();
                self.evidence.push((at, *evidence));
                let holds_key = |it: u32| {
                    accused.is_some_and(|key| self.machines[it as usize].signer(&key).is_some())
                };
                if !(0..self.count()).any(|it| holds_key(it) && self.is_byzantine(it)) {
                    self.record_violation(Violation::HonestAccused { by: at });
                }
            }
            _ => {}
        }
    }

    pub(super) fn has_byzantine(&self) -> bool {
        (0..self.count()).any(|it| self.is_byzantine(it))
    }

    /// Returns whether a node's keys may equivocate.
    pub(super) fn is_byzantine(&self, at: u32) -> bool {
        self.machines[at as usize].has_equivocated || self.setup.is_byzantine(at)
    }

    pub(super) fn note_refused(&mut self, by: u32, why: String) {
        if !self.has_byzantine() {
            self.record_violation(Violation::GoodBlockRefused { by, why });
        }
    }

    /// Signs as a validator.
    fn sign(&mut self, at: u32, output: &Output) {
        let now = self.clock(at);
        // The validator signs nothing for a node whose clock differs from its own by half a slot.
        let slot_s = self.base.spec.consensus.engine.slot_s().unwrap_or(0);
        let is_skewed = now.0.abs_diff(self.time().0) > u64::from(slot_s) * 500;
        if is_skewed || self.is_behind(at) || self.machines[at as usize].validator.misses_duties {
            return;
        }
        let machine = &mut self.machines[at as usize];
        let (Duties::Validator(author), Some(node)) = (&machine.duties, &machine.node) else {
            return;
        };
        let is_allowed = match output {
            // As in the node service, a proposal lapses when the tip has moved.
            Output::BuildBlock(it) if it.parent != node.view().hash => false,
            Output::BuildBlock(it) => machine
                .validator
                .may_seal(&it.seal, node.view().height.next()),
            Output::SignVote { key, link } => machine.validator.may_vote(*key, *link),
            _ => false,
        };
        if !is_allowed {
            return;
        }
        let answer = match output {
            Output::BuildBlock(proposal) => {
                let build = |it: &Author| machine.seal(it, proposal, now);
                let rival = machine.rival.as_deref().and_then(build);
                let answer = build(author).map(|block| Input::Template {
                    request: proposal.request,
                    block: Box::new(block),
                });
                if let Some(rival) = rival {
                    self.show_rival(at, &rival);
                }
                answer
            }
            Output::SignVote { key, link } => machine.signer(key).map(|signer| {
                Input::Voted(Vote {
                    link: *link,
                    key: *key,
                    signature: signer.sign(link.digest(&author.spec.chain_id().0)),
                })
            }),
            _ => None,
        };
        let Some(answer) = answer else { return };
        self.signatures.fetch_add(1, Ordering::Relaxed);
        let machine = &mut self.machines[at as usize];
        if machine.validator.is_cut_off {
            if let Input::Template { block, .. } = answer {
                machine.validator.unsent = Some(*block);
            }
            return;
        }
        let node = machine.node.as_mut();
        let told = node.map(|it| it.notify_engine(now, answer));
        told.transpose().expect("memory does not fail");
    }

    /// Sends a conflicting block for the slot to half of the peers, ahead of the original.
    fn show_rival(&mut self, at: u32, block: &Block) {
        let sent = self.remember(block);
        let neighbours = self.machines[at as usize].neighbours.clone();
        for to in neighbours.into_iter().step_by(2) {
            self.send(at, to, Packet::Block(Arc::clone(&sent)));
        }
    }

    /// Submits a block to the node that produced it.
    fn submit_own(&mut self, at: u32, block: &Block) {
        let now = self.clock(at).seconds();
        let prepared = self.remember(block).prepared.clone();
        let Some(node) = &mut self.machines[at as usize].node else {
            return;
        };
        let verdicts =
            node.submit_prepared(&mut std::iter::once(prepared), now, Durability::Synced);
        let verdict = verdicts.expect("memory does not fail").remove(0);
        if let Err(refusal) = verdict {
            self.note_refused(at, refusal.to_string());
        }
    }

    fn set_timer(&mut self, at: u32, id: TimerId, timer: Timer) {
        self.timers_set += 1;
        let set = self.timers_set;
        let now = self.clock(at);
        let machine = &mut self.machines[at as usize];
        machine.timers.insert(id, (set, timer));
        let due = timer.due.0.saturating_mul(1000);
        let due = due.saturating_add_signed(machine.clock_ahead.saturating_neg());
        let when = if timer.must_fire(now) {
            self.now
        } else {
            due.saturating_sub(self.base.start_ms * 1000)
        };
        let event = Event::Timer { node: at, id, set };
        self.queue.add(when.max(self.now), event);
    }

    /// Sets all timers of a node again, since its clock has changed.
    pub(super) fn reset_timers(&mut self, at: u32) {
        let timers = self.machines[at as usize].timers.clone();
        for (id, (_, timer)) in timers {
            self.set_timer(at, id, timer);
        }
    }

    pub(super) fn fire(&mut self, at: u32, id: TimerId, set: u64) {
        let machine = &mut self.machines[at as usize];
        if machine.timers.get(&id).is_some_and(|it| it.0 == set) && !machine.disk.has_failed_write()
        {
            machine.timers.remove(&id);
            self.digest.add(u64::from(at) << 32 | u64::from(id.0));
            self.input(at, Input::Timer(id));
        }
    }
}
