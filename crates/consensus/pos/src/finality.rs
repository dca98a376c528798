//! Justifies and finalizes checkpoints from votes (Casper FFG).

use bytes::Bytes;
use synod_engine::{Output, Record};
use synod_primitives::PeerId;
use synod_seal::{
    Checkpoint, DelegateHash, Epoch, Evidence, Seal, SealKey, Statement, Vote, VoteLink, find_seal,
};

use crate::ProofOfStake;
use crate::electorate::Electorate;
use crate::record::{ELECTORATE, Finality};
use crate::snapshot::Snapshot;
use crate::votes::AddedVote;

/// The first byte of a peer message that carries a vote.
const KIND_VOTE: u8 = 1;

/// Whether a link has the votes of more than two thirds of the stake.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Quorum {
    None,
    /// The link may have a quorum, but that depends on a validator snapshot or a slashing on a
    /// branch that is not connected. This affects fork choice, but finalizes nothing.
    Presumed,
    Certain,
}

pub(crate) fn vote_message(vote: &Vote) -> Bytes {
    let mut out = vec![KIND_VOTE];
    out.extend_from_slice(&vote.encode());
    out.into()
}

/// Decodes a peer message as a vote; `None` if it is malformed or of another kind.
pub(crate) fn decode_vote(bytes: &[u8]) -> Option<Vote> {
    match bytes.split_first() {
        Some((&KIND_VOTE, body)) => Vote::decode(body).ok(),
        _ => None,
    }
}

impl ProofOfStake {
    /// Handles a vote that a peer has sent, and relays it when it is new.
    pub(crate) fn handle_message(&mut self, from: PeerId, bytes: &[u8]) -> Vec<Output> {
        let Some(vote) = decode_vote(bytes) else {
            return vec![Output::Punish(from)];
        };
        // Security: run the cheap checks before verifying the signature.
        if !self.could_count(&vote) || !self.votes.is_new(&vote) {
            return Vec::new();
        }
        if !vote.is_signed(&self.rules.chain_id) {
            return vec![Output::Punish(from)];
        }
        let mut outputs: Vec<Output> = self.add_vote(vote).into_iter().collect();
        outputs.push(Output::Broadcast(vote_message(&vote)));
        outputs.extend(self.evaluate());
        outputs
    }

    /// Returns whether a vote is worth pooling. Its target must be after the finalized epoch and at
    /// most one epoch ahead of the clock, and its key must be a validator on the active chain or on
    /// the target's branch.
    fn could_count(&self, vote: &Vote) -> bool {
        let schedule = &self.rules.schedule;
        let current = schedule.epoch_of(schedule.slot_at(self.now));
        let epoch = vote.link.target.epoch;
        let finalized = self.checkpoints.finality.map_or(Epoch(0), |it| it.epoch);
        let is_near = epoch > finalized && epoch.0 <= current.0.saturating_add(1);
        let delegate = vote.key.delegate_hash();
        is_near
            && (self.is_voter(&delegate, epoch)
                || self
                    .snapshot(&vote.link.target.hash, epoch)
                    .is_some_and(|validators| validators.find(&delegate).is_some()))
    }

    /// Adds the votes of a side branch's block that can make that branch the preferred one. Without them a node would
    /// stay on a longer branch after a partition in which the shorter one was justified.
    pub(crate) fn add_side_votes(&mut self, seal: &Seal) -> Vec<Output> {
        let mut votes: Vec<Vote> = seal.sections.votes().collect();
        // One link may justify the source of the next.
        votes.sort_by_key(|vote| vote.link.target.epoch);
        let mut outputs = Vec::new();
        for of_link in votes.chunk_by(|a, b| a.link == b.link) {
            let justified = self.justified().map(|checkpoint| checkpoint.epoch);
            let mut has_new = false;
            for vote in of_link {
                if Some(vote.link.source.epoch) <= justified
                    && self.votes.is_new(vote)
                    && self.could_count(vote)
                    && vote.is_signed(&self.rules.chain_id)
                {
                    has_new = true;
                    outputs.extend(self.add_vote(*vote));
                }
            }
            if has_new {
                outputs.extend(self.evaluate());
            }
        }
        outputs
    }

    /// Pools the votes in side branches, once after a restart. The node replays those blocks before
    /// the active chain, when their votes cannot be checked yet.
    pub(crate) fn restore_side_votes(&mut self) -> Vec<Output> {
        if std::mem::replace(&mut self.has_read_side_votes, true) {
            return Vec::new();
        }
        let tip = self.active.state.tip.hash;
        let mut seals: Vec<Seal> = self
            .tree
            .nodes()
            .filter(|node| !self.tree.is_ancestor(&node.block.hash, &tip))
            .filter_map(|node| find_seal(&node.block.coinbase).ok())
            .collect();
        seals.sort_by_key(|seal| seal.slot);
        seals
            .iter()
            .flat_map(|seal| self.add_side_votes(seal))
            .collect()
    }

    /// Pools a vote whose signature is valid. Returns slashing evidence if it conflicts with
    /// another vote of the same key.
    pub(crate) fn add_vote(&mut self, vote: Vote) -> Option<Output> {
        let finalized = self.checkpoints.finality.map_or(Epoch(0), |it| it.epoch);
        // Security: votes for the distant future, which a block may carry, must not displace those that count.
        let schedule = &self.rules.schedule;
        let current = schedule.epoch_of(schedule.slot_at(self.now).max(self.active.state.slot));
        let target = vote.link.target.epoch;
        if target <= finalized || target.0 > current.0.saturating_add(1) {
            return None;
        }
        self.recent.note_key(vote.key, Some(vote.link.target.epoch));
        match self.votes.add(vote) {
            AddedVote::Nothing | AddedVote::New => None,
            AddedVote::Conflicting(other) => Some(Output::Misbehaviour(Box::new(Evidence {
                first: Statement::Vote(other),
                second: Statement::Vote(Box::new(vote)),
            }))),
        }
    }

    /// Updates the justified and finalized checkpoints from the pooled votes, and asks the node to
    /// connect side branches on which a further checkpoint now appears justified (see
    /// [`Quorum::Presumed`]).
    pub(crate) fn evaluate(&mut self) -> Vec<Output> {
        let before = std::mem::take(&mut self.checkpoints.presumed);
        self.checkpoints.presumed = self.checkpoints.justified.clone();
        let mut outputs = Vec::new();
        // Earlier targets first, so that a source is evaluated before what builds on it.
        for ((_, link), voters) in self.votes.by_link() {
            let mut quorum = self.quorum(&link, &voters);
            if quorum == Quorum::Presumed {
                self.take_snapshot_below_tip(&link.target);
                quorum = self.quorum(&link, &voters);
            }
            if quorum == Quorum::None {
                continue;
            }
            if self.checkpoints.presumed.contains(&link.source) {
                self.checkpoints.presumed.insert(link.target);
            }
            if quorum == Quorum::Certain && self.checkpoints.justified.contains(&link.source) {
                self.justify(&link);
                outputs.extend(self.finalize(&link));
            }
        }
        let tip = self.active.state.tip.hash;
        let presumed = &self.checkpoints.presumed;
        let is_new_elsewhere =
            |it: &&Checkpoint| !before.contains(it) && !self.tree.is_ancestor(&it.hash, &tip);
        let elsewhere = presumed.iter().filter(is_new_elsewhere);
        let connects: Vec<Output> = elsewhere.map(|it| Output::Connect(it.hash)).collect();
        outputs.extend(self.justifications.persist());
        outputs.extend(connects);
        outputs
    }

    /// Justifies a link's target. The target inherits the source's electorate, after a handover if
    /// the link finalizes the source.
    fn justify(&mut self, link: &VoteLink) {
        let VoteLink { source, target } = *link;
        let votes = self.votes.of_link(link);
        self.justifications
            .insert(*link, votes, |vote| self.active.state.includes(vote));
        if self.checkpoints.justified.insert(target)
            && let Some(electorate) = self.checkpoints.electorates.get(&source)
            && let Some(validators) = self.snapshot(&target.hash, target.epoch)
        {
            let next = if is_adjacent(link) {
                electorate.hand_over(&validators)
            } else {
                electorate.clone()
            };
            self.checkpoints.electorates.insert(target, next);
        }
    }

    /// Returns whether the voters are a quorum of an electorate, not counting absent members that
    /// are slashed or excluded.
    ///
    /// Correctness: a side branch may have regained its quorum by slashing an absent member.
    /// Evidence on that branch is therefore presumed valid. Otherwise a node on a longer branch
    /// would never connect it.
    fn electorate_quorum(
        &self,
        electorate: &Electorate,
        target: &Checkpoint,
        voters: &[SealKey],
    ) -> Quorum {
        let height = self.height_of(target).unwrap_or_default();
        let is_expelled = |delegate: &DelegateHash| {
            let mut recoveries = self.rules.recoveries.iter();
            self.active.state.table.is_guilty(delegate)
                || recoveries.any(|recovery| recovery.excludes(&delegate.0, height))
        };
        let may_be_expelled = |delegate: &DelegateHash| {
            is_expelled(delegate) || self.tree.is_reported_on_branch(delegate, &target.hash)
        };
        let voters = voters.iter().map(SealKey::delegate_hash).collect();
        if !electorate.has_quorum(&voters, may_be_expelled) {
            Quorum::None
        } else if electorate.has_quorum(&voters, is_expelled) {
            Quorum::Certain
        } else {
            Quorum::Presumed
        }
    }

    fn quorum(&self, link: &VoteLink, voters: &[SealKey]) -> Quorum {
        let (source, target) = (&link.source, &link.target);
        let electorate = self.checkpoints.electorates.get(source);
        let electorate_quorum =
            electorate.map(|electorate| self.electorate_quorum(electorate, target, voters));
        if electorate_quorum == Some(Quorum::None) {
            return Quorum::None;
        }
        let slot = self.tree.slot_of(&target.hash);
        let is_checkpoint =
            slot.is_some_and(|it| it <= self.rules.schedule.checkpoint_slot(target.epoch));
        if !is_checkpoint || !self.tree.is_ancestor(&source.hash, &target.hash) {
            return Quorum::None;
        }
        if let Some(snapshot) = self.snapshot(&target.hash, target.epoch) {
            return if !has_two_thirds(&snapshot, voters) {
                Quorum::None
            } else if self.has_handover() && electorate_quorum != Some(Quorum::Certain) {
                Quorum::Presumed
            } else {
                Quorum::Certain
            };
        }
        if electorate.is_some() {
            return Quorum::Presumed;
        }
        match self.nearest_snapshot(target) {
            Some(snapshot) if has_two_thirds(snapshot, voters) => Quorum::Presumed,
            _ => Quorum::None,
        }
    }

    /// Returns an estimate of a checkpoint's validators: the latest snapshot on its branch that is
    /// not for a later epoch, or else the latest snapshot below the root.
    fn nearest_snapshot(&self, target: &Checkpoint) -> Option<&Snapshot> {
        let taken = self.snapshots.taken.values().rev();
        let rooted = self.snapshots.rooted.values().rev();
        let mut known = taken.chain(rooted).filter(|it| it.epoch <= target.epoch);
        known
            .find(|it| self.tree.is_ancestor(&it.at, &target.hash))
            .or_else(|| self.snapshots.rooted.values().next_back())
            .map(|it| &**it)
    }

    /// Finalizes the source of a justifying link, if the target is in the next epoch and the source
    /// is on the active chain.
    fn finalize(&mut self, link: &VoteLink) -> Vec<Output> {
        let source = link.source;
        let finality = self.checkpoints.finality;
        let is_later = finality.is_none_or(|it| source.epoch > it.epoch);
        let tip = self.active.state.tip.hash;
        if !is_adjacent(link) || !is_later || !self.tree.is_ancestor(&source.hash, &tip) {
            return Vec::new();
        }
        let slot = self.tree.slot_of(&source.hash);
        let height = match self.tree.find(&source.hash) {
            Some(node) => node.block.height,
            None => self.tree.root.height,
        };
        let Some(slot) = slot else {
            return Vec::new();
        };
        let block = synod_engine::FinalBlock {
            height,
            hash: source.hash,
        };
        let finality = Finality {
            block,
            epoch: source.epoch,
            slot,
        };
        let outputs = self.set_final(finality, &self.votes.of_link(link));
        self.advance_root();
        outputs
    }

    /// Sets the finalized checkpoint, and persists it before reporting it to the node.
    ///
    /// `proof` holds the votes for the finalizing link.
    pub(crate) fn set_final(&mut self, finality: Finality, proof: &[Vote]) -> Vec<Output> {
        let before = self.checkpoints.finality.replace(finality);
        let mut records = vec![finality.record()];
        if let Some(electorate) = self.checkpoints.electorates.get(&finality.checkpoint()) {
            let mut value = Vec::new();
            electorate.encode(&mut value);
            records.push(Record {
                key: ELECTORATE,
                value: value.into(),
            });
        }
        let persist = Output::Persist {
            records,
            barrier: true,
        };
        if before.is_some_and(|it| it.block == finality.block) {
            // An epoch without blocks has the same checkpoint as the one before.
            return vec![persist];
        }
        let proof: Vec<u8> = proof.iter().flat_map(Vote::encode).collect();
        let block = finality.block;
        let proof = proof.into();
        vec![persist, Output::Final { block, proof }]
    }
}

fn is_adjacent(link: &VoteLink) -> bool {
    link.source.epoch.0.checked_add(1) == Some(link.target.epoch.0)
}

fn has_two_thirds(snapshot: &Snapshot, voters: &[SealKey]) -> bool {
    let amounts = voters
        .iter()
        .filter_map(|key| snapshot.find(&key.delegate_hash()))
        .map(|it| u128::from(it.amount));
    3 * amounts.sum::<u128>() > 2 * u128::from(snapshot.total)
}
