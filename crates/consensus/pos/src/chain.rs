//! Handles the node's chain events: blocks stored, rejected, connected and disconnected.

use std::collections::BTreeSet;
use std::sync::Arc;

use synod_engine::{Connected, FinalBlock, Output, Record, STATE_RECORD, StoredBlock};
use synod_primitives::{BlockHash, Height, Reader};
use synod_seal::{
    Checkpoint, DelegateHash, Epoch, Evidence, Reveal, Seal, SealedHeader, Slot, Statement,
    find_seal,
};

use crate::ProofOfStake;
use crate::electorate::Electorate;
use crate::justifications::Justifications;
use crate::record::{DUTIES, ELECTORATE, FINAL, Finality, JUSTIFICATIONS, decode_duties};
use crate::snapshot::Snapshot;
use crate::state::Proposer;
use crate::tree::Node;

impl ProofOfStake {
    /// Restores the finalized checkpoint and the signing history of the local keys, and sets the
    /// timer for the next slot.
    ///
    /// Correctness: the node's storage verifies checksums, so an undecodable record means
    /// corruption. Without the signing history a key could equivocate, so if that record is
    /// undecodable, the engine stops requesting signatures.
    pub(crate) fn restart(&mut self, records: &[Record]) -> Vec<Output> {
        for record in records {
            if record.key == STATE_RECORD {
                self.restore_state(&record.value);
            }
        }
        for record in records {
            match record.key {
                FINAL => self.restore_final(Finality::decode(&record.value), records),
                DUTIES => self.duties.restore(decode_duties(&record.value)),
                JUSTIFICATIONS => self.justifications = Justifications::decode(&record.value),
                _ => {}
            }
        }
        self.advance_root();
        self.justify_recovery();
        let finalized = self.checkpoints.finality.map(|finality| finality.epoch);
        for vote in self.justifications.iter() {
            if Some(vote.link.target.epoch) > finalized {
                self.votes.add(*vote);
            }
        }
        let mut outputs = self.evaluate();
        outputs.push(self.next_slot_timer());
        outputs
    }

    /// Justifies the tip as a checkpoint, if a recovery in the chain spec says so.
    ///
    /// When the votes of a justifying link are lost, this gives all nodes a common source that is
    /// later than any source a key has voted from.
    fn justify_recovery(&mut self) {
        let hash = self.active.state.tip.hash;
        if let Some(recovery) = self
            .rules
            .recoveries
            .iter()
            .find(|recovery| recovery.hash == hash)
            && let Some(epoch) = recovery.justified_epoch.map(Epoch)
        {
            let checkpoint = Checkpoint { epoch, hash };
            self.checkpoints.justified.insert(checkpoint);
            if self.has_handover() {
                let electorate = Electorate::first(&self.take_snapshot(epoch));
                self.checkpoints.electorates.insert(checkpoint, electorate);
            }
        }
    }

    /// Restores the finalized checkpoint and its electorate. The state record is saved less often,
    /// so the checkpoint restored from it may be older than this one, but never newer.
    fn restore_final(&mut self, finality: Option<Finality>, records: &[Record]) {
        let is_newer = |it: &Finality| {
            let before = self.checkpoints.finality;
            before.is_none_or(|before| it.epoch >= before.epoch)
        };
        if let Some(finality) = finality.filter(is_newer) {
            self.checkpoints.finality = Some(finality);
            if let Some(record) = records.iter().find(|record| record.key == ELECTORATE)
                && let Some(electorate) = Electorate::decode(&mut Reader::new(&record.value))
            {
                self.checkpoints
                    .electorates
                    .insert(finality.checkpoint(), electorate);
            }
        }
    }

    /// Returns the slot of a block: 0 in the bootstrap.
    fn slot_of(&self, block: &StoredBlock) -> Slot {
        let slot = self.rules.schedule.slot_of_time(block.header.time);
        slot.filter(|_| !self.is_bootstrap(block.height))
            .unwrap_or(Slot(0))
    }

    pub(crate) fn store(&mut self, block: Arc<StoredBlock>) -> Vec<Output> {
        let slot = self.slot_of(&block);
        let seal = find_seal(&block.coinbase).ok();
        let key = seal.as_ref().map(|seal| seal.key);
        let tip = self.active.state.tip.hash;
        let is_side_block = ![block.hash, block.header.previous_block_hash].contains(&tip);
        let hash = block.hash;
        let node = Node::new(block, slot, key);
        let mut outputs = Vec::new();
        if slot > Slot(0)
            && let Some(other) = self.tree.find_double_seal(&node)
        {
            let statement = |node: &Node| {
                Statement::Block(Box::new(SealedHeader {
                    header: node.block.header,
                    coinbase: node.block.coinbase.clone(),
                    branch: node.block.branch.clone(),
                }))
            };
            outputs.push(Output::Misbehaviour(Box::new(Evidence {
                first: statement(other),
                second: statement(&node),
            })));
        }
        self.tree.insert(node);
        if self.votes.iter().any(|vote| vote.link.target.hash == hash) {
            outputs.extend(self.evaluate());
        }
        if let Some(seal) = seal.filter(|_| is_side_block) {
            outputs.extend(self.add_side_votes(&seal));
        }
        outputs
    }

    pub(crate) fn reject(&mut self, hash: BlockHash) -> Vec<Output> {
        self.tree.remove(&hash);
        Vec::new()
    }

    pub(crate) fn connect(&mut self, connected: &Connected) -> Vec<Output> {
        let block = &connected.block;
        if block.header.previous_block_hash != self.active.state.tip.hash {
            // The node only connects children of the tip, so any other block is ignored.
            return Vec::new();
        }
        let slot = self.slot_of(block);
        self.take_snapshots_before(slot);
        let seal = find_seal(&block.coinbase).ok();
        let proposer = seal.as_ref().and_then(|seal| self.proposer(seal, slot));
        if let Some(proposer) = &proposer {
            self.record_turns(slot, proposer.seal.key);
        }
        let undo = self
            .active
            .state
            .connect(connected, slot, proposer.as_ref());
        let Ok(undo) = undo else {
            return Vec::new();
        };
        self.active.undos.push(undo);
        let table = &self.active.state.table;
        self.tree
            .confirm_reports(&block.hash, |key| table.is_guilty(key));
        if !self.tree.contains(&block.hash) {
            self.store(Arc::clone(block));
        }
        let mut outputs = Vec::new();
        if block.height == Height(self.rules.bootstrap.blocks) {
            outputs.extend(self.end_bootstrap());
        }
        if let Some(seal) = seal.filter(|_| slot > Slot(0)) {
            for vote in seal.sections.votes() {
                outputs.extend(self.add_vote(vote));
            }
        }
        self.advance_root();
        self.justify_recovery();
        outputs.extend(self.evaluate());
        outputs
    }

    /// Takes the validator snapshot of each epoch whose snapshot block is the tip. `next` is the
    /// slot of the tip's child, which shows whether the tip is the last block of its epoch.
    fn take_snapshots_before(&mut self, next: Slot) {
        let at = self.active.state.tip.hash;
        let before = self.active.state.slot;
        let epochs: Vec<Epoch> = self
            .rules
            .schedule
            .snapshots_between(before, next)
            .collect();
        for epoch in epochs {
            let snapshot = self.take_snapshot(epoch);
            self.snapshots.taken.insert((epoch, at), snapshot);
        }
    }

    fn proposer<'a>(&self, seal: &'a Seal, slot: Slot) -> Option<Proposer<'a>> {
        if slot == Slot(0) {
            return None;
        }
        let epoch = self.rules.schedule.epoch_of(slot);
        let snapshot = self.snapshot(&self.active.state.tip.hash, epoch)?;
        let validator = snapshot.find(&seal.key.delegate_hash())?;
        let before = self
            .active
            .state
            .expected_reveal(&validator.registration, validator.anchor);
        Some(Proposer {
            seal,
            is_mixed: self.reveal_rule().check(seal, &before) != Some(Reveal::Unmixed),
            registration: validator.registration,
            epoch,
            turn: self.reward_turn_of(validator.delegate),
            drawn: self.drawn_leaders(&snapshot),
        })
    }

    /// Returns all slot leaders of an epoch, whose coin age is reset even if they miss their slots
    /// (ADR 36). Empty unless the term `misses_use_age` applies and the next block is the epoch's
    /// first.
    fn drawn_leaders(&self, validators: &Snapshot) -> BTreeSet<DelegateHash> {
        let (state, schedule) = (&self.active.state, &self.rules.schedule);
        let before = schedule.checkpoint_slot(validators.epoch);
        if state.slot > before || !self.rules.terms.at(state.tip.height.next()).misses_use_age {
            return BTreeSet::new();
        }
        (1..=u64::from(schedule.epoch_slots))
            .filter_map(|turn| Some(validators.leader(Slot(before.0 + turn))?.delegate))
            .collect()
    }

    /// Takes the validator snapshots of epochs 0 and 1 at the last bootstrap block, and finalizes
    /// that block.
    fn end_bootstrap(&mut self) -> Vec<Output> {
        let block = self.active.state.tip;
        for epoch in [0, 1].map(Epoch) {
            let snapshot = self.take_snapshot(epoch);
            self.snapshots.taken.insert((epoch, block.hash), snapshot);
        }
        let finality = Finality {
            block,
            epoch: Epoch(0),
            slot: Slot(0),
        };
        self.checkpoints.justified.insert(finality.checkpoint());
        if self.checkpoints.finality.is_some() {
            return Vec::new();
        }
        if self.has_handover() {
            let electorate = Electorate::first(&self.take_snapshot(Epoch(0)));
            self.checkpoints
                .electorates
                .insert(finality.checkpoint(), electorate);
        }
        self.set_final(finality, &[])
    }

    pub(crate) fn disconnect(&mut self, hash: BlockHash) -> Vec<Output> {
        let is_tip = self.active.state.tip.hash == hash;
        if let Some(undo) = self.active.undos.pop_if(|_| is_tip) {
            self.take_voted_snapshots();
            self.active.state.disconnect(undo);
            self.recent.disconnect(self.active.state.slot);
        }
        Vec::new()
    }

    /// Before the tip is disconnected, saves the validator snapshots that pooled votes need from
    /// it.
    ///
    /// Correctness: a snapshot may show that a link has no quorum. Without it the link would be
    /// presumed justified again, and fork choice would return to the branch just left.
    fn take_voted_snapshots(&mut self) {
        let tip = self.active.state.tip.hash;
        for (epoch, link) in self.votes.by_link().into_keys() {
            let slot = self.rules.schedule.snapshot_slot(epoch);
            if self.tree.last_at(&link.target.hash, slot) == Some(tip)
                && let Some(snapshot) = self.snapshot(&tip, epoch)
            {
                self.snapshots.taken.insert((epoch, tip), snapshot);
            }
        }
    }

    /// Moves the root of the tree up to the final block, once that is connected.
    pub(crate) fn advance_root(&mut self) {
        let Some(finality) = self.checkpoints.finality else {
            return;
        };
        if !self.is_connected(&finality.block) {
            return;
        }
        // Correctness: after empty epochs, one block is the checkpoint of several epochs, and a
        // restored state may list it as justified only for an earlier one.
        self.checkpoints.justified.insert(finality.checkpoint());
        if finality.block == self.tree.root {
            return;
        }
        let epoch = finality.epoch;
        // Consensus: a block that arrived too late for the voters can descend from the finalized
        // block and still be in an earlier epoch than its checkpoint. Keep that epoch's snapshot
        // too.
        let first = self.rules.schedule.epoch_of(Slot(finality.slot.0 + 1));
        for needed in [first, Epoch(first.0 + 1).min(epoch), epoch] {
            if let Some(snapshot) = self.snapshot(&finality.block.hash, needed) {
                self.snapshots.rooted.insert(needed, snapshot);
            }
        }
        self.tree.set_root(finality.block, finality.slot);
        self.active
            .undos
            .retain(|undo| undo.block.height > finality.block.height);
        self.snapshots.taken.retain(|(kept, _), _| *kept >= first);
        self.snapshots.rooted.retain(|kept, _| *kept >= first);
        self.checkpoints
            .electorates
            .retain(|checkpoint, _| checkpoint.epoch >= epoch);
        self.checkpoints.justified.retain(|it| it.epoch >= epoch);
        self.prune_votes(epoch);
    }

    /// Prunes the votes that can no longer justify a checkpoint and need no inclusion in a block.
    fn prune_votes(&mut self, finalized: Epoch) {
        let undos = self.active.undos.iter();
        let revertible: BTreeSet<_> = undos.flat_map(|undo| &undo.included).collect();
        let state = &mut self.active.state;
        self.justifications
            .prune(|vote| state.includes(vote) && !revertible.contains(&(vote.link, vote.key)));
        state
            .included
            .retain(|entry| entry.0.target.epoch > finalized || revertible.contains(entry));
        self.votes.prune(finalized);
    }

    /// Returns whether a block is on the active chain.
    pub(crate) fn is_connected(&self, block: &FinalBlock) -> bool {
        let tip = &self.active.state.tip;
        block.height <= tip.height && self.tree.is_ancestor(&block.hash, &tip.hash)
    }
}
