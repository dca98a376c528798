//! The validator service: seals (signs) blocks and signs votes, under slashing protection.
//!
//! It requests the duties of its keys from its nodes ([`run`]), checks each against a protection
//! database ([`protection`]), signs it, and posts the block or vote to all nodes. The keys are in
//! this process or in a remote signer ([`run_signer`]), which then has the database. The default
//! port is 9334. Files in the data directory: `lock`, `token`, `protection.sqlite`, `keys/*.key`,
//! `founder-keys/` for keys that have no chain yet, `unsent/` for blocks that no node has accepted
//! yet, and `restoring` during a restore. Next to that directory is `<data>.high-water`, which
//! detects a rollback of the database.
//!
//! Tasks of [`run`]: one fetches and performs duties while it monitors nodes and keys, one serves
//! REST, one shows the status line. At shutdown a signature may be stored but not yet sent; after a
//! restart, the same request returns it again.
//!
//! May depend on: `synod-input`, `synod-primitives`, `synod-seal`, `synod-keyfile`, `synod-schema`, `synod-api`,
//! `synod-service`. Must never know: coins, the leader schedule, the node's storage.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod app;
pub mod cli;
mod clock;
mod data_files;
mod http;
mod key_states;
pub mod keys;
mod metrics;
mod nodes;
pub mod protection;
mod restore;
mod signed_ahead;
pub mod signer;
mod state;
mod status_line;
mod unsent;
mod voting;
mod watch;
mod worker;

pub use app::{SignerConfig, ValidatorConfig, ValidatorError, run, run_signer};
pub use clock::Clock;
pub use data_files::{HIGH_WATER_SUFFIX, is_data_file};
pub use http::openapi;
pub use nodes::NodeEndpoint;
pub use watch::Doppelganger;
