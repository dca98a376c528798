//! The wallet service of a network, and the wallet that its faucet pays from.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use synod_service::DataDir;
use synod_wallet_core::keys::ScriptKind;
use synod_wallet_service::{self as service, Config, Wallets};
use tokio::net::TcpListener;

use super::args::UpArgs;
use super::group::Group;
use super::listeners::url;
use super::memory::ServiceMemory;
use super::token;
use crate::layout::FAUCET_WALLET;

/// How often wallets sync with the explorer.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// The wallets of a network, before they are served.
pub(super) struct WalletService {
    config: Config,
    pub(super) wallets: Arc<Wallets>,
}

impl WalletService {
    /// Opens the wallets of a data directory, and those that the arguments unlock.
    ///
    /// # Errors
    /// The directory cannot be used, or a password is wrong.
    pub(super) async fn open(
        args: &UpArgs,
        data: &DataDir,
        memory: &ServiceMemory,
        esplora_url: &str,
    ) -> Result<Self> {
        let folder = data.join("wallet");
        let mut config = Config::new(folder.join("wallets"), folder);
        config.idempotency_keys = memory.idempotency_keys(&config.data_dir);
        config.explorer = esplora_url.to_owned();
        config.sync_interval = SYNC_INTERVAL;
        config.unlock.clone_from(&args.unlock);
        config
            .access
            .allowed_origins
            .clone_from(&args.allowed_origin);
        let wallets = service::open_wallets(&config).await?;
        Ok(Self { config, wallets })
    }

    /// Opens the faucet's wallet and returns an address of it.
    ///
    /// # Errors
    /// The seed gives no keys, or the wallet cannot be stored.
    pub(super) async fn faucet_address(&self, seed: &[u8; 32]) -> Result<String> {
        let opened = self
            .wallets
            .open_from_seed(FAUCET_WALLET, seed, ScriptKind::Wpkh);
        let address = opened.await?.hot().unused_address().await?;
        Ok(address.address.to_string())
    }

    /// Serves the wallets; returns the service's URL and token.
    ///
    /// # Errors
    /// The token cannot be read or made.
    pub(super) fn start(
        self,
        data: &DataDir,
        listener: TcpListener,
        group: &mut Group,
    ) -> Result<(String, String)> {
        let folder = data.join("wallet");
        std::fs::create_dir_all(&folder)?;
        let token = token::of_service(data.path(), &folder.join(service::TOKEN_FILE))?;
        let url = url(&listener)?;
        let stop = group.stop.clone();
        group.spawn(
            async move { Ok(service::run(&self.config, self.wallets, listener, stop).await?) },
        );
        Ok((url, token.reveal().to_owned()))
    }
}
