//! Descriptor wallets, the keystore and PSBTs, without any network code.
//!
//! This crate holds the wallet's security-critical logic: keys, descriptors, the encrypted keystore, PSBT review and signing.
//! The hot wallet (`synod-wallet`) and the cold wallet (`synod-wallet-cold`) are front ends to it.
//!
//! May depend on: BDK, rust-bitcoin and miniscript (as BDK re-exports them), `synod-input`, `synod-keyfile`, `synod-payment-text`, `synod-records`, `synod-references`. Must never depend on:
//! sockets, HTTP, SQL, an async runtime, or the project's ledger crates, so that every payment tests two independent implementations.
//!
//! Time is passed in as a parameter. Randomness (seed words, salts, nonces) comes only from the operating system.

pub mod amount;
pub mod codes;
pub mod contract;
pub mod dates;
pub mod definition;
pub mod descriptors;
mod error_kind;
pub mod extended_key;
pub mod keys;
pub mod keystore;
pub mod labels;
pub mod likeness;
pub mod message;
pub mod mnemonic;
pub mod payment_text;
pub mod psbt;
pub mod references;
pub mod signers;
pub mod stake;
pub mod stamp;
pub mod sweep;
pub mod text;
mod typing_error;
pub mod wallet;
pub mod watch_only;

pub use bdk_wallet;
pub use bdk_wallet::bitcoin;
pub use error_kind::ErrorKind;

/// Confirmations that a coinbase output needs if the network does not specify it: Bitcoin's value, which BDK also uses.
pub const USUAL_COINBASE_MATURITY: u32 = bitcoin::constants::COINBASE_MATURITY;

/// The only network that a Synod wallet ever speaks: every preset uses regtest's prefixes and coin type.
pub const NETWORK: bitcoin::Network = bitcoin::Network::Regtest;
