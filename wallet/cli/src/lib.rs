//! The command line of the hot and watch-only wallet, over `synod-wallet-hot`; `serve` runs `synod-wallet-service`.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod cli;
mod commands;
pub mod failure;
pub mod help;
mod interrupt;
pub mod network;
mod opened;
pub mod resolve;

pub use synod_wallet_offline::io::confirm;
