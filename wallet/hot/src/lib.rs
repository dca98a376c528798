//! Hot and watch-only wallets: their database, their explorer client, and the operations that the command line and the
//! wallet service share.
//!
//! Files in the wallet directory: `NAME.wallet` (keystore) or `NAME.watch.json`, `NAME.sqlite`
//! (coins, history, payments and unencrypted webhook secrets; no private keys), and lock files beside them.
//!
//! May depend on: `synod-wallet-core`, `synod-wallet-offline` (for wallet files and exit codes),
//! BDK's Esplora client, sqlx; of the project's other crates `synod-api`, `synod-records` and `synod-service` only.
//! Must never depend on the ledger crates: each payment is a test of two independent implementations.

pub mod contract;
pub mod explorer;
pub mod failure;
pub mod history;
pub mod holdings;
pub mod hot;
pub mod inputs;
pub mod manage;
pub mod records;
pub mod recovery;
pub mod reserves;
pub mod responses;
pub mod staking;
pub mod store;
pub mod sweep;
