//! The services of a network, as tasks.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use futures_util::future::join_all;
use synod_api::endpoints::{EndpointsFile, LightningEndpoint, TokenEndpoint};
use synod_api::{ExplorerClient, Payout};
use synod_explorer::Operator;
use synod_service::{DataDir, Shutdown};
use synod_wallet_service::{SuspendedWallets, Wallets};
use tokio::time::{sleep, timeout};

use super::args::UpArgs;
use super::explorer;
use super::group::{FirstEnded, Group};
use super::interfaces::Interfaces;
use super::lightning::{self, LightningContext};
use super::listeners::{Listeners, url};
use super::network::Network;
use super::node_control::{ControlledNode, NodeControl};
use super::node_port::NodePort;
use super::nodes::{self, Nodes};
use super::producers;
use super::producers_context::ProducersContext;
use super::ready::{READY_POLL, stalled, until_ready};
use super::wallets::WalletService;
use crate::layout::FAUCET_WALLET;

/// The name of the JSON-RPC service's group.
const RPC: &str = "JSON-RPC service";
/// How long a snapshot waits for open JSON-RPC calls.
const RPC_GRACE: Duration = Duration::from_millis(250);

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
    payout: Payout,
}

impl Services {
    /// Starts everything.
    ///
    /// # Errors
    /// A data directory cannot be used, or a service cannot start.
    pub(super) async fn start(
        args: &UpArgs,
        data: &DataDir,
        network: &Network,
        (listeners, interfaces): (Listeners, Interfaces),
        shutdown: &Shutdown,
        operator: &Arc<Operator>,
    ) -> Result<Self> {
        let (explorer_url, esplora_url) = (url(&listeners.explorer)?, url(&listeners.esplora)?);
        let console =
            explorer::console(data, network, &listeners, &interfaces.endpoints, operator)?;
        let service = WalletService::open(args, data, &network.memory, &esplora_url).await?;
        let wallets = Arc::clone(&service.wallets);
        let payout = service.open_seeded(args, data, network);
        let (payout, opened) = nodes::open(data, network, &listeners.nodes, payout).await?;
        let ended = FirstEnded::new();
        let nodes = nodes::start(data, network, opened, listeners.nodes, &payout, &ended);
        let Nodes {
            endpoints: nodes,
            group: node_group,
            control: node_control,
            is_new_chain,
        } = nodes.await.context("nodes")?;
        tracing::debug!("opened the nodes");
        let mut wallet_group = Group::new("wallet service", &ended);
        let wallet = service.start(data, listeners.wallet, &mut wallet_group)?;
        let mut explorer_group = Group::new("explorer", &ended);
        let explorer_listeners = (listeners.explorer, listeners.esplora, interfaces.electrum);
        let place = (data, network, args.labels.as_deref());
        let shown_lightning = explorer::start(
            place,
            (&nodes, node_control.node_for_explorer().await?),
            &wallet,
            (console, &payout),
            explorer_listeners,
            &mut explorer_group,
        )?;
        let pages_group = explorer::main_listener(network, &ended);
        let mut rpc_group = Group::new(RPC, &ended);
        let (place, served) = ((data, shutdown), [&nodes[0], &wallet]);
        interfaces.rpc.start(place, served, &mut rpc_group)?;
        let context = ProducersContext {
            args,
            data,
            network,
            nodes: &nodes,
            explorer_url: &explorer_url,
            payout: &payout,
            is_new_chain,
            node_control: &node_control,
        };
        let producers = producers::start(&context, listeners.miners, listeners.validators, &ended);
        let producers = producers.await?;
        let services = Self {
            nodes,
            node_control: Arc::new(node_control),
            miners: producers.miners,
            validators: producers.validators,
            wallet,
            explorer_url,
            esplora_url,
            lightning: Vec::new(),
            shown_lightning,
            groups: vec![
                producers.group,
                rpc_group,
                pages_group,
                wallet_group,
                explorer_group,
                node_group,
            ],
            ended,
            wallets,
            payout,
        };
        tracing::debug!("started the services");
        services.force_with(shutdown);
        Ok(services)
    }

    /// Ends all services at once when the process has to end now.
    fn force_with(&self, shutdown: &Shutdown) {
        let stops: Vec<Shutdown> = self.groups.iter().map(|group| group.stop.clone()).collect();
        let shutdown = shutdown.clone();
        tokio::spawn(async move {
            shutdown.forced().await;
            for stop in stops {
                stop.force();
            }
        });
    }

    /// Waits until every service responds and, at the first start, the faucet's coins can be spent.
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
            let faucet = wallets.find(FAUCET_WALLET).await?;
            loop {
                let synced = faucet.refresh(wallets.explorer()).await;
                if synced.is_ok() && faucet.hot().balance().await?.spendable_sat > 0 {
                    return anyhow::Ok(());
                }
                sleep(READY_POLL).await;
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
            miner: self.miners.first(),
        };
        let started = lightning::start(&context, &mut group).await;
        // They stop after the block producers, and before their dependencies.
        self.groups.insert(1, group);
        match started {
            Ok(nodes) => self.lightning = nodes,
            Err(error) => {
                // The first error is the one to report.
                let _ = self.stop().await;
                return Err(error);
            }
        }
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

    /// As [`Self::stop`], and returns what the wallets need to resume.
    pub(super) async fn suspend(&mut self) -> Result<SuspendedWallets> {
        let mut failure = Ok(());
        let (nodes, others) = self
            .groups
            .split_last_mut()
            .context("the nodes stop last")?;
        for group in others {
            failure = failure.and(group.end().await);
        }
        let closing = async {
            let suspended = self.wallets.suspend().await;
            // Correctness: a database that is only dropped merges and deletes its log later, while a snapshot copies it.
            self.wallets.close().await;
            suspended
        };
        let (stopped, suspended) = tokio::join!(nodes.end(), closing);
        failure.and(stopped).map(|()| suspended)
    }
}
