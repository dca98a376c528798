//! Hot and watch-only wallets: their database, their explorer client, and the operations that the command line and the
//! wallet service share.
//!
//! # Parts
//!
//! [`hot::HotWallet`] is an open wallet: its coins in memory, its [`store`] and the locks that let several processes share both.
//!
//! | part | job |
//! |---|---|
//! | [`hot::Syncer`] | reads new blocks and transactions from the [`explorer`] |
//! | [`hot::Deliveries`] | submits stored transactions until the network has them, or never can |
//! | [`hot::Payouts`] | queues payouts and pays them in batches |
//! | [`hot::Accounts`] | lists deposits, withdrawals and their events |
//!
//! # Flow of a payment
//!
//! 1. A [`request::Request`] says what is wanted. If its key is paid already, the stored payment is the result.
//! 2. An [`hot::Order`] waits for the wallet's turn and selects coins. The caller can review the [`hot::Preview`].
//! 3. [`hot::Ready`] signs the transaction, and stores it before it is sent.
//! 4. [`hot::Paid`] says whether the network has it. If that is unknown, every sync submits it again.
//!
//! The stored [`store::PaymentState`] goes from `Signed` to `Broadcast`, or to `Failed` if the network rejects the transaction.
//! A PSBT that is signed elsewhere holds its coins as a `Draft`, until it is used or `Released`.
//!
//! # Terms
//!
//! | term | meaning |
//! |---|---|
//! | attempt | one transaction of a request; a retry or a fee bump is another |
//! | exposed attempt | one that a node may have, so that a retry must conflict with it |
//! | displaced attempt | one with a conflict in the mempool or a block |
//! | excluded attempt | one with a conflict that is final or has six confirmations |
//! | lost spend | a spend whose request a restore has lost; the API calls it unexplained |
//! | owed payout | one that the spendable coins have yet to pay |
//!
//! # Files and dependencies
//!
//! Files in the wallet directory: `NAME.wallet` (keystore) or `NAME.watch.json`, `NAME.sqlite`
//! (coins, history, payments and unencrypted webhook secrets; no private keys), and lock files beside them.
//!
//! May depend on: `synod-wallet-core`, `synod-wallet-offline` (for wallet files and exit codes),
//! BDK's Esplora client, sqlx; of the project's other crates `synod-api`, `synod-records` and `synod-service` only.
//! Must never depend on the ledger crates: each payment is a test of two independent implementations.

pub mod clock;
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
pub mod request;
pub mod reserves;
pub mod responses;
pub mod staking;
pub mod store;
pub mod sweep;
