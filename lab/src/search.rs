//! Randomized search for a run that violates an invariant, and shrinking of that run.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base_chain::BaseChain;
use crate::case::Case;
use crate::fault_plans;
use crate::plan::Plan;
use crate::violation::Violation;

/// A run that violates an invariant.
#[derive(Clone, Debug)]
pub struct Found {
    /// The run, after shrinking.
    pub case: Case,
    /// The first violation in it.
    pub violation: Violation,
    /// The number of steps before shrinking.
    pub steps_before: usize,
}

/// Tries `runs` random fault plans with consecutive seeds; returns the first run that violates an invariant,
/// without the faults that it does not need.
///
/// Every run has `byzantine` Byzantine members. With `None` some runs have them, up to as many as the engine
/// tolerates. `on_run` is given the status of the search before each run.
#[must_use]
pub fn search(
    start: &Case,
    byzantine: Option<u8>,
    runs: u64,
    mut on_run: impl FnMut(String),
) -> Option<Found> {
    let mut runner = Runner::default();
    (0..runs).find_map(|run| {
        on_run(format!("run {} of {runs}", run + 1));
        let mut case = Case {
            seed: start.seed.wrapping_add(run),
            ..start.clone()
        };
        // Blocks 1 to 37 fall within the faults of both short and long runs.
        case.amend = start.amend.map(|_| 1 + ((case.seed % 7) as u32).pow(2));
        let drawn = fault_plans::draw(&case, byzantine);
        let faults = drawn.faults.len();
        case.byzantine = drawn.byzantine;
        case.plan = Plan([drawn.faults, drawn.healing].concat());
        let violation = runner.first_violation(&case)?;
        Some(runner.shrink(case, violation, faults, &mut on_run))
    })
}

/// Runs cases of one engine and size. Those with the same coins and amendment share their first blocks.
#[derive(Default)]
struct Runner(BTreeMap<(u32, Option<u32>), Arc<BaseChain>>);

impl Runner {
    fn first_violation(&mut self, case: &Case) -> Option<Violation> {
        let base = self
            .0
            .entry((case.coins(), case.amend))
            .or_insert_with(|| case.base());
        let report = case.start_on(base).finish();
        report.broken.into_iter().next().map(|(_, it)| it)
    }

    /// Removes steps among the first `faults` as long as the same invariant is violated. The steps after them
    /// heal the network: without those any run would be stuck.
    fn shrink(
        &mut self,
        mut case: Case,
        mut violation: Violation,
        faults: usize,
        mut on_run: impl FnMut(String),
    ) -> Found {
        let steps_before = case.plan.0.len();
        for at in (0..faults).rev() {
            on_run(format!(
                "seed {} fails; shrinking it, step {} of {faults}",
                case.seed,
                faults - at
            ));
            let mut shorter = case.clone();
            shorter.plan.0.remove(at);
            let found = self.first_violation(&shorter);
            if let Some(same) = found.filter(|it| it.name() == violation.name()) {
                (case, violation) = (shorter, same);
            }
        }
        Found {
            case,
            violation,
            steps_before,
        }
    }
}
