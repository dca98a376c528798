//! Draws stake changes during faults.
//!
//! Large amounts go only to honest nodes that run in the end, and those keep their first bonds. So the faulty nodes
//! have less than a third of every validator set, and any conflicting finality is a violation.
//! When everybody unbonds, any node may be the last validator, so those runs have no node that stays faulty.

use super::{PlanGenerator, SECOND};
use crate::case::Case;
use crate::plan::Step;
use crate::plan::stake::{MAX_PERCENT, StakeStep};
use crate::queue::Micros;
use crate::rules::Rules;

/// In one run in this many, all validators unbond.
const EXODUS_RUNS: u64 = 8;

/// Returns whether all validators unbond in a run. Rules version 1 is known to halt then.
pub(super) fn is_exodus(case: &Case) -> bool {
    case.rules > Some(Rules::Version(1)) && case.seed.is_multiple_of(EXODUS_RUNS)
}

impl PlanGenerator {
    /// Every node unbonds during the faults. Returns the steps after the healing: the remaining stake is unbonded, and
    /// some epochs later a successor bonds, which has to finalize a payment.
    pub(super) fn exodus(&mut self) -> [(Micros, Step); 4] {
        for node in self.all.clone() {
            self.stake_step(0, node, StakeStep::Retire);
        }
        self.steps.sort_by_key(|(at, _)| *at);
        let successor = vec![self.node()];
        [
            (60, Step::Stake(self.all.clone(), StakeStep::Retire)),
            (60, Step::Stake(self.all.clone(), StakeStep::Unbond)),
            (120, Step::Stake(successor, StakeStep::Bond(100))),
            (180, Step::Pay(self.all.clone())),
        ]
        .map(|(after_s, step)| (self.end + after_s * SECOND, step))
    }

    /// Adds stake changes to the faults. `live` are the honest nodes that run in the end.
    pub(super) fn stake_changes(&mut self, live: &[u32]) {
        for _ in 0..self.random.below(3) {
            let node = live[self.random.index(live.len())];
            self.add_stake(node);
        }
        if let Some(spare) = self.down.first().copied() {
            match self.random.below(3) {
                0 => self.offense(spare, live[0]),
                1 => {
                    self.stake_step(0, spare, StakeStep::Retire);
                }
                _ => {}
            }
        }
        self.steps.sort_by_key(|(at, _)| *at);
    }

    /// A node gains stake, often while it is cut off, and may unbond it again.
    fn add_stake(&mut self, node: u32) {
        let mut at = self.time(0, self.end / 2);
        if self.random.below(2) == 0 {
            self.steps
                .push((at, Step::Split(vec![vec![node], vec![Step::OTHERS]])));
        }
        for _ in 0..=self.random.below(4) {
            let percent = 50 + self.random.below((MAX_PERCENT - 50).into()) as u16;
            let step = match self.random.below(3) {
                0 => StakeStep::Delegate(percent),
                _ => StakeStep::Bond(percent),
            };
            at = self.time(at, at + 2 * SECOND);
            self.steps.push((at, Step::Stake(vec![node], step)));
        }
        if self.random.below(2) == 0 {
            self.stake_step(at, node, StakeStep::Unbond);
        }
    }

    /// A node equivocates while delegations to it come and go, and another one reports it.
    fn offense(&mut self, offender: u32, reporter: u32) {
        let mut at = self.time(0, self.end / 4);
        self.steps.push((at, Step::Equivocate(vec![offender])));
        self.moves_around(at, offender, reporter);
        for step in [
            StakeStep::Delegate(10),
            StakeStep::Unbond,
            StakeStep::Delegate(10),
        ] {
            at = self.stake_step(at, offender, step);
            self.stake_step(at, reporter, StakeStep::Report);
        }
    }

    /// Stake moves before and after an offense that begins at `offense`.
    fn moves_around(&mut self, offense: Micros, offender: u32, reporter: u32) {
        let moves = if self.engine.has_elections {
            [
                StakeStep::Rebond,
                StakeStep::Rebond,
                StakeStep::Renew,
                StakeStep::Unbond,
            ]
        } else {
            [
                StakeStep::Redelegate,
                StakeStep::UnbondHalf,
                StakeStep::Renew,
                StakeStep::Unbond,
            ]
        };
        self.steps
            .push((0, Step::Stake(vec![offender], StakeStep::Delegate(20))));
        for latest in [offense, self.end / 4, self.end / 2] {
            let at = self.time(0, latest + SECOND);
            let step = moves[self.random.index(moves.len())];
            self.steps.push((at, Step::Stake(vec![offender], step)));
        }
        self.stake_step(self.end * 3 / 4, reporter, StakeStep::Report);
    }

    /// Adds a step in the first half of the time that remains after `from`; returns its time.
    fn stake_step(&mut self, from: Micros, node: u32, step: StakeStep) -> Micros {
        let at = self.time(from, from.midpoint(self.end));
        self.steps.push((at, Step::Stake(vec![node], step)));
        at
    }
}
