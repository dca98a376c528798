//! The selection of batches and sweeps, enumerated and checked against the real builder, review and signer.
//!
//! CI runs a fixed sample. `SYNOD_BATCH_PERCENT` sets another share of the cases, and `SYNOD_SWEEP_SEED` chooses which.

mod batches;
mod references;
mod sweeps;
mod world;

use std::{collections::BTreeMap, fmt::Debug};

use self::world::{Coins, Extra, Fees, Kind, Setup};

/// How often each outcome occurred, and the first case of each violation.
#[derive(Default)]
struct Tally {
    case: String,
    outcomes: BTreeMap<String, usize>,
    violations: BTreeMap<String, (usize, String)>,
}

impl Tally {
    fn count(&mut self, outcome: impl Into<String>) {
        *self.outcomes.entry(outcome.into()).or_default() += 1;
    }

    fn require(&mut self, holds: bool, property: &str) {
        if !holds {
            let first = || (0, self.case.clone());
            self.violations
                .entry(property.to_owned())
                .or_insert_with(first)
                .0 += 1;
        }
    }

    /// Checks each case, and fails if one violates a property or an expected outcome never occurs.
    fn run<C: Debug>(cases: &[C], expected: &[&str], check: impl Fn(&C, &mut Self)) {
        let mut tally = Self::default();
        for case in cases {
            tally.case = format!("{case:?}");
            check(case, &mut tally);
        }
        println!("{} cases: {:#?}", cases.len(), tally.outcomes);
        assert!(tally.violations.is_empty(), "{:#?}", tally.violations);
        for outcome in expected {
            assert!(
                tally.outcomes.contains_key(*outcome),
                "no case has {outcome}"
            );
        }
    }
}

/// Returns the cases of this run, the simplest first; in CI, `ci_count` of them.
fn sample<C>(cases: Vec<C>, ci_count: usize) -> Vec<C> {
    /// It divides no number of cases, so multiplying by it permutes them across all dimensions.
    const PRIME: usize = 2_654_435_761;
    let number = |name| {
        std::env::var(name)
            .ok()
            .map(|it| it.parse::<usize>().expect("a number"))
    };
    let total = cases.len();
    let (count, part) = match number("SYNOD_BATCH_PERCENT") {
        Some(percent) => (
            (total * percent).div_ceil(100).max(ci_count),
            number("SYNOD_SWEEP_SEED").unwrap_or(0),
        ),
        None => (ci_count, 0),
    };
    // Consecutive seeds take consecutive parts.
    let is_taken = |position: usize| (position * PRIME + part % total * count) % total < count;
    let numbered = cases.into_iter().enumerate();
    numbered
        .filter_map(|(position, case)| is_taken(position).then_some(case))
        .collect()
}

/// Returns the product of the dimensions of a wallet.
fn setups(kinds: &[Kind], coins: &[Coins], extras: &[Extra], fees: &[Fees]) -> Vec<Setup> {
    let mut setups = Vec::new();
    for &coins in coins {
        for &extra in extras {
            for &kind in kinds {
                setups.extend(fees.iter().map(|&fees| Setup {
                    kind,
                    coins,
                    extra,
                    fees,
                }));
            }
        }
    }
    setups
}
