//! The routes that read the chain and the mempool.

mod blocks;
mod branches;
mod chain;
mod invalid_requests;
mod mempool;
mod templates;
mod transactions;
