//! A private Synod network for each test: nodes, miner, explorer and wallets on free ports, in one process.
//!
//! ```no_run
//! # async fn example() -> Result<(), synod_client::NetworkError> {
//! use synod_client::Network;
//!
//! let network = Network::for_test().nodes(3).start().await?;
//! let shop = network.funded_wallet("shop", 100_000).await?;
//! let txid = network.faucet(&shop.address, 50_000).await?;
//! network.mine(1).await?;
//! network.reorg(1, &[txid]).await?;
//! # Ok(())
//! # }
//! ```
//!
//! May depend on: the clients of the services. Must never know how a service works: it starts the program `synod`.

mod builder;
mod error;
mod network;
mod process;

pub use builder::NetworkBuilder;
pub use error::NetworkError;
pub use network::{FundedWallet, Network, WALLET_PASSPHRASE};
pub use synod_api as api;
