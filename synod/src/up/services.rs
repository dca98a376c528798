//! The services of a network, as tasks.

pub(super) mod explorer;
pub(crate) mod group;
pub(super) mod interfaces;
pub(crate) mod ready;
pub(super) mod seeded_wallets;
pub(super) mod wallets;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use futures_util::future::join_all;
use synod_api::endpoints::{EndpointsFile, LightningEndpoint, TokenEndpoint};
use synod_api::sync::SyncRequest;
use synod_api::{ExplorerClient, NodeClient, Payout};
use synod_explorer::Operator;
use synod_service::{DataDir, Shutdown};
use synod_wallet_service::{SuspendedWallets, Wallets};
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use self::explorer::ExplorerContext;
use self::group::{FirstEnded, Group};
use self::interfaces::Interfaces;
use self::ready::{needs_rescan, stalled, until_ready};
use self::wallets::WalletService;
use super::lightning::{self, LightningContext};
use super::network::Network;
use super::nodes::node_control::{ControlledNode, NodeControl};
use super::nodes::node_port::NodePort;
use super::options::args::UpArgs;
use super::ports::listeners::{Listeners, url};
use super::producers::context::ProducersContext;
use super::{nodes, producers};
use crate::defaults::FAUCET_WALLET;
use crate::polling;

/// The name of the JSON-RPC service's group.
const RPC: &str = "JSON-RPC service";
/// How long a snapshot waits for open JSON-RPC calls.
const RPC_GRACE: Duration = Duration::from_millis(250);
/// How long the first node may take to get the blocks that the faucet knows from its peers, before they count as lost.
const CATCH_UP: Duration = Duration::from_secs(10);

/// The sockets that the services listen on.
pub(super) struct Sockets {
    pub(super) listeners: Listeners,
    pub(super) interfaces: Interfaces,
}

/// Running services; later ones depend on earlier ones.
pub(super) struct Services {
    /// URL and token of each node.
    pub(super) nodes: Vec<TokenEndpoint>,
    pub(super) node_control: Arc<NodeControl>,
    /// URL and token of each miner; none where blocks are sealed.
    pub(super) miners: Vec<TokenEndpoint>,
    /// URL and token of each validator.
    pub(super) validators: Vec<TokenEndpoint>,
    pub(super) wallet: TokenEndpoint,
    pub(super) explorer_url: String,
    pub(super) esplora_url: String,
    pub(super) lightning: Vec<LightningEndpoint>,
    /// The Lightning node whose channels the explorer shows.
    shown_lightning: Arc<OnceLock<String>>,
    /// Groups in the order in which they are stopped.
    groups: Vec<Group>,
    ended: FirstEnded,
    pub(super) wallets: Arc<Wallets>,
    /// The payout of blocks.
    pub(super) payout: Payout,
    /// The task of [`force_with`], which would otherwise outlive each restart.
    _forcing: AbortOnDropHandle<()>,
}

impl Services {
    /// Starts everything.
    ///
    /// # Errors
    /// A data directory cannot be used, or a service cannot start; then all services have stopped.
    pub(super) async fn start(
        args: &UpArgs,
        data: &DataDir,
        network: &Network,
        Sockets {
            listeners,
            interfaces,
        }: Sockets,
        shutdown: &Shutdown,
        operator: &Arc<Operator>,
    ) -> Result<Self> {
        let (explorer_url, esplora_url) = (url(&listeners.explorer)?, url(&listeners.esplora)?);
        let console = explorer::console(
            args,
            data,
            network,
            &listeners,
            &interfaces.endpoints,
            operator,
        )?;
        let service = WalletService::open(args, data, network, &esplora_url).await?;
        let wallets = Arc::clone(&service.wallets);
        let payout = service.open_seeded(args, data, network);
        let (payout, opened) = nodes::open(data, network, &listeners.nodes, payout).await?;
        let ended = FirstEnded::new();
        let mut groups = new_groups(network, &ended);
        let [
            producer_group,
            rpc_group,
            pages_group,
            wallet_group,
            explorer_group,
            node_group,
        ] = &mut groups;
        let starting = async {
            let nodes = nodes::start(data, network, opened, listeners.nodes, &payout, node_group);
            let nodes = nodes.await.context("nodes")?;
            tracing::debug!("opened the nodes");
            let names = Arc::new(explorer::names(args, network, &payout, &wallets).await?);
            let wallet = service.start(data, listeners.wallet, wallet_group)?;
            let context = ExplorerContext {
                data,
                network,
                names: &names,
                wallet: &wallet,
            };
            let ports = synod_explorer::Listeners {
                main: listeners.explorer,
                esplora_root: Some(listeners.esplora),
                electrum: Some(interfaces.electrum),
            };
            let followed = nodes.control.node_for_explorer().await;
            let shown_lightning =
                explorer::start(&context, followed, console, ports, explorer_group)?;
            explorer::stop_main_listener_with(network, pages_group);
            let served = [&nodes.endpoints[0], &wallet];
            let fee_rates = network.memory.rpc_fee_rates.clone();
            interfaces
                .rpc
                .start(data, shutdown, served, fee_rates, rpc_group)?;
            let context = ProducersContext {
                args,
                data,
                network,
                nodes: &nodes.endpoints,
                explorer_url: &explorer_url,
                payout: &payout,
                is_new_chain: nodes.is_new_chain,
                node_control: &nodes.control,
            };
            let (miners, validators) = (listeners.miners, listeners.validators);
            let producers = producers::start(&context, miners, validators, producer_group).await?;
            anyhow::Ok((nodes, wallet, shown_lightning, producers))
        };
        let started = starting.await;
        let forcing = force_with(&groups, shutdown);
        if started.is_err() {
            // The first error is the one to report.
            let _ = stop_groups(&mut groups, &wallets).await;
        }
        let (nodes, wallet, shown_lightning, producers) = started?;
        tracing::debug!("started the services");
        Ok(Self {
            nodes: nodes.endpoints,
            node_control: Arc::new(nodes.control),
            miners: producers.miners,
            validators: producers.validators,
            wallet,
            explorer_url,
            esplora_url,
            lightning: Vec::new(),
            shown_lightning,
            groups: groups.into(),
            ended,
            wallets,
            payout,
            _forcing: forcing,
        })
    }

    /// Waits until every service responds and, at the first start, the faucet has found its coins, if it has any.
    ///
    /// # Errors
    /// It takes too long, or a service ended.
    pub(super) async fn wait_until_ready(&mut self, limit: Duration, is_first: bool) -> Result<()> {
        let mut roots = vec![self.explorer_url.clone()];
        roots.extend(self.nodes.iter().map(|service| service.url.clone()));
        roots.push(self.wallet.url.clone());
        let producers = self.miners.iter().chain(&self.validators);
        roots.extend(producers.map(|service| service.url.clone()));
        let wallets = Arc::clone(&self.wallets);
        let explorer = ExplorerClient::new(&self.explorer_url)?;
        let esplora = ExplorerClient::new(&self.esplora_url)?;
        let node = NodeClient::new(&self.nodes[0].url)?;
        let answering = async {
            // This listener responds only when the index has caught up, so the others rarely need a second request.
            until_ready(&esplora).await;
            let others = roots
                .iter()
                .map(|root| ExplorerClient::new(root))
                .collect::<Result<Vec<_>, _>>()?;
            join_all(others.iter().map(until_ready)).await;
            anyhow::Ok(())
        };
        let paying = async {
            if wallets.is_held(FAUCET_WALLET).await {
                return Ok(());
            }
            let faucet = wallets.find(FAUCET_WALLET).await?;
            let mut is_indexed = false;
            let since = Instant::now();
            loop {
                let synced = faucet.refresh(wallets.explorer()).await;
                if synced.is_ok() && (is_indexed || faucet.hot().balance().await?.spendable_sat > 0)
                {
                    return anyhow::Ok(());
                }
                let is_ahead = synced.is_err_and(|error| needs_rescan(&error));
                if is_ahead && is_indexed && since.elapsed() > CATCH_UP {
                    return Ok(());
                }
                // The user may have spent all of the faucet's coins. One more sync of the whole chain shows that.
                let (chain, index) = (
                    node.chain().await,
                    explorer.sync(&SyncRequest::default()).await,
                );
                is_indexed = matches!((chain, index), (Ok(chain), Ok(index)) if index.tip.height >= chain.height);
                polling::pause(since).await;
            }
        };
        let late = || anyhow!("the services were not ready in {limit:?}");
        let ready = async {
            tokio::select! {
                answering = answering => answering?,
                () = stalled(&explorer, limit) => return Err(late()),
            }
            if !is_first {
                return Ok(());
            }
            timeout(limit, paying).await.map_err(|_| late())?
        };
        tokio::select! {
            ready = ready => ready,
            name = self.first_ended() => Err(self.failure(name).await),
        }
    }

    /// Starts the Lightning nodes, if any. `last` holds the endpoints of the previous run.
    ///
    /// # Errors
    /// The program is not built, or a node cannot start; then all services have stopped.
    pub(super) async fn start_lightning(
        &mut self,
        args: &UpArgs,
        data: &DataDir,
        last: Option<&EndpointsFile>,
    ) -> Result<()> {
        let mut group = Group::new("Lightning node", &self.ended);
        let context = LightningContext {
            args,
            data: data.path(),
            last,
            explorer_url: &self.explorer_url,
            wallet: &self.wallet,
            nodes: &self.nodes,
            miner: self.miners.first(),
        };
        let started = lightning::start(&context, &mut group).await;
        // They stop after the block producers, and before their dependencies.
        self.groups.insert(1, group);
        let row = self.stop_on_error(started).await?;
        self.lightning.clone_from(&row.endpoints);
        self.node_control.lightning.get_or_init(|| row);
        // The second one has both channels of a row of three, and learns of all others.
        if let Some(node) = self.lightning.get(1).or(self.lightning.first()) {
            self.shown_lightning.get_or_init(|| node.url.clone());
        }
        Ok(())
    }

    /// Starts one more node, and returns its handle.
    ///
    /// # Errors
    /// Its data directory cannot be used.
    pub(super) async fn start_node(
        &mut self,
        place: (&DataDir, &Network),
        port: NodePort,
    ) -> Result<ControlledNode> {
        let group = self.groups.last_mut().context("the nodes stop last")?;
        let (endpoint, node) = nodes::start_another(place, port, &self.payout, group).await?;
        self.nodes.push(endpoint);
        Ok(node)
    }

    /// Waits for a service that ends by itself and returns its name.
    pub(super) async fn first_ended(&self) -> &'static str {
        self.ended.first().await
    }

    async fn failure(&mut self, name: &'static str) -> anyhow::Error {
        match self.stop().await {
            Ok(()) => anyhow!("the {name} stopped unexpectedly"),
            Err(error) => error,
        }
    }

    /// Syncs the open wallets before a save, which otherwise every revert to it would repeat.
    pub(super) async fn sync_wallets(&self) {
        for wallet in self.wallets.open_ones().await {
            // One that fails syncs after the restart.
            let _ = wallet.refresh(self.wallets.explorer()).await;
        }
    }

    /// Stops the block producers.
    ///
    /// # Errors
    /// One of them failed.
    pub(super) async fn stop_producers(&mut self) -> Result<()> {
        match self.groups.first_mut() {
            Some(producers) => producers.end().await,
            None => Ok(()),
        }
    }

    /// Stops the JSON-RPC service for a snapshot. It has no files, so a call that takes longer is left to finish after
    /// the restart: `generatetoaddress` is a step, which waits for the snapshot.
    ///
    /// # Errors
    /// The service failed.
    pub(super) async fn stop_rpc(&mut self) -> Result<()> {
        match self.groups.iter_mut().find(|group| group.name == RPC) {
            Some(rpc) => timeout(RPC_GRACE, rpc.end()).await.unwrap_or(Ok(())),
            None => Ok(()),
        }
    }

    /// Stops all services, dependents first.
    ///
    /// # Errors
    /// A service failed; the first failure is reported after all have ended.
    pub(super) async fn stop(&mut self) -> Result<()> {
        self.suspend().await.map(drop)
    }

    /// Returns `result`, after stopping all services if it is an error.
    pub(super) async fn stop_on_error<T>(&mut self, result: Result<T>) -> Result<T> {
        if result.is_err() {
            // The first error is the one to report.
            let _ = self.stop().await;
        }
        result
    }

    /// As [`Self::stop`], and returns what the wallets need to resume.
    pub(super) async fn suspend(&mut self) -> Result<SuspendedWallets> {
        stop_groups(&mut self.groups, &self.wallets).await
    }
}

/// Ends all services at once when the process has to end now.
fn force_with(groups: &[Group], shutdown: &Shutdown) -> AbortOnDropHandle<()> {
    let stops: Vec<Shutdown> = groups.iter().map(|group| group.stop.clone()).collect();
    let shutdown = shutdown.clone();
    AbortOnDropHandle::new(tokio::spawn(async move {
        shutdown.forced().await;
        for stop in stops {
            stop.force();
        }
    }))
}

/// Stops the groups in order, and closes the wallets while the last one, the nodes, stops.
async fn stop_groups(groups: &mut [Group], wallets: &Wallets) -> Result<SuspendedWallets> {
    let mut failure = Ok(());
    let (nodes, others) = groups.split_last_mut().context("the nodes stop last")?;
    for group in others {
        failure = failure.and(group.end().await);
    }
    let closing = async {
        let suspended = wallets.suspend().await;
        // Correctness: a database that is only dropped merges and deletes its log later, while a snapshot copies it.
        wallets.close().await;
        suspended
    };
    let (stopped, suspended) = tokio::join!(nodes.end(), closing);
    failure.and(stopped).map(|()| suspended)
}

/// Returns the groups of tasks, in the order in which they are stopped.
fn new_groups(network: &Network, ended: &FirstEnded) -> [Group; 6] {
    let names = [
        producers::name(network),
        RPC,
        "explorer's main listener",
        "wallet service",
        "explorer",
        "node",
    ];
    names.map(|name| Group::new(name, ended))
}
