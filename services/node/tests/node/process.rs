//! The node program in child processes: commands, block validation, crashes and disk faults.

mod check_record;
mod compose;
mod config;
mod consensus;
mod create_network;
mod dashboard;
mod deep_forks;
mod disk;
mod import;
mod limits;
mod members;
mod operate;
mod pruning;
mod reasons;
mod recovery;
mod repair;
mod restart;
mod snapshot;
mod support;
