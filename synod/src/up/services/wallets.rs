//! The wallet service of a network, and the wallet that its faucet pays from.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use synod_api::Payout;
use synod_api::endpoints::TokenEndpoint;
use synod_service::DataDir;
use synod_wallet::network::copies;
use synod_wallet_core::bdk_wallet::KeychainKind;
use synod_wallet_core::keys::{AccountKeys, ScriptKind};
use synod_wallet_service::{self as service, Clock, Config, LocalNetwork, Wallets};
use tokio::net::TcpListener;

use super::group::Group;
use super::seeded_wallets;
use crate::data_dir::layout::{WALLET, WALLETS};
use crate::data_dir::saved_options::Mine;
use crate::data_dir::{clock, instance, token};
use crate::defaults::FAUCET_WALLET;
use crate::up::network::Network;
use crate::up::network::memory::Start;
use crate::up::options::args::UpArgs;
use crate::up::ports::listeners::url;
use crate::up::producers::payout;

/// How often wallets sync with the explorer.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// The wallets of a network, before they are served.
pub(in crate::up) struct WalletService {
    config: Config,
    pub(in crate::up) wallets: Arc<Wallets>,
}

impl WalletService {
    /// Opens the wallets of a data directory, and those that the arguments unlock.
    ///
    /// # Errors
    /// The directory cannot be used, or a password is wrong.
    pub(in crate::up) async fn open(
        args: &UpArgs,
        data: &DataDir,
        network: &Network,
        esplora_url: &str,
    ) -> Result<Self> {
        let folder = data.join(WALLET);
        // The instance's file stands for the chain.
        instance::load(data.path())?;
        copies::follow_chain(&folder.join(WALLETS)).context("marking the wallets")?;
        let mut config = Config::new(folder.join(WALLETS), folder);
        config.explorer = esplora_url.to_owned();
        config.sync_interval = SYNC_INTERVAL;
        config.clock = Clock::of_network(clock::setting);
        config.local_network = LocalNetwork {
            is_test: args.test,
            is_manual: args.mine == Some(Mine::Manual),
        };
        config.unlock.clone_from(&args.unlock);
        config.access = args.http_settings().access(config.access);
        config.faults = network.memory.faults.clone().map(|it| it.wallet);
        let wallets = service::open_wallets(&config).await?;
        // A seed gives the same transactions in every release, so there the faucet spends its largest coin.
        if args.seed.is_none() {
            wallets.keep_payments_independent(FAUCET_WALLET);
        }
        Ok(Self { config, wallets })
    }

    /// Opens the faucet's wallet and the others of the network's seed; returns the payout of blocks.
    ///
    /// # Errors
    /// The seed gives no keys, or a wallet cannot be stored.
    pub(in crate::up) async fn open_seeded(
        &self,
        args: &UpArgs,
        data: &DataDir,
        network: &Network,
    ) -> Result<Payout> {
        let (wallets, seed) = (&self.wallets, &network.faucet_seed);
        let faucet = wallets
            .add_from_seed(FAUCET_WALLET, seed, ScriptKind::Wpkh)
            .await?;
        let address = match (&network.memory.saved.payout, faucet) {
            (Some(address), _) => address.clone(),
            (None, Some(faucet)) => faucet.hot().unused_address().await?.address.to_string(),
            // Another process holds the wallet.
            (None, None) => {
                let descriptors = AccountKeys::from_seed(seed, ScriptKind::Wpkh, 0)?.descriptors();
                descriptors
                    .address_at(KeychainKind::External, 0)?
                    .to_string()
            }
        };
        seeded_wallets::open(wallets, args, data, seed).await?;
        let is_reverted = network.memory.start == Start::AfterRevert;
        wallets.resume(&network.memory.wallets, is_reverted).await;
        if args.is_nigiri() {
            // Nigiri's faucet pays from the wallet with the empty name.
            wallets.load_as(FAUCET_WALLET, "").await;
        }
        tracing::debug!("opened the wallets");
        payout::of_network(&address, seed)
    }

    /// Serves the wallets; returns the service's URL and token.
    ///
    /// # Errors
    /// The token cannot be read or made.
    pub(in crate::up) fn start(
        self,
        data: &DataDir,
        listener: TcpListener,
        group: &mut Group,
    ) -> Result<TokenEndpoint> {
        let folder = data.join(WALLET);
        let token = token::of_service(data.path(), &folder.join(service::TOKEN_FILE))?;
        let url = url(&listener)?;
        let stop = group.stop.clone();
        let files = data.path().to_owned();
        copies::renew_chain(&files);
        group.spawn(async move {
            let ended = service::run(&self.config, self.wallets, listener, stop).await;
            copies::renew_chain(&files);
            Ok(ended?)
        });
        Ok(TokenEndpoint {
            url,
            token: token.reveal().to_owned(),
        })
    }
}
