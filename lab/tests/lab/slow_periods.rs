//! Random plans in which the seats grow, and half of the slots then stay empty for a long time.

use std::sync::Arc;

use synod_engine::ValidatorStatus;
use synod_lab::{BaseChain, Network, Random, Setup, Step};
use synod_primitives::Height;
use synod_testkit::{Bond, SealedSpec};

#[derive(Debug)]
struct SlowPlan {
    engine: &'static str,
    seed: u64,
    /// The seats at the founding; there may be more than keys.
    founded: u8,
    /// The candidates, which all have a seat after the amendment.
    keys: u8,
    /// How many of the last keys never sign.
    absent: u8,
    /// The turns of each key before the slow period.
    healthy_turns: u64,
    /// Whether every second slot stays empty, as when a block takes two slots; otherwise chance decides.
    is_regular: bool,
}

impl SlowPlan {
    fn draw(engine: &'static str, seed: u64) -> Self {
        let mut random = Random::new(seed);
        let sizes = [(2, 20), (4, 7), (1, 4), (9, 4), (2, 2), (7, 7), (3, 10)];
        let (founded, keys) = sizes[(seed % 7) as usize];
        Self {
            engine,
            seed,
            founded,
            keys,
            absent: u8::from(keys > 3 && random.below(2) == 0),
            healthy_turns: random.below(12),
            is_regular: !seed.is_multiple_of(2),
        }
    }

    fn start(&self, terms: &[&str]) -> Network {
        let seats = match self.engine {
            "pos" => "epoch_slots = 4\nmax_validators",
            _ => "jail_needs_quorum = true\nseats",
        };
        let bond = |seed| Bond {
            seed,
            amount_sat: 1_000_000_000 - u64::from(seed),
        };
        let founded = SealedSpec {
            engine: self.engine,
            rules: "coinbase_maturity = 1".to_owned(),
            settings: format!(
                "rules_version = 3\n{seats} = {}\nmin_bond_sat = 100_000_000\nunbonding_blocks = 10_000",
                self.founded
            ),
            time: 1_800_000_000,
            blocks: 24,
            bonds: (1..=self.keys).map(bond).collect(),
        };
        let mut terms = Vec::from_iter(terms.iter().map(ToString::to_string));
        terms.push(format!("seats={}", self.keys));
        let spec = founded
            .spec()
            .amended(Height(30), &terms)
            .expect("valid terms");
        let mut setup = Setup::new(2, self.seed);
        let (even, odd): (Vec<u8>, Vec<u8>) =
            (1..=self.keys - self.absent).partition(|key| key.is_multiple_of(2));
        setup.keys = vec![even, odd];
        Network::new(&Arc::new(BaseChain::of_spec(spec, 0)), setup)
    }

    /// Runs to the end of the slow period. Now and then a node restarts, and has to reach the same state as the other.
    fn run(&self, terms: &[&str]) -> Network {
        let (mut network, mut random) = (self.start(terms), Random::new(self.seed));
        network.run_to_slot(self.healthy_turns * u64::from(self.keys));
        for slot in 0..80 * u64::from(self.keys) {
            if random.below(40) == 0 {
                network.close(1);
                network.apply(&Step::Start(vec![1]));
            }
            let draw = if self.is_regular {
                slot
            } else {
                random.next_u64()
            };
            if draw.is_multiple_of(2) {
                network.apply(&Step::LoseDuties(vec![0, 1]));
            }
            network.run_to_slot(network.slot() + 1);
            network.apply(&Step::Heal);
        }
        network
    }
}

/// Returns the jailed keys. The list is ordered by stake, which falls from key 1 on.
fn jailed(network: &Network) -> Vec<u8> {
    let engine = network.node(0).expect("running").chain().engine();
    let validators = engine.validators(network.time()).expect("stake").validators;
    let keys = (1..).zip(validators);
    keys.filter_map(|(key, it)| matches!(it.state, ValidatorStatus::Jailed(_)).then_some(key))
        .collect()
}

#[test]
fn random_slow_periods_jail_only_absent_delegates() {
    for seed in synod_harness::sweep_seeds("SYNOD_SLOW_RUNS", 1..4) {
        for engine in ["dpos", "pos"] {
            let plan = SlowPlan::draw(engine, seed);
            let mut network = plan.run(&["recommended"]);
            let height = network.height(0);
            // The jail's window has 24 turns, and they count once they are final.
            network.run_to_slot(network.slot() + 40 * u64::from(plan.keys));
            let absent = (engine == "dpos" && plan.absent > 0).then_some(plan.keys);
            assert_eq!(jailed(&network), Vec::from_iter(absent), "{plan:?}");
            assert!(
                (0..2).all(|at| network.settled_height(at) > height),
                "{plan:?}"
            );
            assert_eq!(network.broken(), [], "{plan:?}");
        }
    }
}

#[test]
fn without_the_term_a_slow_period_still_jails_a_majority() {
    let mut plans = (1..=7).map(|seed| SlowPlan::draw("dpos", seed));
    assert!(plans.any(|plan| {
        let mut network = plan.run(&[]);
        let (slots, tip, settled) = (network.slot(), network.height(0), network.settled_height(0));
        // Misses count once they are final.
        network.run_to_slot(slots + 10 * u64::from(plan.keys));
        let jailed = jailed(&network);
        println!("{plan:?}: {slots} slots, tip {tip}, final {settled}; then jailed {jailed:?}");
        2 * jailed.len() > usize::from(plan.keys)
    }));
}
