//! Laps: the periods by which the jail counts absence (ADR 39). A lap is a run of consecutive
//! rounds. It ends with the round in which the delegates that have produced a block in the lap
//! become a quorum of the electorate. A delegate *misses* a lap if it led slots in it, but produced
//! no block.
//!
//! A lap is normally one round. It takes several if a round is too short for a quorum or the
//! network is slow, and an outage of any length lies within one lap. So a delegate can only miss
//! many laps while the others keep sealing.

use std::collections::BTreeMap;
use std::iter::repeat_n;

use synod_primitives::Reader;
use synod_seal::{DelegateHash, put_count};

use crate::electorate::Electorate;
use crate::fields::read_delegate;
use crate::votes::Votes;

/// A delegate's sealed and missed slots in the open lap, and its run of missed laps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Attendance {
    /// The number of blocks that the delegate has sealed in the open lap.
    sealed: u32,
    /// The number of slots that the delegate has left empty in the open lap.
    missed: u32,
    /// The number of laps that the delegate has missed since its last block.
    missed_laps: u32,
}

/// What ends a lap, and who has missed it.
#[derive(Clone, Copy)]
pub(crate) enum LapRule<'a> {
    /// Every block counts.
    Blocks,
    /// Under `handover_needs_votes` (ADR 44), a key that cannot vote is part of no quorum, so a
    /// stall beside it lies within one lap. A delegate also misses a lap if it has left most of
    /// its slots empty, since its blocks may be older than an outage.
    Votes(&'a Votes),
}

impl LapRule<'_> {
    /// Returns whether a delegate's blocks count toward a quorum.
    pub(crate) fn counts(self, delegate: &DelegateHash) -> bool {
        match self {
            Self::Blocks => true,
            Self::Votes(votes) => votes.votes_above(delegate).is_none(),
        }
    }

    fn is_missed(self, attendance: Attendance) -> bool {
        match self {
            Self::Blocks => attendance.sealed == 0 && attendance.missed > 0,
            Self::Votes(_) => attendance.missed > attendance.sealed,
        }
    }
}

/// A lap that has ended.
pub(super) struct Lap {
    /// The delegates that sealed in it.
    pub(super) sealers: Vec<DelegateHash>,
    pub(super) pace: Pace,
}

/// How well the network worked in a lap.
pub(super) enum Pace {
    /// A quorum of the electorate sealed and missed no slot. Holds the lap's turns: each leader,
    /// and whether it sealed a block.
    Steady(Vec<(DelegateHash, bool)>),
    /// Fewer than a quorum sealed without a miss in this lap, but a quorum did in the previous one.
    Disturbed,
    /// Fewer than a quorum sealed without a miss, both in this lap and in the previous one.
    Slow,
}

/// The open lap, and the laps that delegates have missed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Laps {
    delegates: BTreeMap<DelegateHash, Attendance>,
    /// Whether, after some round of the open lap, the members of the electorate that had missed no
    /// slot in the lap were fewer than a quorum.
    ///
    /// Correctness: a recovery or a slashing can later shrink the electorate until those members
    /// are a quorum. Without this flag, the slots missed in the outage would then count toward
    /// jailing the others.
    is_disturbed: bool,
    /// Whether fewer than a quorum sealed without a miss in the previous lap.
    was_disturbed: bool,
}

impl Laps {
    /// Adds turns to the open lap, and ends it if a quorum of `voters` has now sealed in it.
    pub(super) fn add(
        &mut self,
        turns: &[(DelegateHash, bool)],
        voters: &Electorate,
        rule: LapRule<'_>,
    ) -> Option<Lap> {
        for (delegate, has_block) in turns {
            let attendance = self.delegates.entry(*delegate).or_default();
            if *has_block {
                attendance.sealed = attendance.sealed.saturating_add(1);
                attendance.missed_laps = 0;
            } else {
                attendance.missed = attendance.missed.saturating_add(1);
            }
        }
        self.is_disturbed |=
            !voters.has_quorum(|key| rule.counts(key) && self.attendance(key).missed == 0);
        voters
            .has_quorum(|key| rule.counts(key) && self.attendance(key).sealed > 0)
            .then(|| self.end(voters, rule))
    }

    fn end(&mut self, voters: &Electorate, rule: LapRule<'_>) -> Lap {
        let is_steady = !std::mem::take(&mut self.is_disturbed)
            && voters.has_quorum(|key| {
                let attendance = self.attendance(key);
                attendance.sealed > 0 && attendance.missed == 0
            });
        let pace = match (is_steady, self.was_disturbed) {
            (true, _) => Pace::Steady(self.turns()),
            (false, false) => Pace::Disturbed,
            (false, true) => Pace::Slow,
        };
        self.was_disturbed = !is_steady;
        let mut sealers = Vec::new();
        for (delegate, attendance) in &mut self.delegates {
            if attendance.sealed > 0 {
                sealers.push(*delegate);
            }
            if rule.is_missed(*attendance) {
                attendance.missed_laps = attendance.missed_laps.saturating_add(1);
            }
            attendance.sealed = 0;
            attendance.missed = 0;
        }
        Lap { sealers, pace }
    }

    /// Lists the turns of the open lap by delegate, its blocks before its misses.
    fn turns(&self) -> Vec<(DelegateHash, bool)> {
        let turns = self.delegates.iter().flat_map(|(delegate, attendance)| {
            repeat_n((*delegate, true), attendance.sealed as usize)
                .chain(repeat_n((*delegate, false), attendance.missed as usize))
        });
        turns.collect()
    }

    fn attendance(&self, delegate: &DelegateHash) -> Attendance {
        self.delegates.get(delegate).copied().unwrap_or_default()
    }

    /// Returns how many laps a delegate has missed since its last block.
    pub(super) fn missed_by(&self, delegate: &DelegateHash) -> u32 {
        self.attendance(delegate).missed_laps
    }

    /// Iterates over the delegates that have missed at least `laps` laps since their last block.
    pub(super) fn silent_for(&self, laps: u32) -> impl Iterator<Item = DelegateHash> {
        let delegates = self.delegates.keys().copied();
        delegates.filter(move |delegate| self.missed_by(delegate) >= laps)
    }

    /// Forgets the missed laps of a delegate.
    pub(super) fn reset(&mut self, delegate: &DelegateHash) {
        self.delegates
            .entry(*delegate)
            .and_modify(|it| it.missed_laps = 0);
    }

    /// Removes the delegates that fail `is_kept`, and those whose counters are all zero.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&DelegateHash) -> bool) {
        self.delegates
            .retain(|delegate, it| *it != Attendance::default() && is_kept(delegate));
    }

    pub(super) fn len(&self) -> usize {
        self.delegates.len()
    }

    /// Appends all fields in the order of their declaration.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.delegates.len());
        for (delegate, it) in &self.delegates {
            out.extend_from_slice(&delegate.0);
            out.extend(
                [it.sealed, it.missed, it.missed_laps]
                    .into_iter()
                    .flat_map(u32::to_le_bytes),
            );
        }
        out.extend([self.is_disturbed, self.was_disturbed].map(u8::from));
    }

    /// Reads what [`Laps::encode`] wrote.
    pub(super) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut delegates = BTreeMap::new();
        for _ in 0..reader.read_u32().ok()? {
            let delegate = read_delegate(reader)?;
            let attendance = Attendance {
                sealed: reader.read_u32().ok()?,
                missed: reader.read_u32().ok()?,
                missed_laps: reader.read_u32().ok()?,
            };
            delegates.insert(delegate, attendance);
        }
        Some(Self {
            delegates,
            is_disturbed: reader.read_u8().ok()? != 0,
            was_disturbed: reader.read_u8().ok()? != 0,
        })
    }
}

#[cfg(test)]
mod tests;
