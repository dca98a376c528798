//! Whole Synod networks in one process: nodes, miner, explorer and wallet service, on loopback,
//! over SQLite files in one data directory; and the commands that control a running network.
//!
//! Depends on every service's `run(config)`. Must never know how a service works inside: what
//! runs here also runs as separate processes.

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
