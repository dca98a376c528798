//! The routes that read the chain and the mempool.

mod blocks;
mod branches;
mod chain;
mod mempool;
mod questions;
mod templates;
mod transactions;
