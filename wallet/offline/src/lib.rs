//! Wallet functions that need no network: the wallet directory, passwords, backups, exit codes and the offline commands.
//!
//! `synod-wallet-cold` consists of these commands. `synod-wallet` and the wallet service add a database and an explorer.
//!
//! Files in the wallet directory: `NAME.wallet` (keystore, see `synod-wallet-core`), `.NAME.wallet.lock`, and
//! `NAME.contracts` with the contracts that the wallet has a key in. Tasks, ports: none.
//!
//! May depend on: `synod-input`, `synod-wallet-core`, clap, and small crates for prompts, tables, QR codes and JSON.
//! Must never depend on anything that can open a socket; a test of `synod-wallet-cold` checks the dependency tree.
//! Hardware signers are accessed through a child process (`signer`), and only by the commands that need one.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod backup;
pub mod cli;
pub mod commands;
pub mod exit;
pub mod hints;
pub mod home;
pub mod io;
pub mod output;
pub mod password;
mod secret_prompt;
pub mod signer;

pub use synod_cli_output::{help, wrap};
