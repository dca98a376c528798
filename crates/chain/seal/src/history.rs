//! Which keys the coins of a stake output have backed, and when (ADR 28).

mod codec;

use std::collections::{BTreeMap, BTreeSet};

use synod_primitives::{Amount, Height, OutPoint};

use crate::ownership::KeyRecord;
use crate::program::{StakeKind, StakeProgram};
use crate::quantity::DelegateHash;
use crate::stake::StakeTable;

/// Outputs whose liability has expired are dropped once in this many blocks.
const SWEEP_BLOCKS: u32 = 256;

/// The time for which coins were bonded to a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Backing {
    /// The key.
    pub delegate: DelegateHash,
    /// The block that bonded them.
    pub from: Height,
    /// The block that unbonded or redelegated them.
    pub left: Option<Height>,
    /// Whether they were a registration, which backs its key until its unbonding ends.
    pub is_registration: bool,
}

impl Backing {
    /// Returns whether the coins left at least `unbonding_blocks` before the block at `height`.
    #[must_use]
    pub fn has_expired(&self, height: Height, unbonding_blocks: u32) -> bool {
        self.left
            .is_some_and(|left| height.0.saturating_sub(left.0) >= unbonding_blocks)
    }
}

/// An output of an unbonding, a renewal or a redelegation, or what stays bonded after a slashing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MovedStake {
    /// Its owner and present delegate.
    pub program: StakeProgram,
    /// Its amount.
    pub amount: Amount,
    /// What it is liable for.
    pub backings: BTreeSet<Backing>,
}

/// An output that is filled from bonded inputs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StakeMove {
    /// The output.
    pub outpoint: OutPoint,
    /// Its program.
    pub program: StakeProgram,
    /// Its amount.
    pub amount: Amount,
    /// Whether it is a registration.
    pub is_registration: bool,
    /// The inputs, each with the backing that it has if it has never moved.
    pub sources: Vec<(OutPoint, Backing)>,
    /// The input that all its coins come from, if that has the same program.
    pub continues: Option<OutPoint>,
    /// The offender, if a slashing has left this output. It is not liable for that key again.
    pub slashed_for: Option<DelegateHash>,
}

/// How a block under the amendment changes the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistoryChange {
    /// The block's height.
    pub height: Height,
    /// Registrations up to this height are those of the chain spec.
    pub bootstrap_height: Height,
    /// The unbonding period, which is also the notice for a higher commission.
    pub unbonding_blocks: u32,
    /// The moves, in the block's order.
    pub moves: Vec<StakeMove>,
    /// All spent stake outputs that have a delegate.
    pub spent: Vec<OutPoint>,
    /// The registrations with a valid proof, in the block's order.
    pub proven: Vec<(OutPoint, StakeProgram)>,
}

/// What the amendment adds to a stake table.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct History {
    moved: BTreeMap<OutPoint, MovedStake>,
    pub(crate) keys: BTreeMap<DelegateHash, KeyRecord>,
}

/// The entries that a block has replaced, in that order.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct HistoryUndo {
    moved: Vec<(OutPoint, Option<MovedStake>)>,
    keys: Vec<(DelegateHash, Option<KeyRecord>)>,
}

impl History {
    pub(crate) fn apply(
        &mut self,
        change: &HistoryChange,
        keys: Vec<(DelegateHash, KeyRecord)>,
    ) -> HistoryUndo {
        let mut undo = HistoryUndo::default();
        for (delegate, record) in keys {
            undo.keys
                .push((delegate, self.keys.insert(delegate, record)));
        }
        for step in &change.moves {
            let stake = MovedStake {
                program: step.program,
                amount: step.amount,
                backings: self.inherit(step, change),
            };
            undo.moved
                .push((step.outpoint, self.moved.insert(step.outpoint, stake)));
        }
        let mut dropped = change.spent.clone();
        if change.height.0.is_multiple_of(SWEEP_BLOCKS) {
            let has_expired =
                |backing: &Backing| backing.has_expired(change.height, change.unbonding_blocks);
            dropped.extend(
                self.moved
                    .iter()
                    .filter(|(_, stake)| stake.backings.iter().all(has_expired))
                    .map(|(outpoint, _)| *outpoint),
            );
        }
        for outpoint in dropped {
            undo.moved.push((outpoint, self.moved.remove(&outpoint)));
        }
        undo
    }

    fn inherit(&self, step: &StakeMove, change: &HistoryChange) -> BTreeSet<Backing> {
        let mut inherited = Vec::new();
        for (source, unmoved) in &step.sources {
            match self.moved.get(source) {
                Some(stake) => inherited.extend(stake.backings.iter().copied()),
                None => inherited.push(*unmoved),
            }
        }
        inherited.retain(|backing| !backing.has_expired(change.height, change.unbonding_blocks));
        inherited.retain(|backing| Some(backing.delegate) != step.slashed_for);
        let mut present = (step.program.kind == StakeKind::Bonded).then_some(Backing {
            delegate: step.program.delegate,
            from: change.height,
            left: None,
            is_registration: step.is_registration,
        });
        let mut backings = BTreeSet::new();
        for backing in inherited {
            match &mut present {
                Some(present) if backing.left.is_none() && backing.delegate == present.delegate => {
                    present.from = present.from.min(backing.from);
                }
                _ => {
                    let left = backing.left.or(Some(change.height));
                    backings.insert(Backing { left, ..backing });
                }
            }
        }
        backings.extend(present);
        backings
    }

    pub(crate) fn undo(&mut self, undo: HistoryUndo) {
        restore(&mut self.moved, undo.moved);
        restore(&mut self.keys, undo.keys);
    }
}

pub(crate) fn restore<K: Ord, V>(map: &mut BTreeMap<K, V>, replaced: Vec<(K, Option<V>)>) {
    for (key, before) in replaced.into_iter().rev() {
        match before {
            Some(value) => map.insert(key, value),
            None => map.remove(&key),
        };
    }
}

impl StakeTable {
    /// Returns whether the amendment applied to the table's last block.
    #[must_use]
    pub fn is_amended(&self) -> bool {
        self.history.is_some()
    }

    /// Returns the history of an output that a move has created under the amendment.
    #[must_use]
    pub fn moved(&self, outpoint: &OutPoint) -> Option<&MovedStake> {
        self.history.as_ref()?.moved.get(outpoint)
    }

    /// Iterates over the moved outputs that back a key, or did so recently.
    pub fn moved_from(
        &self,
        delegate: DelegateHash,
    ) -> impl Iterator<Item = (&OutPoint, &MovedStake)> {
        self.history
            .iter()
            .flat_map(|history| &history.moved)
            .filter(move |(_, stake)| {
                stake
                    .backings
                    .iter()
                    .any(|backing| backing.delegate == delegate)
            })
    }

    /// Returns since when the coins of a moved output back its present delegate.
    pub(crate) fn bonded_since(&self, outpoint: &OutPoint) -> Option<Height> {
        let backings = &self.moved(outpoint)?.backings;
        Some(backings.iter().find(|backing| backing.left.is_none())?.from)
    }
}
