//! The JSON-RPC service in front of a node in this process.
//!
//! Results are read as the types of `corepc-types`, which reject unknown fields. Expected values come from
//! Bitcoin Core's regtest chain and test suite, or are computed with rust-bitcoin.

mod blocks;
mod envelope;
mod mempool;
mod mining;
mod requests;
mod support;
mod transactions;
mod zmq;
