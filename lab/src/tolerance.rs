//! Measures how many faulty nodes an engine tolerates, by running each strategy with more and more of them.

mod hash_power;

use std::sync::Arc;

use serde::Serialize;
use synod_chainspec::EngineKind;

use crate::base_chain::BaseChain;
use crate::compare::Comparison;
use crate::network::Network;
use crate::plan::Step;
use crate::queue::Micros;
use crate::report::Payment;
use crate::setup::Setup;
use crate::violation::Violation;

pub use hash_power::HashPower;
pub(crate) use hash_power::confirmations_needed;

/// Payments in a network of [`divided`].
const PAYMENTS: u32 = 10;

/// How many of the nodes may be faulty. They include the leader, or have the largest shares.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Tolerance {
    /// The most crashed nodes with which payments still enter blocks.
    pub producing: u32,
    /// The most crashed nodes with which payments still become final, or get their confirmations.
    pub silent: u32,
    /// The most Byzantine nodes: the smaller of `safety` and `liveness`, or the nodes of
    /// `hash_power`.
    pub lying: u32,
    /// The threshold up to which honest nodes never finalize different blocks; `None` under proof
    /// of work.
    pub safety: Option<Threshold>,
    /// The threshold up to which payments become final; `None` under proof of work.
    pub liveness: Option<Threshold>,
    /// The most miners that have less than half of the hash power; `None` under other engines.
    pub hash_power: Option<HashPower>,
}

/// The most Byzantine nodes with which a property held under every strategy.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Threshold {
    /// Their number.
    pub nodes: u32,
    /// The strategy that violates it with one more; `None` if only one honest node is left.
    pub broken_by: Option<Strategy>,
}

/// What the faulty nodes do.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Strategy {
    /// Their processes end.
    Crash,
    /// They send nothing.
    Silence,
    /// They vote and send heartbeats, but propose no blocks.
    Withholding,
    /// They propose two blocks for one slot, round or log index, each to half of the others.
    Equivocation,
    /// Their keys run twice, once on each side of a partition.
    Twins,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Property {
    Production,
    Finality,
    Safety,
}

/// The networks of one engine that faults are tried on.
struct Trials<'a> {
    engine: &'static EngineKind,
    what: &'a Comparison,
    base: Arc<BaseChain>,
    progress: &'a dyn Fn(&str),
}

/// Finds all thresholds of an engine; `progress` is called before each run.
#[must_use]
pub fn tolerance(
    engine: &'static EngineKind,
    what: &Comparison,
    progress: &dyn Fn(&str),
) -> Tolerance {
    use Strategy::{Crash, Equivocation, Silence, Twins, Withholding};
    let trials = Trials {
        engine,
        what,
        base: what.base(engine, what.nodes.into()),
        progress,
    };
    let byzantine = |property, strategies: &[Strategy]| {
        let is_sealed = engine.is_sealed();
        is_sealed.then(|| trials.threshold(property, strategies))
    };
    let safety = byzantine(Property::Safety, &[Twins, Equivocation]);
    let liveness = byzantine(Property::Finality, &[Silence, Withholding, Equivocation]);
    let hash_power = (!engine.is_sealed()).then(|| HashPower::of(&what.weights(engine)));
    let limits = [safety, liveness].into_iter().flatten().map(|it| it.nodes);
    let lying = limits.chain(hash_power.map(|it| it.nodes)).min();
    Tolerance {
        producing: trials.threshold(Property::Production, &[Crash]).nodes,
        silent: trials.threshold(Property::Finality, &[Crash]).nodes,
        lying: lying.unwrap_or(0),
        safety,
        liveness,
        hash_power,
    }
}

impl Trials<'_> {
    /// Bisects for each strategy, below the lowest threshold found so far.
    fn threshold(&self, property: Property, strategies: &[Strategy]) -> Threshold {
        let (mut fails, mut broken_by) = (u32::from(self.what.nodes), None);
        for strategy in strategies.iter().copied() {
            let mut holds = 0;
            while holds + 1 < fails {
                // Most strategies are no stronger than an earlier one, which a single run shows.
                let is_first_try = broken_by.is_some_and(|it| it != strategy);
                let faulty = if is_first_try {
                    fails - 1
                } else {
                    holds.midpoint(fails)
                };
                if self.holds(property, strategy, faulty) {
                    holds = faulty;
                } else {
                    (fails, broken_by) = (faulty, Some(strategy));
                }
            }
        }
        let nodes = fails - 1;
        Threshold { nodes, broken_by }
    }

    fn holds(&self, property: Property, strategy: Strategy, faulty: u32) -> bool {
        (self.progress)(&format!("{} with {faulty} faulty", strategy.name()));
        let mut setup = self.what.setup(self.engine, 1);
        // One for each node, so that every member has a turn and both sides of a partition have work.
        let payments = u32::from(self.what.nodes);
        (setup.payments, setup.block_payments) = (payments, None);
        (setup.degree, setup.has_handshakes) = (None, true);
        let start = setup.first_payment;
        let end = start + u64::from(payments) * setup.payment_every + self.timeout(property);
        if strategy == Strategy::Twins {
            divide(&mut setup, faulty);
        }
        let mut network = Network::new(&self.base, setup);
        network.run_until(start - 1);
        let nodes = self.most_important(&network, faulty);
        match strategy {
            Strategy::Crash => network.apply(&Step::Kill(nodes)),
            Strategy::Silence => network.apply(&Step::Silence(nodes)),
            Strategy::Withholding => network.withhold_proposals(&nodes),
            Strategy::Equivocation => network.propose_twice(&nodes),
            Strategy::Twins => {}
        }
        let is_reached = |payment: &Payment| match property {
            Property::Production => payment.included.is_some(),
            Property::Finality | Property::Safety => payment.final_at.is_some(),
        };
        let is_done = |network: &Network| {
            let reached = network.payments().filter(|(_, it)| is_reached(it));
            reached.count() == payments as usize
        };
        network.run_while(end, |it| !is_done(it) && !has_conflict(it));
        match property {
            Property::Safety => !has_conflict(&network),
            Property::Production | Property::Finality => is_done(&network),
        }
    }

    /// Returns the leader, if there is one, and then the last nodes, which have the largest shares.
    fn most_important(&self, network: &Network, count: u32) -> Vec<u32> {
        let leader = network.leader().filter(|_| self.engine.has_members);
        let others = (0..network.count()).rev().filter(|it| Some(*it) != leader);
        let nodes = leader.into_iter().chain(others);
        nodes.take(count as usize).collect()
    }

    /// Returns how long a run goes on after its last payment.
    fn timeout(&self, property: Property) -> Micros {
        let nodes = u64::from(self.what.nodes);
        let block_time = self.what.block_time_of(self.engine).as_micros() as u64;
        if self.engine.has_members {
            // A third of the proposers may fail in a row, and each round has a longer timeout than the last.
            (20 + nodes * nodes / 4) * 1_000_000
        } else if self.engine.is_sealed() && property != Property::Production {
            // Eight epochs or rounds, of which finality takes three or four.
            8 * nodes.max(Comparison::EPOCH_SLOTS.into()) * block_time
        } else {
            // The smallest share alone makes 30 blocks on average.
            let weights = self.what.weights(self.engine);
            30 * block_time * weights.iter().sum::<u64>() / weights[0]
        }
    }
}

impl Strategy {
    /// Returns its name in tables.
    #[must_use]
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

fn has_conflict(network: &Network) -> bool {
    let mut violations = network.broken().iter();
    violations.any(|(_, it)| matches!(it, Violation::TwoFinalBlocks { .. }))
}

/// Describes a network in which the last keys run twice, once in each half.
#[must_use]
pub fn divided(nodes: u8, byzantine: u32, seed: u64) -> Setup {
    let mut setup = Setup::new(nodes, seed);
    setup.payments = PAYMENTS;
    divide(&mut setup, byzantine);
    setup
}

fn divide(setup: &mut Setup, byzantine: u32) {
    let nodes = setup.keys.len() as u32;
    let honest = nodes.saturating_sub(byzantine);
    setup.keys.extend_from_within(honest as usize..);
    let [mut first, mut second] = halves(honest, &setup.power);
    first.extend(honest..nodes);
    second.extend(nodes..setup.keys.len() as u32);
    let split = Step::Split(vec![first, second]);
    setup.plan.0.insert(0, (0, split));
}

/// Splits `0..nodes` into two sides of about equal weight. `weights` is ascending, or empty for equal weights.
fn halves(nodes: u32, weights: &[u64]) -> [Vec<u32>; 2] {
    if weights.is_empty() {
        return [(0..nodes / 2).collect(), (nodes / 2..nodes).collect()];
    }
    let mut sides = [Vec::new(), Vec::new()];
    for node in (0..nodes).rev() {
        let weight = |side: &[u32]| side.iter().map(|it| weights[*it as usize]).sum::<u64>();
        let lighter = usize::from(weight(&sides[1]) < weight(&sides[0]));
        sides[lighter].push(node);
    }
    sides
}
