//! The lifecycle of a network's services, including restarts for snapshots.

use std::io::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use synod_api::control::{NetworkNodes, NetworkSnapshot, NodeState, SetNodeLink};
use synod_api::endpoints::{AllEndpoints, EndpointsFile, TokenEndpoint};
use synod_api::{MinerClient, NodeClient, ValidatorClient};
use synod_explorer::Operator;
use synod_service::{DataDir, Shutdown};
use synod_wallet_service::SuspendedWallets;
use tokio::sync::{mpsc, watch};

use super::endpoints::{endpoints, save_endpoints, show_endpoints};
use super::network::Network;
use super::network::memory::Start;
use super::options::args::{MAX_NODES, UpArgs};
use super::options::remembered;
use super::ports::listeners::{Listeners, bind_node};
use super::services::explorer::name_next_node;
use super::services::interfaces::Interfaces;
use super::services::{Services, Sockets, seeded_wallets};
use crate::control::peers;
use crate::data_dir::clock::{read_clock, restore_clock, save_jumps};
use crate::data_dir::directory_watch::DirectoryWatch;
use crate::data_dir::snapshots::{self, SavedProducers, first_lease};
use crate::failure::{Exit, Failure};
use crate::process::ControlSocket;
use crate::rest::{ControlState, Reply, SnapshotOperation, SuiteCommand};

/// The timeout for the services to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// A save or revert that has passed its checks.
struct CheckedOrder {
    operation: SnapshotOperation,
    /// Whether a revert rewinds the signing history.
    rewinds_keys: bool,
    /// The state to save, or that of the snapshot to revert to.
    producers: SavedProducers,
}

/// The state that survives restarts of the services.
pub(super) struct Suite<'a> {
    pub(super) args: &'a UpArgs,
    pub(super) data: &'a DataDir,
    pub(super) directory: &'a DirectoryWatch,
    pub(super) network: Network,
    pub(super) shutdown: &'a Shutdown,
    pub(super) socket: Option<ControlSocket>,
    pub(super) control: ControlState,
    /// Where the control plane listens.
    pub(super) control_endpoint: TokenEndpoint,
    /// Lets a browser use the control plane.
    pub(super) operator: Arc<Operator>,
    /// Where scripts for Nigiri are served.
    pub(super) nigiri_url: Option<String>,
    pub(super) orders: mpsc::Receiver<SuiteCommand>,
    /// Where the services listened last.
    pub(super) last: Option<EndpointsFile>,
    /// The sockets stay open during a restart: no other process gets their ports, and clients wait to be accepted.
    pub(super) listeners: Listeners,
    pub(super) interfaces: Interfaces,
    /// The services that the shared port forwards to, from the end of the first start on.
    pub(super) published: watch::Sender<Option<AllEndpoints>>,
}

impl Suite<'_> {
    /// Runs the network until shutdown.
    ///
    /// # Errors
    /// A port is taken, or a service failed.
    pub(super) async fn run(mut self, started: Instant) -> Result<()> {
        let Some(mut services) = self.start(started).await? else {
            return Ok(());
        };
        // From now on the clock is what `synod time` and snapshots make it.
        self.network.new_time = None;
        let endpoints = self.last.clone().context("they are ready")?;
        let all = self.with_interfaces(endpoints);
        let pages = super::screen::pages_url(&all);
        let link = match self.args.no_link {
            true => format!("{pages}/network"),
            false => self.operator.link(pages),
        };
        let shown = show_endpoints(&all, &link, self.data, self.args);
        services.stop_on_error(shown).await?;
        while let Some((order, reply)) = self.next_order(&mut services).await? {
            if let (SnapshotOperation::Revert(_), Some(faults)) =
                (&order.operation, &self.network.memory.faults)
            {
                // A service would wait for its delayed requests before it stops.
                faults.clear();
            }
            let nodes = services.node_control.list();
            let followed = services.node_control.followed();
            let done = self.execute_order(order, services).await?;
            if self.args.test
                && done
                    .as_ref()
                    .is_ok_and(|it| it.name == first_lease::SNAPSHOT)
            {
                self.network.memory.apply_first_lease();
            }
            match self.start(Instant::now()).await {
                Ok(Some(started)) => services = started,
                stopped => {
                    let _ = reply.send(done.and(Err(not_restarted(stopped.as_ref().err()))));
                    return stopped.map(drop);
                }
            }
            let done = match self.network.memory.start {
                Start::AfterSave => restore_links(&services, nodes, &followed).await.and(done),
                _ => done,
            };
            // The caller may have stopped waiting.
            let _ = reply.send(done);
        }
        Ok(())
    }

    /// Starts all services; `None` if shutdown was requested before they were ready.
    async fn start(&mut self, started: Instant) -> Result<Option<Services>> {
        let (args, data, network) = (self.args, self.data, &self.network);
        let is_first = network.memory.start == Start::First;
        let bound = Sockets {
            listeners: self.listeners.duplicate()?,
            interfaces: self.interfaces.duplicate()?,
        };
        let services = Services::start(args, data, network, bound, self.shutdown, &self.operator);
        let mut services = services.await?;
        self.network.memory.wallets = SuspendedWallets::default();
        let last = self.last.as_ref();
        let ready = async {
            services.wait_until_ready(READY_TIMEOUT, is_first).await?;
            services.start_lightning(args, data, last).await?;
            if is_first {
                seeded_wallets::fund(&services, args, data, &self.network.spec).await?;
                seeded_wallets::record_funds(data, &args.wallet)?;
                args.faults.begin(&services.node_control).await?;
            }
            anyhow::Ok(())
        };
        let ready = tokio::select! {
            ready = ready => Some(ready),
            () = self.shutdown.stopping() => None,
        };
        self.directory.exit_if_displaced();
        let Some(ready) = ready else {
            return services.stop().await.map(|()| None);
        };
        services.stop_on_error(ready).await?;
        let ready_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        // A restart keeps all other endpoints, and writing the files costs several syncs.
        let has_same_nodes = last.is_some_and(|last| last.nodes.len() == services.nodes.len());
        if is_first || !has_same_nodes || !services.lightning.is_empty() {
            let published = self.publish(&services, ready_ms);
            services.stop_on_error(published).await?;
        }
        self.control.set_nodes(services.node_control.clone());
        tracing::debug!(ready_ms, "the network is ready");
        self.control.set_wallets(&services.wallets);
        if let Some(socket) = &self.socket {
            socket.announce(true);
        }
        self.share();
        Ok(Some(services))
    }

    /// Gives the shared port the present services.
    fn share(&self) {
        let endpoints = self.last.clone().map(|it| self.with_interfaces(it));
        self.published.send_replace(endpoints);
    }

    /// Saves the endpoints of the services.
    fn publish(&mut self, services: &Services, ready_ms: u64) -> Result<()> {
        let own = (&self.control_endpoint, self.nigiri_url.as_ref());
        let endpoints = endpoints(&self.network, services, own, ready_ms);
        save_endpoints(
            &self.with_interfaces(endpoints.clone()),
            self.data,
            self.args,
        )?;
        remembered::save(self.args, &self.network, self.data.path())?;
        self.last = Some(endpoints);
        Ok(())
    }

    fn with_interfaces(&self, services: EndpointsFile) -> AllEndpoints {
        let compat = self.interfaces.endpoints.clone();
        AllEndpoints { services, compat }
    }

    /// Adds a node without stopping the other services.
    async fn add_node(&mut self, services: &mut Services) -> Result<NetworkNodes, Failure> {
        if self.network.nodes >= MAX_NODES {
            let message = format!("a network has {MAX_NODES} nodes at most");
            return Err(Failure::new(Exit::Refused, "too-many-nodes", message));
        }
        let nodes = services.node_control.list().nodes;
        if nodes.iter().all(|it| it.state != NodeState::Running) {
            let message = "a new node needs a running node to sync from";
            return Err(Failure::new(Exit::Refused, "no-node", message)
                .hint("start one with `synod node start NAME`, or `synod node resume NAME`"));
        }
        let not_started = |error: anyhow::Error| {
            let message = format!("no node was added: {error:#}");
            Failure::new(Exit::Refused, "node-failed", message)
        };
        name_next_node(&self.network).map_err(not_started)?;
        let port = bind_node(self.network.nodes, self.args.ports())
            .await
            .map_err(not_started)?;
        let node = services
            .start_node((self.data, &self.network), port.clone())
            .await
            .map_err(not_started)?;
        self.listeners.nodes.push(port);
        self.network.nodes += 1;
        let added = services.node_control.add(node).await;
        self.publish(services, self.last.as_ref().map_or(0, |it| it.ready_ms))?;
        self.share();
        added
    }

    /// Waits for a command that requires stopping the services, and executes the others. `None` when all services have
    /// stopped: after a signal, `synod down`, or the end of a service.
    async fn next_order(
        &mut self,
        services: &mut Services,
    ) -> Result<Option<(CheckedOrder, Reply<NetworkSnapshot>)>> {
        let failed = loop {
            let order = tokio::select! {
                () = self.shutdown.stopping() => break None,
                name = services.first_ended() => break Some(name),
                Some(order) = self.orders.recv() => order,
            };
            // The caller may have stopped waiting.
            match order {
                SuiteCommand::AddNode(reply) => drop(reply.send(self.add_node(services).await)),
                SuiteCommand::Snapshot(order, reply) => match self.prepare(order, services).await {
                    Ok(order) => return Ok(Some((order, reply))),
                    Err(failure) => drop(reply.send(Err(failure))),
                },
            }
        };
        self.directory.exit_if_displaced();
        if !self.args.is_for_program() && !self.args.in_background {
            print_stopping();
        }
        services.stop().await?;
        match failed {
            None => Ok(None),
            Some(name) => {
                Err(anyhow::anyhow!("the {name} stopped unexpectedly")).context("network")
            }
        }
    }

    async fn prepare(
        &self,
        operation: SnapshotOperation,
        services: &Services,
    ) -> Result<CheckedOrder, Failure> {
        let rewinds_keys = self.check(&operation, services).await?;
        let producers = match &operation {
            SnapshotOperation::Save(_) => read_producers(services).await?,
            SnapshotOperation::Revert(name) => SavedProducers::load(self.data.path(), name)?,
        };
        Ok(CheckedOrder {
            operation,
            rewinds_keys,
            producers,
        })
    }

    /// Checks that a command can be executed; returns whether a revert rewinds the signing history.
    async fn check(&self, order: &SnapshotOperation, services: &Services) -> Result<bool, Failure> {
        read_clock(self.data.path()).map_err(|error| {
            Failure::new(Exit::Refused, "name-taken", format!("{error:#}"))
                .hint("move it: the network keeps its clock under that name")
        })?;
        let nodes = services.node_control.list().nodes;
        match order {
            SnapshotOperation::Save(name) => snapshots::check_new(self.data.path(), name)?,
            SnapshotOperation::Revert(name) => {
                snapshots::find(self.data.path(), name)?;
                let engine = self.network.spec.consensus.engine.kind();
                if !engine.is_sealed() {
                    return Ok(false);
                }
                let Some(peer) =
                    peers::find_outside(&nodes, &self.control_endpoint.token, false).await?
                else {
                    return Ok(true);
                };
                // Where each block is a vote, none could follow a revert that keeps the history (ADR 17).
                if engine.has_checkpoint_votes {
                    return Ok(false);
                }
                let message = format!(
                    "{peer}, which would see this network's keys contradict their signatures after a revert"
                );
                return Err(Failure::new(Exit::Refused, "signs-twice", message)
                    .hint("stop that peer and discard its data"));
            }
        }
        if nodes
            .iter()
            .all(|it| it.state == NodeState::Running && it.side == nodes[0].side)
        {
            return Ok(false);
        }
        let message = "a snapshot requires all nodes to be running and connected";
        Err(Failure::new(Exit::Refused, "parted", message)
            .hint("start them with `synod node start`, and end a partition with `synod net heal`"))
    }

    /// Stops all services, and copies or replaces their files.
    async fn execute_order(
        &mut self,
        order: CheckedOrder,
        mut services: Services,
    ) -> Result<Result<NetworkSnapshot, Failure>> {
        if let Some(socket) = &self.socket {
            socket.announce(false);
        }
        tracing::debug!("stopping the services for a snapshot");
        let stopped = services.stop_producers().await;
        let stopped = stopped.and(services.stop_rpc().await);
        services.stop_on_error(stopped).await?;
        let is_revert = matches!(order.operation, SnapshotOperation::Revert(_));
        if !is_revert {
            services.sync_wallets().await;
        }
        let chain = NodeClient::new(&services.nodes[0].url)?.chain().await;
        self.network.memory.wallets = services.suspend().await?;
        self.network.memory.start = Start::AfterSave;
        drop(services);
        save_jumps(self.data.path())?;
        let data = self.data.path().to_owned();
        let producers = order.producers.clone();
        let copying = tokio::task::spawn_blocking(move || match order.operation {
            SnapshotOperation::Save(name) => {
                let chain =
                    chain.map_err(|error| Failure::of_request("nothing was saved", &error))?;
                let snapshot = NetworkSnapshot {
                    name,
                    saved: snapshots::now(),
                    height: chain.height,
                    best_block_hash: chain.best_block_hash,
                };
                snapshots::save(&data, &snapshot, &order.producers)?;
                Ok(snapshot)
            }
            SnapshotOperation::Revert(name) => {
                snapshots::revert(&data, &name, order.rewinds_keys)?;
                snapshots::find(&data, &name)
            }
        });
        let done = copying.await?;
        tracing::debug!("copied the files");
        restore_clock(self.data.path())?;
        // A failed revert restarts the producers as a new process would.
        let applies = !is_revert || done.is_ok();
        self.network.memory.saved = if applies {
            producers
        } else {
            SavedProducers::default()
        };
        if is_revert && done.is_ok() {
            self.network.recount_nodes(self.data)?;
            self.network.memory.revert();
            self.listeners
                .revert_nodes(self.network.nodes, self.args.ports())
                .await?;
        }
        Ok(done)
    }
}

/// Reads what the running miners and validators continue from.
async fn read_producers(services: &Services) -> Result<SavedProducers> {
    let mut saved = SavedProducers {
        payout: Some(services.payout.address.clone()),
        ..SavedProducers::default()
    };
    for miner in &services.miners {
        let client = MinerClient::new(&miner.url)?.with_token(&miner.token)?;
        saved.miners.push(client.status().await?);
    }
    for validator in &services.validators {
        let client = ValidatorClient::new(&validator.url)?.with_token(&validator.token)?;
        saved.validators.push(client.status().await?);
    }
    Ok(saved)
}

/// Reports that a save or revert has succeeded, and that this error or a shutdown has prevented the restart.
fn not_restarted(error: Option<&anyhow::Error>) -> Failure {
    let cause = error.map_or_else(|| "it is stopping".to_owned(), |it| format!("{it:#}"));
    let message = format!("the operation took effect, but the network did not restart: {cause}");
    Failure::new(Exit::NotFound, "stopped", message)
}

/// Gives restarted nodes the delays and losses that they had, and the explorer its node.
async fn restore_links(
    services: &Services,
    before: NetworkNodes,
    followed: &str,
) -> Result<(), Failure> {
    services.node_control.follow(followed).await?;
    for node in before
        .nodes
        .iter()
        .filter(|node| node.delay_ms + node.drop_percent > 0)
    {
        let link = SetNodeLink {
            delay_ms: Some(node.delay_ms),
            drop_percent: Some(node.drop_percent),
        };
        services.node_control.set_link(&node.name, link).await?;
    }
    Ok(())
}

/// Prints a notice on the terminal, since shutdown takes a moment.
fn print_stopping() {
    // Standard error may be closed or not read; the services still stop gracefully.
    let _ = synod_service::logging::Lossy(std::io::stderr()).write_all(b"\nStopping.\n");
}
