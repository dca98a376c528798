//! The duties of the local keys: a block in each slot that they lead, and a vote in every epoch.

use std::collections::{BTreeMap, BTreeSet};

use synod_engine::{Millis, Output, Proposal, RequestId, TimerId};
use synod_primitives::{Block, Height};
use synod_seal::{
    Checkpoint, Epoch, MAX_VOTE_GROUPS, MAX_VOTES_PER_SEAL, Mode, Seal, SealKey, Sections, Slot,
    Vote, VoteLink,
};

use crate::ProofOfStake;
use crate::finality::vote_message;
use crate::record::{LastSigned, MAX_KEYS, duties_record};

/// Fires at the start of every slot.
const SLOT_TIMER: TimerId = TimerId(1);

/// The local keys and their signing history.
#[derive(Clone, Debug, Default)]
pub(crate) struct Duties {
    keys: Vec<SealKey>,
    last_signed: BTreeMap<SealKey, LastSigned>,
    /// Whether the signing history could not be decoded, which disables signing.
    is_record_lost: bool,
    /// The pending request to build a block.
    request: Option<RequestId>,
    requests: u64,
}

impl Duties {
    pub(crate) fn restore(&mut self, last_signed: Option<BTreeMap<SealKey, LastSigned>>) {
        self.is_record_lost = last_signed.is_none();
        self.last_signed = last_signed.unwrap_or_default();
    }

    /// Iterates over the link that each local key last voted for.
    pub(crate) fn last_links(&self) -> impl Iterator<Item = VoteLink> {
        self.keys
            .iter()
            .filter_map(|key| self.last_signed(key).link)
    }

    fn last_signed(&self, key: &SealKey) -> LastSigned {
        self.last_signed.get(key).copied().unwrap_or_default()
    }
}

impl ProofOfStake {
    pub(crate) fn set_keys(&mut self, mut keys: Vec<SealKey>) -> Vec<Output> {
        keys.sort_unstable();
        keys.dedup();
        keys.truncate(MAX_KEYS);
        self.duties.keys = keys;
        Vec::new()
    }

    /// Sets the timer to the start of the next slot.
    pub(crate) fn next_slot_timer(&self) -> Output {
        let schedule = &self.rules.schedule;
        let next = Slot(schedule.slot_at(self.now).0.saturating_add(1));
        let at = schedule.time_of(next).map_or(u64::MAX, u64::from);
        Output::SetTimer {
            id: SLOT_TIMER,
            at: Millis::from_seconds(at),
        }
    }

    pub(crate) fn handle_timer(&mut self, timer: TimerId) -> Vec<Output> {
        if timer != SLOT_TIMER {
            return Vec::new();
        }
        let mut outputs = self.restore_side_votes();
        let slot = self.rules.schedule.slot_at(self.now);
        let may_sign = !self.duties.is_record_lost && self.checkpoints.finality.is_some();
        if slot > Slot(0) && may_sign {
            for key in self.duties.keys.clone() {
                self.forget_future_requests(key, slot);
                outputs.extend(self.propose(key, slot));
                outputs.extend(self.vote(key, slot));
            }
        }
        let schedule = self.rules.schedule;
        if slot.0 == schedule.checkpoint_slot(schedule.epoch_of(slot)).0 + 1 {
            outputs.extend(self.resend_justifying_votes());
        }
        outputs.push(self.next_slot_timer());
        outputs
    }

    /// Resends the votes for justified checkpoints that no block of the active chain carries.
    ///
    /// Correctness: after a partition, only this node may have the deciding vote, and an outgoing validator has no
    /// block to put it in. The others would keep voting from an earlier source.
    fn resend_justifying_votes(&self) -> Vec<Output> {
        self.justifications
            .iter()
            .filter(|vote| !self.active.state.includes(vote))
            .map(|vote| Output::Broadcast(vote_message(vote)))
            .collect()
    }

    /// Forgets signing requests that were made while the clock was far ahead, since they would
    /// block the key until that time. If such a request was signed, the validator's slashing
    /// protection still refuses earlier slots.
    fn forget_future_requests(&mut self, key: SealKey, slot: Slot) {
        // If the current slot precedes the tip's, the clock is slow now. Requests that seem to be
        // in the future may then be correct, so keep them.
        let is_plausible = self.active.state.slot <= slot;
        let Some(last) = self
            .duties
            .last_signed
            .get_mut(&key)
            .filter(|_| is_plausible)
        else {
            return;
        };
        let schedule = self.rules.schedule;
        let is_future = |epoch: Epoch| epoch.0 > schedule.epoch_of(slot).0.saturating_add(1);
        if is_future(schedule.epoch_of(last.slot)) {
            last.slot = self.active.state.slot;
        }
        if last.link.is_some_and(|it| is_future(it.target.epoch)) {
            let own = self.votes.iter().filter(|it| it.key == key);
            last.link = own.map(|it| it.link).max_by_key(|it| it.target.epoch);
        }
    }

    /// Requests a block if the key leads this slot.
    fn propose(&mut self, key: SealKey, slot: Slot) -> Vec<Output> {
        let state = &self.active.state;
        let last_signed = self.duties.last_signed(&key);
        if state.slot >= slot || last_signed.slot >= slot {
            return Vec::new();
        }
        let tip = state.tip.hash;
        let epoch = self.rules.schedule.epoch_of(slot);
        let snapshot = self.snapshot(&tip, epoch);
        let leader = snapshot.as_ref().and_then(|it| it.leader(slot));
        let leader = leader.filter(|it| it.delegate == key.delegate_hash());
        let (Some(leader), Some(time)) = (leader, self.rules.schedule.time_of(slot)) else {
            return Vec::new();
        };
        let seal = Seal {
            mode: Mode::Pos,
            slot,
            round: 0,
            previously_sealed: Height::GENESIS,
            prevoted: Height::GENESIS,
            reveal: state.expected_reveal(&leader.registration, leader.anchor),
            key,
            signature: self.reveal_rule().signature_placeholder(),
            sections: self.votes_to_include(),
        };
        self.duties.requests += 1;
        let request = RequestId(self.duties.requests);
        self.duties.request = Some(request);
        let persist = self.record_signing(
            key,
            LastSigned {
                slot,
                ..last_signed
            },
        );
        let proposal = Proposal {
            request,
            parent: tip,
            time,
            seal,
        };
        vec![persist, Output::BuildBlock(Box::new(proposal))]
    }

    /// Returns the votes for the next block to include. Justifying votes come first, oldest first,
    /// as a syncing node needs them in that order. Other votes follow, newest first.
    fn votes_to_include(&self) -> Sections {
        let (mut votes, mut links) = (Vec::new(), BTreeSet::new());
        for vote in self.justifications.iter().chain(self.votes.iter().rev()) {
            if self.active.state.includes(vote) || votes.contains(vote) {
                continue;
            }
            links.insert(vote.link);
            if links.len() > MAX_VOTE_GROUPS || votes.len() == MAX_VOTES_PER_SEAL {
                break;
            }
            votes.push(*vote);
        }
        Sections::from_votes(&votes)
    }

    fn record_signing(&mut self, key: SealKey, last_signed: LastSigned) -> Output {
        self.duties.last_signed.insert(key, last_signed);
        Output::Persist {
            records: vec![duties_record(&self.duties.last_signed)],
            barrier: true,
        }
    }

    pub(crate) fn accept_sealed_block(
        &mut self,
        request: RequestId,
        block: Box<Block>,
    ) -> Vec<Output> {
        let is_requested = self.duties.request == Some(request);
        self.duties.request = None;
        if is_requested {
            vec![Output::CheckBlock(block)]
        } else {
            Vec::new()
        }
    }

    /// Requests the key's vote for the current epoch. Voting starts in the epoch's second slot, so
    /// that the checkpoint block has had time to propagate.
    fn vote(&mut self, key: SealKey, slot: Slot) -> Vec<Output> {
        let schedule = self.rules.schedule;
        let epoch = schedule.epoch_of(slot);
        let is_time = slot.0 > schedule.checkpoint_slot(epoch).0 + 1;
        if epoch == Epoch(0) || !is_time {
            return Vec::new();
        }
        let last_signed = self.duties.last_signed(&key);
        if let Some(link) = last_signed.link.filter(|it| it.target.epoch == epoch) {
            return self.repeat_vote(key, link);
        }
        let Some(link) = self.link_to(epoch, &last_signed) else {
            return Vec::new();
        };
        let is_included = |vote: &Vote| self.active.state.includes(vote);
        if !self.is_voter(&key.delegate_hash(), epoch)
            || self.justifications.is_backlogged(is_included)
        {
            return Vec::new();
        }
        let signed_link = Some(link);
        let persist = self.record_signing(
            key,
            LastSigned {
                link: signed_link,
                ..last_signed
            },
        );
        vec![persist, Output::SignVote { key, link }]
    }

    /// Returns the link from the highest justified checkpoint to the checkpoint of `epoch`; `None`
    /// if voting for it could be a double or surround vote.
    fn link_to(&self, epoch: Epoch, last_signed: &LastSigned) -> Option<VoteLink> {
        let tip = self.active.state.tip.hash;
        let slot = self.rules.schedule.checkpoint_slot(epoch);
        let target = Checkpoint {
            epoch,
            hash: self.tree.last_at(&tip, slot)?,
        };
        let source = self.highest_on(&self.checkpoints.justified, &target.hash)?;
        let is_after =
            |before: VoteLink| before.target.epoch < epoch && before.source.epoch <= source.epoch;
        let is_allowed = source.epoch < epoch && last_signed.link.is_none_or(is_after);
        is_allowed.then_some(VoteLink { source, target })
    }

    /// Repeats the request for a vote that was never signed, and resends one that may have been
    /// lost while its target is not justified.
    fn repeat_vote(&self, key: SealKey, link: VoteLink) -> Vec<Output> {
        if self.checkpoints.justified.contains(&link.target) {
            return Vec::new();
        }
        let vote = self
            .votes
            .iter()
            .find(|it| it.key == key && it.link == link);
        match vote {
            Some(vote) => vec![Output::Broadcast(vote_message(vote))],
            None => vec![Output::SignVote { key, link }],
        }
    }

    /// Pools and broadcasts a vote signed by a local key, if it is the one that was requested.
    pub(crate) fn accept_own_vote(&mut self, vote: Vote) -> Vec<Output> {
        let is_requested = self.duties.last_signed(&vote.key).link == Some(vote.link);
        let is_new = self.votes.is_new(&vote);
        if !is_requested || !is_new || !vote.is_signed(&self.rules.chain_id) {
            return Vec::new();
        }
        let mut outputs: Vec<Output> = self.add_vote(vote).into_iter().collect();
        outputs.push(Output::Broadcast(vote_message(&vote)));
        outputs.extend(self.evaluate());
        outputs
    }
}
