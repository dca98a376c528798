//! Generates the random faults of a run, and the steps that heal them.

mod members;
mod stake;

use synod_chainspec::EngineKind;

use crate::case::Case;
use crate::plan::Step;
use crate::queue::Micros;
use crate::random::Random;

const SECOND: Micros = 1_000_000;
/// When the faults of most runs end.
const END: Micros = 30 * SECOND;
/// The same in a long run: many rounds of bft, several epochs of pos, enough misses to jail a delegate.
const LONG_END: Micros = 300 * SECOND;
/// One run in this many has slow links.
const SLOW_RUNS: u64 = 16;
/// One run in this many has Byzantine members, if the engine tolerates them.
const BYZANTINE_RUNS: u64 = 4;
/// How long members need to record each other's write counts on a healthy network.
const INTRODUCTION: Micros = 3 * SECOND;
/// The highest message loss, per thousand.
const MAX_LOSS: u64 = 500;
/// The most faults of a run; each has a few steps.
const MAX_FAULTS: u64 = 6;
/// The greatest error of a clock with which nodes still accept each other's blocks, in seconds.
const SMALL_SKEW_S: u64 = 3_600;
/// The greatest error of the one clock that may be further off.
const LARGE_SKEW_S: u64 = 6 * 3_600;

/// The steps of one run.
pub(crate) struct FaultPlan {
    /// The number of Byzantine members.
    pub(crate) byzantine: u8,
    /// The faults. With any subset of these steps the run still has to make progress.
    pub(crate) faults: Vec<(Micros, Step)>,
    /// The steps after the faults: all but the tolerated number of faulty nodes recover, and then
    /// pay.
    pub(crate) healing: Vec<(Micros, Step)>,
}

/// Draws the steps of a run from its seed, and the number of Byzantine members unless it is given.
pub(crate) fn draw(case: &Case, byzantine: Option<u8>) -> FaultPlan {
    let mut random = Random::new(case.seed);
    let member_fault = members::Fault::draw(case).filter(|_| byzantine.unwrap_or(0) == 0);
    let remaining = case.nodes - u8::from(member_fault == Some(members::Fault::Removal));
    let is_exodus = stake::is_exodus(case) && byzantine.unwrap_or(0) == 0;
    let engine = case.engine;
    let tolerated = if is_exodus {
        0
    } else {
        tolerated(engine, remaining)
    };
    let byzantine = byzantine.unwrap_or_else(|| {
        let may_have = engine.is_sealed() && engine.tolerates_lies && tolerated > 0;
        if may_have && random.below(BYZANTINE_RUNS) == 0 {
            1 + random.below(tolerated.into()) as u8
        } else {
            0
        }
    });
    let all: Vec<u32> = (0..u32::from(case.nodes) + u32::from(byzantine)).collect();
    let mut live: Vec<u32> = (0..u32::from(case.nodes - byzantine)).collect();
    let down = (0..tolerated.saturating_sub(byzantine))
        .map(|_| live.remove(random.index(live.len())))
        .collect();
    let mut generator = PlanGenerator {
        skewed: all[random.index(all.len())],
        end: END,
        engine,
        random,
        all,
        down,
        steps: Vec::new(),
    };
    generator.faults();
    if case.rules.is_some() {
        generator.stake_changes(&live);
    }
    if let Some(fault) = member_fault {
        generator.member_fault(fault);
    }
    let mut healing = generator.healing();
    if is_exodus {
        healing.extend(generator.exodus());
    }
    FaultPlan {
        byzantine,
        faults: generator.steps,
        healing,
    }
}

pub(crate) fn has_stake(engine: &EngineKind) -> bool {
    engine.is_sealed() && !engine.has_members
}

fn tolerates_only_crashes(engine: &EngineKind) -> bool {
    engine.has_members && !engine.tolerates_lies
}

/// Returns how many faulty nodes the engine tolerates.
fn tolerated(engine: &EngineKind, nodes: u8) -> u8 {
    let only_crashes = tolerates_only_crashes(engine);
    (nodes - 1) / if only_crashes { 2 } else { 3 }
}

struct PlanGenerator {
    engine: &'static EngineKind,
    /// When the faults end.
    end: Micros,
    random: Random,
    all: Vec<u32>,
    /// The nodes that are down in the end.
    down: Vec<u32>,
    /// The node whose clock may be hours off.
    skewed: u32,
    steps: Vec<(Micros, Step)>,
}

impl PlanGenerator {
    /// Draws a time in whole milliseconds, the resolution of the plan format.
    fn time(&mut self, from: Micros, to: Micros) -> Micros {
        (from + self.random.below(to - from)) / 1_000 * 1_000
    }

    fn node(&mut self) -> u32 {
        self.all[self.random.index(self.all.len())]
    }

    fn faults(&mut self) {
        // Finality under stake takes up to a minute, so half of those runs are longer.
        if has_stake(self.engine) && self.random.below(2) == 0 {
            self.end = self.time(END, LONG_END);
        }
        for _ in 0..=self.random.below(MAX_FAULTS) {
            self.fault();
        }
        for node in self.down.clone() {
            // The other half stay up until the end, unless another fault kills them.
            if self.random.below(2) == 0 {
                let at = self.time(0, self.end);
                self.steps.push((at, Step::Kill(vec![node])));
            }
        }
        if self.random.below(SLOW_RUNS) == 0 {
            let delay = self.time(2 * SECOND, 5 * SECOND);
            self.steps.push((0, Step::Slow(self.all.clone(), delay)));
            self.end = LONG_END;
        }
        if !self.down.is_empty() {
            self.steps.push((self.end, Step::Kill(self.down.clone())));
        }
        self.steps.sort_by_key(|(at, _)| *at);
        // Raft and Paxos survive a wiped disk only if the other members remember that it had votes.
        let has_wipe = self.steps.iter().any(|(_, it)| matches!(it, Step::Wipe(_)));
        if has_wipe && tolerates_only_crashes(self.engine) {
            self.steps.iter_mut().for_each(|it| it.0 += INTRODUCTION);
            self.end += INTRODUCTION;
        }
    }

    fn fault(&mut self) {
        let (at, node) = (self.time(SECOND, self.end), self.node());
        let later = self.time(at, self.end);
        // An idle network decides only once a minute, and would hardly notice the fault.
        let (paid, payer) = (self.time(at, at + SECOND).min(self.end), self.node());
        self.steps.push((paid, Step::Pay(vec![payer])));
        match self.random.below(13) {
            0..=2 => self.outage(node),
            3 | 4 => self.clock_step(node, (at, later)),
            5 | 6 => self.engine_fault(node, (at, later)),
            7 => self.steps.push((at, Step::Start(vec![node]))),
            8 => {
                let step = self.disturbance();
                self.steps.extend([(at, step), (later, Step::Heal)]);
            }
            9 => {
                // If the node was the leader, the second fault hits the election or the new leader.
                let next = self.time(at + 400_000, at + 1_400_000).min(self.end);
                let step = self.disturbance();
                self.steps.extend([
                    (at, Step::Kill(vec![node])),
                    (next, step),
                    (later, Step::Start(vec![node])),
                ]);
            }
            _ => {
                let step = self.disturbance();
                self.steps.push((at, step));
            }
        }
    }

    /// A node misses most payments. Something else fails while it catches up, and then it pays.
    fn outage(&mut self, node: u32) {
        let killed = self.time(0, self.end / 4);
        let started = self.time(self.end / 2, self.end * 5 / 6);
        let one = vec![node];
        let soon = self.time(started, started + 300_000);
        let later = self.time(soon, soon + 2 * SECOND);
        let faults = match self.random.below(3) {
            0 => [
                (started, Step::LoseBlocks(one.clone())),
                (later, Step::Kill(vec![self.node()])),
            ],
            1 => [(started, Step::Lose(MAX_LOSS)), (later, Step::Lose(0))],
            _ => [(soon, self.disturbance()), (soon, Step::Pay(one.clone()))],
        };
        self.steps.extend(faults);
        self.steps.extend([
            (killed, Step::Kill(one.clone())),
            (started, Step::Start(one.clone())),
            (later + SECOND, Step::Pay(one)),
        ]);
    }

    /// A clock is set forward or back, and corrected.
    fn clock_step(&mut self, node: u32, (at, later): (Micros, Micros)) {
        let (node, from_s, to_s) = match self.random.below(4) {
            0 => (node, 0, 60),
            1 => (node, 60, SMALL_SKEW_S),
            _ => (self.skewed, SMALL_SKEW_S, LARGE_SKEW_S),
        };
        let by = self.time(from_s * SECOND, to_s * SECOND);
        let step = match self.random.below(2) {
            0 => Step::Clock(vec![node], by),
            _ => Step::ClockBehind(vec![node], by),
        };
        self.steps
            .extend([(at, step), (later, Step::Clock(vec![node], 0))]);
    }

    /// Draws a fault that depends on the engine. Wiped disks, equivocation and membership changes concern a node
    /// that is down in the end, so that the faults stay within what the engine tolerates.
    fn engine_fault(&mut self, node: u32, (at, later): (Micros, Micros)) {
        let (one, has_stake) = (vec![node], has_stake(self.engine));
        let (fault, recovery) = match (self.down.first().copied(), self.random.below(6)) {
            (Some(spare), 0 | 1) => (Step::Wipe(vec![spare]), Step::Start(vec![spare])),
            (Some(spare), _) if self.engine.has_members => (Step::Remove(spare), Step::Add(spare)),
            (Some(spare), 2) if has_stake => (Step::Equivocate(vec![spare]), Step::Heal),
            (_, 3) if has_stake => (Step::LoseDuties(one), Step::Heal),
            _ if has_stake => (Step::LoseSignatures(one), Step::Heal),
            _ => (Step::Silence(one), Step::Heal),
        };
        self.steps.extend([(at, fault), (later, recovery)]);
    }

    fn disturbance(&mut self) -> Step {
        let one = vec![self.node()];
        match self.random.below(11) {
            0 | 1 => {
                let mut sides = vec![Vec::new(), Vec::new()];
                for node in &self.all {
                    sides[self.random.index(2)].push(*node);
                }
                sides.retain(|it| !it.is_empty());
                Step::Split(sides)
            }
            2 | 3 => Step::Kill(one),
            4 => Step::CutPower(one),
            5 => Step::Slow(one, self.time(0, 2 * SECOND)),
            6 => Step::Lose(self.random.below(MAX_LOSS)),
            7 => Step::Withhold(one),
            // Between two nodes only, in both directions.
            8 => {
                let pair = vec![one[0], self.node()];
                Step::Cut(pair.clone(), pair)
            }
            9 => Step::LoseBlocks(one),
            _ if self.random.below(2) == 0 => Step::Cut(self.all.clone(), one),
            _ => Step::Cut(one, vec![self.node()]),
        }
    }

    fn healing(&self) -> Vec<(Micros, Step)> {
        let mut live = self.all.clone();
        live.retain(|it| !self.down.contains(it));
        let mut steps = vec![
            (self.end, Step::Clock(self.all.clone(), 0)),
            (self.end, Step::Start(live.clone())),
            (self.end, Step::Heal),
            (self.end + SECOND, Step::Pay(live.clone())),
        ];
        // Missed slots change the seats only some rounds after they are final.
        if self.engine.has_elections {
            steps.push((self.end + 60 * SECOND, Step::Pay(live)));
        }
        steps
    }
}
