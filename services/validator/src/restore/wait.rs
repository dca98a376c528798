//! How long a restore waits for a final block after its *cutoff*, the last slot that the lost
//! machine can have signed.
//!
//! Finality takes a few *cycles*, in which each validator signs once. Under `pos` a cycle is an epoch. Under `dpos` it has a
//! slot for each delegate, which can be far more than a round has: rounds keep their length when seats are added.

use super::Cutoff;

/// The timeout of the wait for a final block, in cycles (periods in which each validator signs
/// once). The wait usually takes less than three.
const MAX_WAIT_CYCLES: u64 = 10;
/// Finality counts as stalled if the last final block is older than this many cycles (periods in
/// which each validator signs once).
const MAX_LAG_CYCLES: u64 = 4;

/// The chain as the node reports it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Observation {
    /// The slot of the node's clock.
    pub(crate) slot: u64,
    /// The slot of the last final block.
    pub(crate) final_slot: u64,
    /// The slots of an epoch or round.
    pub(crate) epoch_slots: u64,
    /// The delegates with a seat; `None` under `pos`.
    pub(crate) delegates: Option<u64>,
    /// Whether the restored keys have a third or more of the seats or the stake.
    pub(crate) has_third: bool,
}

/// How the wait ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    /// A block is final whose slot is after the last one that the lost machine can have signed.
    Final,
    /// Finality has stalled, and the restored keys have enough weight to be the cause.
    KeysNeeded,
    /// No block after the cutoff has become final in time.
    TimedOut,
}

/// Tracks a restore's wait for a final block after its cutoff.
pub(crate) struct FinalityWait {
    cutoff: Cutoff,
    /// The longest cycle seen so far. If seats are removed, earlier blocks still need the votes of
    /// the larger set.
    cycle_slots: u64,
}

impl FinalityWait {
    pub(crate) fn new(cutoff: Cutoff) -> Self {
        Self {
            cutoff,
            cycle_slots: 1,
        }
    }

    /// Checks the latest state of the chain. Returns whether a block after the cutoff is final or
    /// the wait has failed; `None` to keep waiting.
    pub(crate) fn observe(&mut self, now: Observation) -> Option<Outcome> {
        let cycle_slots = now.delegates.unwrap_or(now.epoch_slots);
        self.cycle_slots = self.cycle_slots.max(cycle_slots);
        let waited = now.slot.saturating_sub(self.cutoff.slot);
        let lag = now.slot.saturating_sub(now.final_slot);
        let has_stopped = lag > self.cycle_slots.saturating_mul(MAX_LAG_CYCLES);
        let longest = self.cycle_slots.max(now.epoch_slots);
        if now.final_slot > self.cutoff.slot {
            Some(Outcome::Final)
        // Holding a third is not enough, because a new delegate has a seat before it has a vote, so
        // finality must have stalled too. Also wait until the cutoff has passed: a node that has
        // just started may not know that it is behind.
        } else if now.has_third && has_stopped && waited > 0 {
            Some(Outcome::KeysNeeded)
        } else {
            (waited > longest.saturating_mul(MAX_WAIT_CYCLES)).then_some(Outcome::TimedOut)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_000;
    const SIZES: [u64; 12] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 25, 101, 202];

    /// Iterates over the small networks, each with the slots of its cycle.
    fn networks() -> impl Iterator<Item = (Observation, u64)> {
        let delegates = || SIZES.map(Some).into_iter().chain([None]);
        let shapes = SIZES
            .into_iter()
            .flat_map(move |slots| delegates().map(move |it| (slots, it)));
        shapes.flat_map(|(epoch_slots, delegates)| {
            [false, true].map(|has_third| {
                let network = Observation {
                    slot: START,
                    final_slot: START,
                    epoch_slots,
                    delegates,
                    has_third,
                };
                (network, delegates.unwrap_or(epoch_slots))
            })
        })
    }

    /// Returns the outcome and the slots that it takes, given the observation in each slot.
    fn restore(network: Observation, at: impl Fn(u64) -> Observation) -> (Outcome, u64) {
        let mut wait = FinalityWait::new(Cutoff::after(START, network.epoch_slots));
        let outcome = |slot| {
            Some((
                wait.observe(Observation { slot, ..at(slot) })?,
                slot - START,
            ))
        };
        (START..10 * START)
            .find_map(outcome)
            .expect("every wait ends")
    }

    #[test]
    fn a_restore_succeeds_while_finality_works() {
        for (network, cycle) in networks() {
            for lag in [0, 1, cycle, 2 * cycle, 4 * cycle] {
                // Either the number of seats stays the same, or it drops to one during the wait.
                for later in [network.delegates, network.delegates.map(|_| 1)] {
                    let (outcome, _) = restore(network, |slot| Observation {
                        final_slot: slot - lag,
                        delegates: if slot == START {
                            network.delegates
                        } else {
                            later
                        },
                        ..network
                    });
                    assert_eq!(outcome, Outcome::Final, "{network:?}, lag {lag}, {later:?}");
                }
            }
        }
    }

    #[test]
    fn a_restore_fails_in_time_when_finality_has_stopped() {
        for (network, cycle) in networks() {
            for age in [0, 1, 4 * cycle, START] {
                let final_slot = START - age;
                let ended = restore(network, |_| Observation {
                    final_slot,
                    ..network
                });
                // The cutoff is two slots after the start.
                let expected = if network.has_third {
                    (
                        Outcome::KeysNeeded,
                        (4 * cycle + 1).saturating_sub(age).max(3),
                    )
                } else {
                    (Outcome::TimedOut, 10 * cycle.max(network.epoch_slots) + 3)
                };
                assert_eq!(ended, expected, "{network:?}, stopped {age} slots ago");
            }
        }
    }
}
