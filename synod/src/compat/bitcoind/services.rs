//! The services of `bitcoind`, as tasks. The explorer and the wallet service start at their first connection, unless they have
//! stored data that may give them work, such as webhooks and unsent payments.

use std::net::Ipv4Addr;
use std::os::fd::AsFd as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use synod_api::{ExplorerClient, NodeClient, WalletClient};
use synod_explorer::{ExplorerConfig, Listeners};
use synod_node::NodeConfig;
use synod_service::{DataDir, Shutdown, Token, bind};
use synod_wallet_service::{self as wallet_service, Wallets};
use tokio::net::{TcpListener, TcpStream};

use super::layout::Layout;
use super::{addresses, settings, tip_log};
use crate::compat::options::Options;
use crate::up::services::group::{FirstEnded, Group};
use crate::up::services::ready::until_ready;

/// The services that have been started, each depending on the earlier ones.
pub(super) struct Services {
    groups: Vec<Group>,
    ended: FirstEnded,
}

impl Services {
    pub(super) fn new() -> Self {
        Self {
            groups: Vec::new(),
            ended: FirstEnded::new(),
        }
    }

    /// Starts everything, and returns when JSON-RPC is served.
    pub(super) async fn start(
        &mut self,
        options: &Options,
        layout: &Layout,
        shutdown: &Shutdown,
    ) -> Result<()> {
        let node = settings::node(options, layout.chain.join("node"))?;
        let (wallet_settings, credentials) =
            (settings::wallet(options)?, settings::credentials(options)?);
        let allowed_clients = addresses::rpc_clients(options)?;
        let address = addresses::rpc_address(options)?;
        let listener = bind(address).await.context("cannot serve JSON-RPC")?;
        let zmq = addresses::bind_zmq(options).await?;
        let node = self.start_node(options, node).await?;
        if let Some(time) = options.parsed("mocktime")?.filter(|it| *it > 0) {
            node.dev_time(Some(time)).await.context("-mocktime")?;
        }
        let explorer = self.start_explorer(&node, &layout.chain).await?;
        let mut config = synod_rpc::Config::new(node);
        if options.flag("disablewallet") != Some(true) {
            let data = layout.create_wallets()?;
            self.start_wallets(options, &explorer, data, &mut config)
                .await?;
        }
        (config.wallet_settings, config.credentials) = (wallet_settings, credentials);
        (config.allowed_clients, config.zmq) = (Some(allowed_clients), zmq);
        config.subversion = settings::subversion(options)?;
        config.wallet_notifier = settings::notifier(options, "walletnotify");
        config.serves_rest = options.flag("rest") == Some(true);
        config.on_stop = Some(shutdown.clone());
        config
            .http
            .allowed_hosts
            .extend((!address.ip().is_loopback()).then(|| "*".to_owned()));
        if let Some(seconds) = options
            .parsed::<u32>("rpcservertimeout")?
            .filter(|it| *it > 0)
        {
            config.idle_timeout = Duration::from_secs(seconds.into());
        }
        if settings::password(options).is_none() {
            config.cookie_file = options.file("rpccookiefile", ".cookie")?;
        }
        self.start_rpc(config, listener).await
    }

    async fn start_rpc(&mut self, config: synod_rpc::Config, listener: TcpListener) -> Result<()> {
        let url = format!("http://{}", listener.local_addr()?);
        self.spawn("JSON-RPC service", |stop| async {
            Ok(synod_rpc::run(config, listener, stop).await?)
        });
        let service = ExplorerClient::new(&url)?;
        tokio::select! {
            () = until_ready(&service) => tracing::info!("JSON-RPC on {url}"),
            name = self.first_ended() => anyhow::bail!("the {name} stopped unexpectedly"),
        }
        Ok(())
    }

    async fn start_node(&mut self, options: &Options, config: NodeConfig) -> Result<NodeClient> {
        let (listener, url) = free_port().await?;
        let node = synod_node::open(&config).await?;
        let client = NodeClient::new(&url)?.with_token(node.token().reveal())?;
        self.spawn("node", |stop| synod_node::run(config, node, listener, stop));
        tracing::info!("Node's REST API on {url}");
        let last_event_id = client.newest_event().await?.id;
        let logging = tip_log::run(
            client.clone(),
            last_event_id,
            settings::notifier(options, "blocknotify"),
        );
        self.spawn("tip log", |stop| async move {
            tokio::select! {
                () = logging => {}
                () = stop.stopping() => {}
            }
            Ok(())
        });
        Ok(client)
    }

    async fn start_explorer(
        &mut self,
        node: &NodeClient,
        data: &DataDir,
    ) -> Result<ExplorerClient> {
        let (main, url) = free_port().await?;
        let mut config = ExplorerConfig::new(node.root(), data.join("explorer"));
        config.main_waits_for_index = true;
        let is_unused = !config.data.exists();
        self.spawn("explorer", |stop| async move {
            let Some(main) = when_needed(main, is_unused, &stop).await? else {
                return Ok(());
            };
            let listeners = Listeners {
                main,
                esplora_root: None,
                electrum: None,
            };
            Ok(synod_explorer::run(config, listeners, stop).await?)
        });
        tracing::info!("Explorer on {url}");
        Ok(ExplorerClient::new(&url)?)
    }

    async fn start_wallets(
        &mut self,
        options: &Options,
        explorer: &ExplorerClient,
        data: &Path,
        rpc: &mut synod_rpc::Config,
    ) -> Result<()> {
        let (listener, url) = free_port().await?;
        let mut config = wallet_service::Config::new(data.join("wallets"), data.to_owned());
        config.explorer = format!("{}/api", explorer.root());
        let (handovers, requests) = tokio::sync::mpsc::channel(1);
        (config.handovers, rpc.handovers) = (Some(handovers), Some(requests));
        let token = Token::load_or_create(&data.join(wallet_service::TOKEN_FILE))?;
        // Bitcoin Core takes any copy of a wallet as it is, and its calls could not end a restore.
        synod_wallet::network::copies::accept_databases(&data.join("wallets"))?;
        let wallets = wallet_service::open_wallets(&config).await?;
        load_wallets(options, &wallets).await?;
        let is_unused =
            wallets.names().await?.is_empty() && wallets.test_wallets().await.is_empty();
        let explorer = explorer.clone();
        self.spawn("wallet service", |stop| async move {
            let Some(listener) = when_needed(listener, is_unused, &stop).await? else {
                return Ok(());
            };
            // Wallet calls wait in the listener's queue meanwhile.
            if !wallets.open_ones().await.is_empty() {
                tokio::select! {
                    () = until_ready(&explorer) => {}
                    () = stop.stopping() => {}
                }
            }
            Ok(wallet_service::run(&config, wallets, listener, stop).await?)
        });
        tracing::info!("Wallet service on {url}");
        rpc.wallet = Some(WalletClient::new(&url)?.with_token(token.reveal())?);
        rpc.may_have_wallets = !is_unused;
        Ok(())
    }

    fn spawn<F>(&mut self, name: &'static str, run: impl FnOnce(Shutdown) -> F)
    where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let mut group = Group::new(name, &self.ended);
        group.spawn(run(group.stop.clone()));
        self.groups.push(group);
    }

    /// Waits for a service that ends by itself and returns its name.
    pub(super) async fn first_ended(&self) -> &'static str {
        self.ended.first().await
    }

    /// Stops all services, dependents first; returns the first failure.
    pub(super) async fn stop(&mut self) -> Result<()> {
        let mut failure = Ok(());
        for group in self.groups.iter_mut().rev() {
            failure = failure.and(group.end().await);
        }
        failure
    }
}

/// Loads the wallets of `-wallet`, or without that option the wallet with the empty name, unless `load_on_startup` was false for it.
async fn load_wallets(options: &Options, wallets: &Wallets) -> Result<()> {
    let wanted = if options.has("wallet") || wallets.loads_on_startup("").await == Some(false) {
        options.list("wallet")
    } else {
        vec![""]
    };
    let known = wallets.test_wallets().await;
    for wallet in known
        .iter()
        .filter(|it| !it.loaded && wanted.contains(&it.alias.as_str()))
    {
        wallets
            .set_test_wallet_loaded(&wallet.alias, true, None)
            .await?;
    }
    for alias in options.list("wallet") {
        if known.iter().all(|it| it.alias != alias) {
            tracing::warn!("Skipping -wallet path that doesn't exist: {alias}");
        }
    }
    Ok(())
}

/// Returns a listener at once, or for an unused service when a connection waits in its queue; `None` if it is stopped before.
async fn when_needed(
    listener: TcpListener,
    is_unused: bool,
    stop: &Shutdown,
) -> Result<Option<TcpListener>> {
    if !is_unused {
        return Ok(Some(listener));
    }
    // Tokio's listener can only accept. A listening socket is readable while a connection waits, which a stream can observe.
    let queue = TcpStream::from_std(listener.as_fd().try_clone_to_owned()?.into())?;
    tokio::select! {
        connected = queue.readable() => connected?,
        () = stop.stopping() => return Ok(None),
    }
    Ok(Some(listener))
}

async fn free_port() -> Result<(TcpListener, String)> {
    let listener = bind((Ipv4Addr::LOCALHOST, 0).into()).await?;
    let url = format!("http://{}", listener.local_addr()?);
    Ok((listener, url))
}
