//! The miner against a stand-in for the node.

mod mining;
mod mining_settings;
mod requests;
mod support;
