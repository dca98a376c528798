//! The explorer's index: follows a node, stores its chain in a database and its mempool in memory, and serves queries
//! over both from one snapshot.
//!
//! `synod-explorer` renders the results as JSON and pages.
//!
//! May depend on: `synod-api`, `synod-service`, `synod-schema`, `synod-primitives`, `synod-script`, `synod-seal`,
//! `synod-records`, `synod-references`, `synod-webhooks`.
//! Must never know: routes and pages, the node's database, ledger rules, keys.

mod cache;
pub mod clock;
pub mod explore;
pub mod feed;
pub mod follow;
pub mod index;
pub mod kv;
pub mod lightning;
pub mod names;
pub mod node;
pub mod offload;
pub mod pool;
pub mod reward;
pub mod snapshot;
pub mod stake;
pub mod statistics;
pub mod store;
mod terms;
pub mod text;

/// The network whose addresses are read and written: all our networks use regtest's prefixes.
pub const ADDRESSES: synod_script::Network = synod_script::Network::Regtest;
