//! Block validation over HTTP: results, cached results, activation heights, and crashes.

mod activations;
mod blocks;
mod kills;
mod kills_in_sync;
mod kills_over_rest;
mod large_blocks;
mod verdicts;
mod warnings;
