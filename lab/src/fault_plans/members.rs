//! The faults that are added to the runs of permissioned engines: of disks, membership and block size.

use super::{END, INTRODUCTION, PlanGenerator, SECOND};
use crate::case::Case;
use crate::plan::Step;
use crate::queue::Micros;
use crate::random::Random;

/// The additional fault of a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    FullDisk,
    SlowDisk,
    /// Any member leaves for good, so the run may tolerate fewer faulty nodes.
    Removal,
    FullBlocks,
}

impl Fault {
    /// Draws from a stream of its own, which leaves the other faults of a seed as they are.
    pub(super) fn draw(case: &Case) -> Option<Self> {
        match Random::new(!case.seed).below(64) {
            _ if !case.engine.has_members => None,
            0..=11 => Some(Self::FullDisk),
            12..=19 => Some(Self::SlowDisk),
            20..=35 if case.nodes > 2 => Some(Self::Removal),
            // Each of these runs takes as long as twenty others.
            36 => Some(Self::FullBlocks),
            _ => None,
        }
    }
}

impl PlanGenerator {
    pub(super) fn member_fault(&mut self, fault: Fault) {
        // Two full blocks are consecutive only after the regular payments.
        let earliest = if fault == Fault::FullBlocks {
            END / 2
        } else {
            INTRODUCTION + 2 * SECOND
        };
        let at = self.time(earliest, END * 2 / 3);
        let (later, node) = (self.time(at + SECOND, at + 5 * SECOND), self.survivor(None));
        // Earlier faults mostly cost the quorum, or put a payment between the full blocks. So of four runs, this many
        // are healthy until here.
        let healthy_runs = if fault == Fault::FullBlocks { 3 } else { 1 };
        if self.random.below(4) < healthy_runs {
            self.steps.retain(|(time, _)| *time > later);
        }
        match fault {
            Fault::FullDisk => {
                self.steps.extend([
                    (at, Step::FillDisk(vec![node])),
                    (at, Step::Pay(self.all.clone())),
                ]);
                self.swap_quorum(node, (at, later));
                if self.random.below(3) == 0 {
                    self.steps.push((later, Step::Heal));
                } else {
                    self.steps.extend([
                        (later, Step::Kill(vec![node])),
                        (later, Step::Start(vec![node])),
                    ]);
                }
            }
            Fault::SlowDisk => {
                let step = Step::SlowDisk(vec![node, self.node()], self.time(0, 2 * SECOND));
                self.steps.extend([(at, step), (at, Step::Pay(vec![node]))]);
            }
            Fault::Removal => self.removal(node, (at, later)),
            Fault::FullBlocks => {
                self.swap_quorum(node, (at, later));
                self.steps
                    .extend([(at, Step::FillBlock), (later, Step::FillBlock)]);
            }
        }
        self.steps.sort_by_key(|(at, _)| *at);
    }

    /// Another member misses what happens `at`, and is needed `later`, when the tolerated ones go down.
    fn swap_quorum(&mut self, witness: u32, (at, later): (Micros, Micros)) {
        let absent = vec![self.survivor(Some(witness))];
        self.steps
            .push((at - 2 * SECOND, Step::Kill(absent.clone())));
        self.kill_tolerated(later);
        self.steps.push((later, Step::Start(absent)));
    }

    /// A member, often the leader, is removed, and something fails while that is being decided.
    fn removal(&mut self, node: u32, (at, later): (Micros, Micros)) {
        let node = [node, Step::LEADER][self.random.index(2)];
        if self.random.below(4) > 0 {
            self.kill_tolerated(at - 2 * SECOND);
        }
        let fault = match self.random.below(3) {
            0 => self.disturbance(),
            _ => Step::Cut(vec![node], vec![Step::OTHERS]),
        };
        let soon = self.time(at, at + 400_000);
        self.steps
            .extend([(at, Step::Remove(node)), (soon, fault), (later, Step::Heal)]);
    }

    /// Draws a node that is running at the end of the run.
    fn survivor(&mut self, except: Option<u32>) -> u32 {
        let mut nodes = self.all.clone();
        nodes.retain(|node| Some(*node) != except && !self.down.contains(node));
        nodes[self.random.index(nodes.len())]
    }

    fn kill_tolerated(&mut self, at: Micros) {
        if !self.down.is_empty() {
            self.steps.push((at, Step::Kill(self.down.clone())));
        }
    }
}
