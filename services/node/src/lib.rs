//! The node service: a node core over a store, its peers, and a REST API for clients.
//!
//! Ports: 9330 (`--listen`), and with `--peer-listen` one for peers only. Files in the data
//! directory: `node.sqlite` with its write-ahead log, `tip.mark`, `lock`, `peers.json`,
//! `mempool.dat` and `mempool.log`, `coins.digest`, `events.log` with the one before it, and
//! `token`, the operator's bearer token. On shutdown requests end first, then peer sessions, then
//! the chain thread, which writes the changed coins, so that the next start replays nothing.
//!
//! | folder | job |
//! |---|---|
//! | [`app`] | opens, runs and stops a node |
//! | `tasks` | background tasks, one file each |
//! | [`chain`] | the thread that owns the node core, and its storage |
//! | [`stake`] | what proof of stake needs: duties of validators, votes, evidence |
//! | [`mining`] | block templates, and mining inside this process |
//! | [`peers`] | what the peer-to-peer protocol needs of this node |
//! | [`http`] | the REST routes |
//! | `read_barrier` | waits until a quorum of members confirms that the chain is current |
//! | `monitor` | warnings for the operator: halts, forks, lost peers, expiring certificates |
//! | `damage` | reports damaged data, and replaces damaged blocks |
//! | `events` | events of the chain as API clients and peers get them |
//! | [`mempool_store`], [`coin_stats`] | files that save a restart from losing or computing again |
//! | [`config`], [`tools`] | settings; commands such as `import` and `verify` |
//!
//! Depends on the core crates, store, gossip, api and service. Must never know keys, pages or
//! how a miner searches.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod amendments;
pub mod app;
mod atomic_file;
mod block_loss;
pub mod chain;
pub mod cli;
pub mod clock;
pub mod coin_stats;
pub mod config;
mod damage;
mod data_files;
mod events;
pub mod http;
mod locks;
mod long_reads;
pub mod mempool_store;
pub mod mining;
mod monitor;
pub mod peers;
mod read_barrier;
pub mod stake;
pub mod state;
mod tasks;
mod tls;
pub mod tools;

pub use app::{OpenedNode, open, run};
pub use config::{NodeConfig, RouteLimits};
pub use data_files::is_data_file;
pub use synod_mempool::{FeeRate, Policy};
