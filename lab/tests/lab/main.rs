//! Simulated networks: faults, attacks, comparisons and replays.

mod attacks;
mod compare;
mod exercises;
mod finality;
mod members;
mod networks;
mod recovery;
mod replay;
mod restarts;
mod slow_periods;
mod stake;
mod varied_exercises;
mod varied_plans;
