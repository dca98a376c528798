//! Whole Synod networks in one process: nodes, miner, explorer and wallet service, on loopback,
//! over SQLite files in one data directory; and the commands that control a running network.
//!
//! It links every service and runs it as a task, configured as a separate process would be; only Lightning nodes are
//! child processes. The services talk to each other over REST, but this crate also reaches into them. For example, it
//! calls the open wallets, holds `ExplorerHandle` and `MinerHandle`, gives the nodes their first blocks, sets their
//! clock, and knows which files each service keeps.
//!
//! `up` runs a network, and `rest` is its control API. Both use `control`, which has the commands, and all three use
//! `data_dir`. `tests/synod/layers.rs` checks that `control` and `data_dir` import nothing above them.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod caught_panics;
pub mod cli;
pub mod compat;
pub mod control;
mod data_dir;
mod defaults;
pub mod doctor;
mod duration;
pub mod failure;
pub mod health;
mod lab;
pub mod manuals;
mod nigiri;
pub mod output;
mod polling;
mod process;
pub mod rest;
pub mod scenario;
mod text_file;
pub mod top;
mod unix_time;
pub mod up;
mod wallet;
