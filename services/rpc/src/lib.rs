//! The JSON-RPC service: Bitcoin Core 28.1's RPC and ZMQ interfaces over Synod's REST APIs.
//!
//! A request passes through `http` (authentication, limits), `envelope` (the two JSON-RPC dialects,
//! batches), `table` (the method and its parameters) and a handler in `methods` or `wallet`, which
//! calls the node or the wallet service. Port 18443 by default.
//!
//! May depend on: `synod-api`, `synod-service`, and the script interpreter to verify what it signs.
//! Must never know: block and mempool rules, chain state, how a node stores.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod amount;
mod app;
mod auth;
mod call;
mod config;
mod context;
mod descriptor;
mod envelope;
mod error;
#[doc(hidden)]
pub mod fuzz;
mod host;
mod http;
mod json;
mod methods;
mod notify;
mod psbt;
mod render;
mod rest;
mod settings;
mod signing;
mod table;
mod wallet;
mod zmq;

pub use app::run;
pub use auth::{Credential, CredentialError};
pub use config::{Config, PEER_PORT, RPC_PORT, USER_AGENT};
pub use error::ServiceError;
pub use host::{host_and_port, http_url};
pub use ipnet::IpNet;
pub use notify::Notifier;
pub use settings::{Arguments, Settings};
pub use table::{Method, find_method};
pub use wallet::{AddressType, FixedFeeRates, WalletSettings};
pub use zmq::{ZmqEndpoint, ZmqState, ZmqTopic};
