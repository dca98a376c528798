//! Compares simulated results with published values.
//!
//! Every result is measured on node cores. A count has to be equal to the published one. A probability has a band of
//! three standard errors, computed from the published value and the number of samples, never from the measurement.

use std::sync::Arc;

use serde::Serialize;

use crate::base_chain::BaseChain;
use crate::double_spend::double_spend;
use crate::links::Profile;
use crate::network::Network;
use crate::plan::Step;
use crate::progress::Progress;
use crate::published;
use crate::queue::Micros;
use crate::selfish::mine_selfishly;
use crate::setup::Setup;

/// The half width of a band, in standard errors: a correct result is outside once in 370.
const STANDARD_ERRORS: f64 = 3.0;
/// One run takes as many samples as make the band this share of the published value.
const BAND_OF_ONE_RUN: f64 = 0.08;

/// A published value and the simulated one.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// What was measured.
    pub what: String,
    /// The source of the published value.
    pub source: &'static str,
    /// The published value.
    pub published: f64,
    /// The simulated value.
    pub ours: f64,
    /// How far they may be apart, in either direction: three standard errors, or zero for a count.
    pub band: f64,
    /// Always `false`; kept for readers of the JSON document.
    pub may_be_less: bool,
}

impl Finding {
    /// A deterministic count, which must match exactly.
    pub(crate) fn exact(what: String, source: &'static str, published: f64, ours: f64) -> Self {
        Self {
            what,
            source,
            published,
            ours,
            band: 0.0,
            may_be_less: false,
        }
    }

    /// A share, of which one sample has this `variance`. Each of the `runs` is called with a number of samples and a
    /// seed, and returns its hits and the samples that it has taken.
    fn sampled(
        (what, source): (String, &'static str),
        (published, variance): (f64, f64),
        runs: u32,
        run: impl Fn(u32, u64) -> (u64, u64),
    ) -> Self {
        let error = BAND_OF_ONE_RUN * published / STANDARD_ERRORS;
        let wanted = (variance / (error * error)).ceil() as u32;
        let mut progress = Progress::start();
        let (mut hits, mut samples) = (0, 0);
        for seed in 1..=runs {
            progress.update(|| format!("{what}: run {seed} of {runs}"));
            let counts = run(wanted, seed.into());
            (hits, samples) = (hits + counts.0, samples + counts.1);
        }
        Self {
            band: STANDARD_ERRORS * (variance / samples as f64).sqrt(),
            ..Self::exact(what, source, published, hits as f64 / samples as f64)
        }
    }

    /// Returns whether the simulated value is within the band.
    #[must_use]
    pub fn agrees(&self) -> bool {
        (self.ours - self.published).abs() <= self.band
    }
}

/// Measures everything, each probability in `effort` runs.
#[must_use]
pub fn literature(effort: u32) -> Vec<Finding> {
    let measurements: [&dyn Fn() -> Finding; 12] = [
        &|| reverted(0.2, 1, effort),
        &|| reverted(0.3, 2, effort),
        &|| reverted(0.4, 6, effort),
        &|| selfish(0.35, 0.0, effort),
        &|| selfish(0.3, 0.5, effort),
        &|| selfish(0.3, 1.0, effort),
        &|| forks(effort),
        &|| messages(4),
        &|| messages(7),
        &|| {
            message_delays(
                "bft",
                3.0,
                "Buchman, Kwon and Milosevic 2018: three communication steps",
            )
        },
        &|| {
            message_delays(
                "raft",
                2.0,
                "Ongaro and Ousterhout 2014, section 9.3: a single round trip",
            )
        },
        &|| irreversible(21),
    ];
    let mut progress = Progress::start();
    let findings = measurements.iter().enumerate().map(|(done, measure)| {
        progress.update(|| format!("{done} of {} values measured", measurements.len()));
        measure()
    });
    findings.collect()
}

fn base(engine: &str, signers: u8, coins: u32) -> Arc<BaseChain> {
    let engine = synod_registry::find(engine).expect("an engine");
    Arc::new(BaseChain::new(engine, signers, coins))
}

/// Returns a probability with the variance of one independent trial.
fn bernoulli(probability: f64) -> (f64, f64) {
    (probability, probability * (1.0 - probability))
}

fn reverted(power: f64, confirmations: u32, runs: u32) -> Finding {
    let what = format!("payments reverted, power {power}, confirmations {confirmations}");
    let odds = bernoulli(published::rosenfeld_double_spend(power, confirmations));
    Finding::sampled(
        (what, "Rosenfeld 2014, section 4"),
        odds,
        runs,
        |attempts, seed| {
            let run = double_spend(&base("pow", 1, attempts), (power, confirmations), seed);
            (run.succeeded.into(), run.attempts.into())
        },
    )
}

fn selfish(power: f64, gamma: f64, runs: u32) -> Finding {
    let what = format!("blocks of a selfish miner, power {power}, gamma {gamma}");
    let revenue = published::selfish_revenue(power, gamma).expect("less than half of the power");
    let expected = (revenue, selfish_variance(power, gamma, revenue));
    Finding::sampled(
        (what, "Eyal and Sirer 2014, section 4"),
        expected,
        runs,
        |blocks, seed| {
            // Up to a quarter of the mined blocks is stale at these powers.
            let mined = blocks * 4 / 3;
            let run = mine_selfishly(&base("pow", 1, 0), (power, gamma), mined, seed);
            (run.own, run.blocks)
        },
    )
}

/// Returns the variance of a selfish miner's `revenue` for one block of the chain.
///
/// Its blocks are not independent, but the cycles between two moments without a private branch are. The variance is
/// the mean of `(own - revenue * blocks)^2` over the cycles, divided by their mean number of blocks.
fn selfish_variance(power: f64, gamma: f64, revenue: f64) -> f64 {
    let honest = 1.0 - power;
    let (tie, drift) = (power * honest, honest - power);
    // After a lead of two, all its blocks win until a random walk has gone down by one.
    let run = 2.0 + power / drift;
    let run_variance = power * honest / (drift * drift * drift);
    // The probability of each kind of cycle, with the selfish miner's blocks and all blocks.
    let cycles = [
        (honest, 0.0, 1.0),
        (tie * power, 2.0, 2.0),
        (tie * honest * gamma, 1.0, 2.0),
        (tie * honest * (1.0 - gamma), 0.0, 2.0),
        (power * power, run, run),
    ];
    let mut squares = power * power * (1.0 - revenue) * (1.0 - revenue) * run_variance;
    let mut length = 0.0;
    for (probability, own, blocks) in cycles {
        squares += probability * (own - revenue * blocks) * (own - revenue * blocks);
        length += probability * blocks;
    }
    squares / length
}

/// Blocks during whose propagation a miner that lacks them finds another one.
fn forks(runs: u32) -> Finding {
    const MINERS: u8 = 4;
    const DELAY: Micros = 1_000_000;
    const INTERVAL: Micros = 2_000_000;
    let what = "blocks that meet a fork, delay of half the block interval".to_owned();
    // The miner of a block has it at once.
    let mean_delay = DELAY as f64 * f64::from(MINERS - 1) / f64::from(MINERS);
    let expected = bernoulli(published::fork_probability(mean_delay, INTERVAL as f64));
    let source = "Decker and Wattenhofer 2013, model of the fork rate";
    Finding::sampled((what, source), expected, runs, |samples, seed| {
        let mut setup = Setup::new(MINERS, seed);
        (setup.profile, setup.block_time) = (Profile::Constant(DELAY), INTERVAL);
        setup.can_lose_power = false;
        let mut network = Network::new(&base("pow", 0, 0), setup);
        let forked = (0..samples).filter(|_| meets_fork(&mut network, 2 * DELAY));
        (forked.count() as u64, samples.into())
    })
}

/// Follows the next block for `window`; returns whether a miner that lacked it found a block. Windows do not overlap,
/// so the samples are independent.
fn meets_fork(network: &mut Network, window: Micros) -> bool {
    let (_, block) = network
        .run_to_next_block(u64::MAX)
        .expect("mining never ends");
    let end = network.now() + window;
    let mut is_forked = false;
    while let Some((miner, _)) = network.run_to_next_block(end) {
        let known = network
            .node(miner)
            .and_then(|it| it.chain().tree().find(block));
        is_forked |= known.is_none();
    }
    is_forked
}

/// Counts the proposals and votes for one block, without certificates and block announcements.
fn messages(members: u8) -> Finding {
    // Whole seconds of six blocks, and whole rotations of 4 or 7 proposers: the count begins and ends in one phase.
    const BLOCKS: u32 = 168;
    const WARM_UP_BLOCKS: u32 = 84;
    // The type byte of signed protocol messages; certificates have another.
    const SIGNED: u8 = 1;
    let mut setup = Setup::new(members, 1);
    setup.profile = Profile::Constant(1_000);
    setup.is_busy = true;
    setup.tapped = usize::MAX;
    let mut network = Network::new(&base("bft", members, 0), setup);
    // Skips the startup, when members request each other's last votes, to count only the blocks' messages.
    let start = network.height(0) + WARM_UP_BLOCKS;
    network.run_while(u64::MAX, |it| it.height(0) < start);
    let before = network.tapped().len();
    network.run_while(u64::MAX, |it| it.height(0) < start + BLOCKS);
    let votes = network.tapped()[before..]
        .iter()
        .filter(|it| it.first() == Some(&SIGNED));
    let published = published::tendermint_messages(members.into()) as f64;
    Finding::exact(
        format!("messages for a block of {members} bft members"),
        "Buchman, Kwon and Milosevic 2018, counted from algorithm 1",
        published,
        votes.count() as f64 / f64::from(BLOCKS),
    )
}

/// The least number of blocks on top of one that is final.
fn irreversible(delegates: u8) -> Finding {
    let mut network = Network::new(&base("dpos", delegates, 0), Setup::new(delegates, 1));
    let bootstrap = network.spec().bootstrap_height().0;
    let mut least = u32::MAX;
    for second in 1..u64::from(delegates) * 8 {
        network.run_until(second * 1_000_000);
        let settled = network.settled_height(0);
        if settled > bootstrap {
            least = least.min(network.height(0) - settled);
        }
    }
    let quorum = f64::from(u32::from(delegates) * 2 / 3 + 1);
    Finding::exact(
        format!("minimum blocks until finality with {delegates} delegates"),
        "LIP-0014, (T - 1) + T for T = 2/3 + 1",
        2.0 * quorum - 1.0,
        f64::from(least),
    )
}

/// The message delays from a payment at the leader until it is final there.
fn message_delays(engine: &str, published: f64, source: &'static str) -> Finding {
    const MEMBERS: u8 = 5;
    const DELAY: Micros = 10_000;
    const WARM_UP: Micros = 5_000_000;
    let mut setup = Setup::new(MEMBERS, 1);
    setup.profile = Profile::Constant(DELAY);
    let mut network = Network::new(&base(engine, MEMBERS, 1), setup);
    network.run_until(WARM_UP);
    let leaders = (0..network.count()).filter(|at| network.leads(*at));
    network.apply(&Step::Pay(leaders.collect()));
    network.run_until(2 * WARM_UP);
    let time = network.report().times_to_final().pop();
    let ours = time.map_or(f64::INFINITY, |it| it as f64 / DELAY as f64);
    let what = format!("message delays until a {engine} leader has decided");
    Finding::exact(what, source, published, ours)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn members_send_as_many_messages_as_the_paper_says() {
        let finding = messages(4);
        assert_eq!((finding.ours, finding.published), (27.0, 27.0));
    }

    #[test]
    fn a_delegates_block_is_final_after_as_many_blocks_as_lisk_says() {
        let finding = irreversible(7);
        assert_eq!((finding.ours, finding.published), (9.0, 9.0));
    }

    #[test]
    fn bft_decides_in_three_message_delays_and_raft_in_two() {
        assert_eq!(message_delays("bft", 3.0, "").ours, 3.0);
        assert_eq!(message_delays("raft", 2.0, "").ours, 2.0);
    }

    /// Figure 16 of the Raft paper has 35 ms for timeouts of 12 to 24 ms. That is a limit and no finding: our members
    /// stagger their timeouts, where the paper's draw them, so the two means need not be equal.
    #[test]
    fn a_killed_leader_is_replaced_as_fast_as_in_the_paper() {
        // Our timeouts are 400 to 800 ms.
        let scaled = |ms: Micros| ms * 1_000 * 800 / 24;
        let base = base("raft", 5, 0);
        let times = (0..10).map(|seed| {
            let mut setup = Setup::new(5, seed);
            setup.profile = Profile::Between(scaled(2), scaled(4));
            let mut network = Network::new(&base, setup);
            // Somewhere between two heartbeats.
            network.run_until(10_000_000 + seed * 7_919 % 100_000);
            let killed = (0..5).find(|at| network.leads(*at)).unwrap();
            network.apply(&Step::Kill(vec![killed]));
            let start = network.now();
            network.run_while(start + 60_000_000, |it| !(0..5).any(|at| it.leads(at)));
            network.now() - start
        });
        let mean = times.sum::<Micros>() / 10;
        assert!(mean <= scaled(35), "{mean} µs");
    }

    #[test]
    fn the_fork_rate_matches_decker_and_wattenhofer() {
        let finding = forks(1);
        assert!(finding.agrees(), "{finding:?}");
    }

    #[test]
    fn a_result_that_is_off_by_a_tenth_is_outside_its_band_in_either_direction() {
        let finding = |odds: f64| {
            Finding::sampled((String::new(), ""), bernoulli(0.4), 3, |samples, seed| {
                let mut random = Random::new(seed);
                let hits = (0..samples).filter(|_| random.fraction() < odds).count();
                (hits as u64, samples.into())
            })
        };
        assert!(finding(0.4).agrees() && finding(0.4).band < 0.05 * 0.4);
        assert!(!finding(0.44).agrees() && !finding(0.36).agrees());
    }
}
