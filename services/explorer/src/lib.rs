//! The explorer service: an index that follows a node, the Esplora API and pages.
//!
//! [`run`] follows one of its nodes over REST, and changes to another if that one fails. It
//! keeps an index of its chain in `explorer.sqlite` in
//! the data directory and its mempool in memory, and serves both on two listeners: everything on
//! the first, the Esplora API at the bare root on the second. An optional third one serves the
//! Electrum protocol. Every response comes from one snapshot of index and mempool. At shutdown it
//! finishes open requests and closes the index; the next start resumes from there.
//!
//! ARCHITECTURE.md describes its layers: `state`, `views`, `actions`, and on top one module for each interface.
//!
//! May depend on: `synod-explorer-index`, `synod-api`, `synod-service`, `synod-primitives`, `synod-script`, `synod-seal`.
//! Must never know: the node's database, ledger rules, keys.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod actions;
mod app;
mod document;
mod electrum;
mod error;
mod esplora;
mod export;
mod index_file;
mod instance;
mod pages;
mod proxy;
mod settings;
mod site;
mod state;
mod texts;
mod truncation;
mod v1;
mod views;
mod visitors;
mod webhooks;

pub use app::{Listeners, openapi, run};
pub use error::ExplorerError;
pub use index_file::is_data_file;
pub use instance::NetworkInstance;
pub use settings::Arguments;
pub use state::config::ElectrumConfig;
pub use state::config::{ExplorerConfig, TOKEN_FILE};
pub use state::console::{Console, Operator, Producer, ProducerClient};
pub use state::faucet::{Faucet, WalletFaucet};
pub use state::handle::ExplorerHandle;
pub use synod_api::node::Retarget;
pub use synod_explorer_index::follow::{IdentityError, LiveEvent};
pub use synod_explorer_index::names::Names;
