//! Payment channels: a Lightning node as a service, and its command line.
//!
//! `run` is the service: it follows one explorer, speaks to other nodes on port 9735, and answers REST on port 9336. All other
//! commands ask a running service. Files in the data directory: `seed` (the keys), `token`, `url` (where REST answers),
//! `channels/` (the library's database), `events.log`. One more file lies beside the directory, see [`witness`].
//!
//! The node itself is the library `ldk-node`, unmodified. All that it says to other nodes goes through [`relay`], all that it
//! asks the explorer through [`publish`].
//!
//! May depend on: `synod-api`, `synod-service`. Must never know: the ledger's own code, how a node stores.

mod answer;
mod app;
mod balance;
mod chain;
mod cli;
mod commands;
mod config;
mod confirmed;
mod events;
mod follow;
mod http;
mod invoices;
mod keys;
mod log;
mod metrics;
mod outbox;
mod panic;
mod poll;
mod proxy;
mod publish;
mod reconnect;
mod relay;
mod requests;
mod saved;
mod start;
mod state;
mod store;
mod witness;

fn main() -> std::process::ExitCode {
    cli::run()
}
