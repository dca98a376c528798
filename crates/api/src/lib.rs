//! Request and response bodies, error codes and the typed client of every service.
//!
//! The types here are what travels: plain data with `serde` and OpenAPI schemas. Requests refuse
//! fields that they do not know; responses stay open, so that an older client reads a newer
//! service. Text that has exactly one form (hashes, amounts) is parsed at this edge and cannot
//! hold anything else afterwards.
//!
//! ```
//! use synod_api::faucet::FaucetRequest;
//!
//! let body = r#"{"address": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "amount_sat": 50000}"#;
//! let request: FaucetRequest = serde_json::from_str(body)?;
//! assert_eq!(request.amount.to_sat(), 50_000);
//!
//! // More than 21 million coins is not an amount.
//! assert!(serde_json::from_str::<FaucetRequest>(&body.replace("50000", "2100000000000001")).is_err());
//! # Ok::<(), serde_json::Error>(())
//! ```
//!
//! May depend on: `synod-input`, `synod-payment-text`. Must never know: ledger types, how a service works inside.

pub mod amount;
pub mod changes;
pub mod client;
pub mod control;
pub mod endpoints;
pub mod explorer;
pub mod faucet;
pub mod file;
pub mod hex;
pub mod import;
pub mod lightning;
pub mod message;
pub mod miner;
pub mod node;
pub mod p2p;
pub mod payment_text;
pub mod payout;
pub mod problem;
pub mod proof;
pub mod records;
pub mod stake;
pub mod sync;
pub mod taproot_coins;
pub mod validator;
pub mod wallet;

pub use amount::AmountSat;
pub use client::{
    ClientError, ControlClient, ExplorerClient, LightningClient, MinerClient, NodeClient,
    ValidatorClient, WalletClient,
};
pub use hex::{
    BitsHex, FormatError, HashHex, HexBytes, KeyHashHex, MerkleNodeHex, NodeIdHex, NonceHex,
    NumberHex,
};
pub use payout::{LaterPayout, Payout};
pub use problem::Problem;

/// The port that a node listens on; further nodes of one machine take 9340, 9350 and so on.
pub const NODE_PORT: u16 = 9330;
/// The port that the miner listens on.
pub const MINER_PORT: u16 = 9331;
/// The port that the explorer listens on.
pub const EXPLORER_PORT: u16 = 9332;
/// The port that the wallet service listens on.
pub const WALLET_PORT: u16 = 9333;
/// The port that the validator listens on; a remote signer takes it too.
pub const VALIDATOR_PORT: u16 = 9334;
/// The port where the explorer serves the Esplora API at the bare root.
pub const ESPLORA_PORT: u16 = 9335;
/// The port that the Lightning service listens on; further ones of one machine take 9346, 9356 and so on.
pub const LIGHTNING_PORT: u16 = 9336;
/// The port where other Lightning nodes connect.
pub const LIGHTNING_PEER_PORT: u16 = 9735;
/// The port of the control plane of `synod up`.
pub const CONTROL_PORT: u16 = 9339;
/// The port where `synod up --listen` serves all HTTP services.
pub const SHARED_PORT: u16 = 9300;
