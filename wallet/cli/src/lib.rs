//! The hot and watch-only wallet: command line, library and REST service.
//!
//! Files in the wallet directory: `NAME.wallet` (keystore) or `NAME.watch.json`, `NAME.sqlite`
//! (coins, history, payments; no secrets), and lock files beside them.
//!
//! May depend on: `synod-wallet-core`, `synod-wallet-offline` (for the commands that need no network),
//! BDK's Esplora client, sqlx; of the project's other crates `synod-api`, `synod-records` and `synod-service` only.
//! Must never depend on the ledger crates: each payment is a test of two independent implementations.

pub mod cli;
mod commands;
mod contract;
pub mod explorer;
mod holdings;
pub mod hot;
mod interrupt;
mod records;
pub mod recovery;
mod responses;
pub mod service;
mod staking;
pub mod store;
mod sweep;
