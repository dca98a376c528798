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
//! 1. A [`request::ParsedPayment`] has the [`request::Request`] that is stored. If its key is paid already, the stored payment
//!    is the result.
//! 2. An [`hot::Order`] waits for the wallet's turn, selects coins, and gets its permit from [`decide`]. The caller can review the [`hot::Preview`].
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
//! | request | what a caller has asked for, usually under an idempotency key |
//! | payout | a request that waits in the queue |
//! | batch | the transaction that pays several payouts |
//! | withdrawal | an outgoing payment other than a batch, with all its attempts |
//! | owed payout | a payout that the spendable coins have yet to pay |
//! | turn | the exclusive right to select coins and to broadcast |
//! | irreversible | in a final block or, under an engine without finality, in one with six confirmations ([`finality`]) |
//! | settled history | the transactions up to the checkpoint, which are read from the database on demand |
//!
//! An *attempt* is one transaction of a request. A retry or a fee bump is another attempt.
//!
//! | an attempt is | if |
//! |---|---|
//! | undelivered | the wallet keeps sending it, and the network lacks it |
//! | obstructed | a conflict, a stale coinbase or a missing ancestor prevents its submission |
//! | ended | the wallet no longer sends it; an `Ending` says how a delivery has ended |
//! | void | it is never sent again although nobody abandoned it, for example because its parent was replaced. The database and released messages call that `lost` |
//! | exposed | a node may have it and it can confirm, so a retry must conflict with it |
//! | displaced | it has a conflict in the mempool or in a block |
//! | excluded | it has an irreversible conflict, so it cannot confirm |
//!
//! A restored wallet finds transactions that it has no request for.
//!
//! | term | meaning |
//! |---|---|
//! | lost spend | a spend of the wallet's coins without a stored request |
//! | unexplained spend | a lost spend that a sync has detected, and that blocks the requests that it may have paid |
//! | duplicate spend | an unexplained spend that pays the same as an earlier attempt, which is undelivered or has ended |
//! | presumed sweep | an unexplained spend to the sweep's target, which raises no alert |
//! | claim | to make a lost spend an attempt of a repeated request |
//! | dismiss | to declare that a lost spend has paid no request |
//!
//! # Errors
//!
//! Each topic has an error enum, whose variants have a stable `code()` and a `kind()`. The command line maps the
//! [kinds](synod_wallet_core::ErrorKind) to exit codes, and the service maps them to HTTP statuses. Each adds its own hints.
//!
//! # Files and dependencies
//!
//! Files in the wallet directory: `NAME.wallet` (keystore) or `NAME.watch.json`, `NAME.sqlite`
//! (coins, history, payments and unencrypted webhook secrets; no private keys), its [marker], and lock files beside them.
//!
//! Imports point one way: `store`, `history` and `explorer` use nothing of `hot`.
//!
//! May depend on: `synod-input`, `synod-wallet-core`, `synod-wallet-rules`, `synod-wallet-offline` (for wallet files),
//! BDK's Esplora client, sqlx; of the project's other crates `synod-api`, `synod-records` and `synod-service` only.
//! Must never depend on the ledger crates: each payment is a test of two independent implementations.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod clock;
pub mod contract;
pub mod explorer;
pub mod finality;
pub mod history;
pub mod holdings;
pub mod hot;
pub mod inputs;
pub mod manage;
pub mod marker;
mod progress;
pub mod reads;
pub mod records;
pub mod recovery;
pub mod reserves;
pub mod responses;
pub mod staking;
pub mod store;
pub mod sweep;

pub use synod_wallet_rules::{decide, request, restore::Restore};
