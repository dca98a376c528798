//! A deterministic network simulator, and the commands `synod sim`, `attack` and `compare` built on it.
//!
//! Every node is a real node core with its engine, ledger and mempool, and all run in one thread. Only links, disks
//! and clocks are simulated ([`Setup`]). The same seed gives the same run on every machine, as its [`Digest`] shows.
//! The invariants of [`Violation`] are checked after each event.
//!
//! | module | what it does |
//! |---|---|
//! | `network` | the nodes and the event loop |
//! | `links`, `disk` | latency, message loss, power cuts, full and slow disks |
//! | `plan`, `case` | faults and whole runs, as text |
//! | `fault_plans`, `search` | random faults, and shrinking of a failing run |
//! | `trace` | the messages and states of a run, as text and as a page |
//! | `commands` | the command line |
//!
//! Depends on the core crates and the test kit. Nothing that runs a real network may depend on it.
#![allow(
    clippy::cast_sign_loss,
    reason = "times, shares and counts are never negative here"
)]

mod attacks;
mod base_chain;
mod case;
pub mod commands;
mod compare;
mod digest;
mod disk;
mod double_spend;
mod fault_plans;
mod full_block;
mod links;
mod literature;
mod machine;
mod network;
mod packet;
mod plan;
mod progress;
pub mod published;
mod queue;
mod race;
mod random;
mod report;
mod rules;
mod search;
mod selfish;
mod setup;
mod signing;
mod staking_run;
mod tolerance;
mod trace;
mod validator;
mod violation;

pub use attacks::{
    CoinAge, Equivocation, LeaderDelay, LongRange, Partition, Sybil, delay_leaders, equivocate,
    hoard_coin_age, long_range, partition, sybil,
};
pub use base_chain::BaseChain;
pub use case::{Case, ParseCaseError};
pub use compare::{Column, Comparison, Growth, Value};
pub use digest::Digest;
pub use double_spend::{DoubleSpend, DoubleSpends, double_spend};
pub use links::Profile;
pub use literature::{Finding, literature};
pub use network::{Backup, History, Network};
pub use plan::stake::StakeStep;
pub use plan::{ParsePlanError, Plan, Step};
pub use queue::Micros;
pub use random::Random;
pub use report::{Arrival, CONFIRMATIONS, Payment, Report, Traffic};
pub use rules::Rules;
pub use search::{Found, search};
pub use selfish::{SelfishMining, mine_selfishly};
pub use setup::Setup;
pub use staking_run::{DelegatorShare, StakingRun};
pub use tolerance::{HashPower, Strategy, Threshold, Tolerance, divided, tolerance};
pub use violation::{Broken, Violation};
