//! A running network with clients of its services.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

use reqwest::Method;
use synod_api::control::{NetworkNodes, NodeState};
use synod_api::endpoints::{AllEndpoints, CompatEndpoints, EndpointsFile, TokenEndpoint};
use synod_api::{ClientError, ControlClient, ExplorerClient, MinerClient, NodeClient};
use synod_chainspec::EngineKind;
use synod_explorer::ExplorerHandle;
use tokio::time::{sleep, timeout};

use super::LocalNetwork;
use super::locate::{NetworkArgs, START_ONE};
use super::remote::{self, Liveness, Place};
use crate::data_dir::layout::ENDPOINTS_FILE;
use crate::failure::{Exit, Failure};
use crate::process::{NetworkProcess, Notice};

/// How long a process that ends may take from closing its ports to closing its control socket.
const CLOSING: Duration = Duration::from_secs(5);
/// How long a process may take to report its state.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// How often a command that waits for a step checks that the network responds.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// A node of the network.
#[derive(Clone)]
pub(super) struct NamedNode {
    pub(super) name: String,
    pub(super) client: NodeClient,
    pub(super) state: NodeState,
    /// The side of a partition that it is on.
    pub(super) side: u32,
    /// Whether all messages to and from it are dropped.
    drops_everything: bool,
}

impl NamedNode {
    /// Returns whether messages get from this node to another one.
    fn reaches(&self, other: &Self) -> bool {
        let is_cut_off = self.drops_everything || other.drops_everything;
        self.name == other.name || (self.side == other.side && !is_cut_off)
    }
}

/// Where the services of a network listen.
#[derive(Clone)]
pub(super) struct Services {
    pub(super) place: Place,
    pub(super) endpoints: EndpointsFile,
    compat: CompatEndpoints,
    /// All nodes, also those that do not run.
    pub(super) all_nodes: Vec<NamedNode>,
    /// The nodes that commands address and wait for: they run, and reach each other. The explorer's node comes first.
    pub(super) nodes: Vec<NamedNode>,
    /// Whether the explorer's node is one of them.
    pub(super) has_explorer: bool,
    pub(super) explorer: ExplorerClient,
    /// None where blocks are sealed.
    pub(super) miner: Option<MinerClient>,
    /// The node whose side of a partition the command is for; by default the explorer's.
    chosen: Option<String>,
    /// The node that the explorer prefers.
    followed: Option<String>,
    local: LocalNetwork,
}

/// A network that is ready.
pub(super) struct RunningNetwork {
    pub(super) services: Services,
    pub(super) process: Liveness,
    /// How the command named it.
    pub(super) args: NetworkArgs,
}

impl RunningNetwork {
    /// Finds the selected network; one that is starting is waited for.
    ///
    /// # Errors
    /// None runs there, or it is another user's.
    pub(super) async fn find(args: &NetworkArgs) -> Result<Self, Failure> {
        let (place, (process, endpoints)) = match args.remote() {
            Some(url) => (Place::Remote(url.to_owned()), remote::connect(url).await?),
            None => {
                let data = args.data_directory()?;
                args.select_ticker();
                let found = wait_until_ready(&data).await?;
                (Place::Directory(data), found)
            }
        };
        if args.remote().is_some() {
            super::explorer::select_ticker(
                &endpoints.services.explorer.url,
                super::read::Via::Direct,
            )
            .await?;
        }
        let services = Services::reuse_or_new(place, endpoints, &args.local)
            .map_err(|error| Failure::new(Exit::Internal, "bad-endpoints", error))?;
        let mut network = Self {
            services,
            process,
            args: args.clone(),
        };
        match network.services.refresh_states().await {
            Ok(()) => Ok(network),
            Err(failure) => Err(network.stopped_or(failure).await),
        }
    }

    /// Waits until the network no longer responds, as when its process is suspended.
    pub(super) async fn unresponsive(&self) -> Failure {
        loop {
            sleep(PROBE_INTERVAL).await;
            if let Ok(control) = self.services.control() {
                let probe = control.call(Method::GET, "/health/live", None, None);
                if let Err(_) | Ok(Err(ClientError::Timeout)) =
                    timeout(RESPONSE_TIMEOUT, probe).await
                {
                    return unresponsive(&self.services.place);
                }
            }
        }
    }

    /// Returns the failure of a request, or that the network has stopped if that was the cause.
    pub(super) async fn stopped_or(&mut self, failure: Failure) -> Failure {
        if failure.exit() == Exit::Unreachable
            && timeout(CLOSING, self.process.ended()).await.is_ok()
        {
            return stopped(&self.services.place);
        }
        failure
    }
}

impl Services {
    fn reuse_or_new(
        place: Place,
        endpoints: AllEndpoints,
        local: &LocalNetwork,
    ) -> Result<Self, ClientError> {
        // Another process would not learn that the services have restarted.
        if local.nodes().is_none() {
            return Self::new(place, endpoints);
        }
        let known = local
            .clients()
            .filter(|known| known.endpoints == endpoints.services);
        let services = known.map_or_else(|| Self::new(place, endpoints), Ok)?;
        local.set_clients(services.clone());
        Ok(Self {
            local: local.clone(),
            ..services
        })
    }

    fn new(place: Place, all: AllEndpoints) -> Result<Self, ClientError> {
        let (endpoints, compat) = (all.services, all.compat);
        let nodes = endpoints.nodes.iter().map(|node| {
            let client = NodeClient::new(&node.url)?.with_token(&node.token)?;
            let name = node.name.clone();
            Ok(NamedNode {
                name,
                client,
                state: NodeState::Running,
                side: 0,
                drops_everything: false,
            })
        });
        let all_nodes = nodes.collect::<Result<Vec<_>, ClientError>>()?;
        let miner = endpoints
            .miner
            .as_ref()
            .map(|miner| MinerClient::new(&miner.url)?.with_token(&miner.token))
            .transpose()?;
        Ok(Self {
            place,
            compat,
            nodes: all_nodes.clone(),
            all_nodes,
            has_explorer: true,
            chosen: None,
            followed: None,
            local: LocalNetwork::default(),
            miner,
            explorer: ExplorerClient::new(&endpoints.explorer.url)?,
            endpoints,
        })
    }

    /// Returns the endpoints with the interfaces of Bitcoin Core and Electrum.
    pub(super) fn all_endpoints(&self) -> AllEndpoints {
        AllEndpoints {
            services: self.endpoints.clone(),
            compat: self.compat.clone(),
        }
    }

    /// Returns the client of the network's control plane.
    ///
    /// # Errors
    /// The endpoints lack it, or its URL or token is invalid.
    pub(super) fn control(&self) -> Result<ControlClient, Failure> {
        let control = self.control_endpoint()?;
        let client = ControlClient::new(&control.url).and_then(|it| it.with_token(&control.token));
        client.map_err(|error| Failure::new(Exit::Internal, "bad-endpoints", error))
    }

    /// As [`Self::control`], for its URL and token.
    pub(super) fn control_endpoint(&self) -> Result<&TokenEndpoint, Failure> {
        self.endpoints.control.as_ref().ok_or_else(|| {
            let message = "the network's endpoints lack the control API";
            Failure::new(Exit::Internal, "bad-endpoints", message)
        })
    }

    /// Finds out which nodes run, and which can reach each other.
    pub(super) async fn refresh_states(&mut self) -> Result<(), Failure> {
        let known = self.read_states().await?;
        for (node, known) in self.all_nodes.iter_mut().zip(known.nodes) {
            (node.state, node.side) = (known.state, known.side);
            node.drops_everything = known.drop_percent >= 100;
        }
        self.take_side();
        Ok(())
    }

    /// Lists the nodes, and notes which one the explorer follows.
    async fn read_states(&mut self) -> Result<NetworkNodes, Failure> {
        if let Some(nodes) = self.local.nodes() {
            self.followed = Some(nodes.followed());
            return Ok(nodes.list());
        }
        let control = self.control()?;
        let failed = |error| Failure::of_request("cannot list the nodes", &error);
        let known = control.nodes().await.map_err(failed)?;
        if self.all_nodes.len() > 1 {
            self.followed = Some(control.followed_node().await.map_err(failed)?.node);
        }
        Ok(known)
    }

    /// Selects the running nodes that the command's node reaches.
    fn take_side(&mut self) {
        let running = || {
            let nodes = self.all_nodes.iter();
            nodes.filter(|it| it.state == NodeState::Running)
        };
        let mut all = self.all_nodes.iter();
        let chosen = all.find(|it| Some(&it.name) == self.chosen.as_ref());
        let is_followed = |node: &NamedNode| Some(&node.name) == self.followed.as_ref();
        let first = running()
            .find(|node| is_followed(node))
            .or_else(|| running().next());
        let is_meant = |node: &&NamedNode| chosen.or(first).is_some_and(|it| it.reaches(node));
        self.nodes = running().filter(is_meant).cloned().collect();
        self.nodes.sort_by_key(|node| !is_followed(node));
        self.has_explorer = first.as_ref().is_some_and(is_meant);
    }

    /// Directs later requests to a node's side of the partition, and returns the node.
    ///
    /// # Errors
    /// There is none of this name, or it does not run.
    pub(super) fn select_node(&mut self, name: &str) -> Result<NodeClient, Failure> {
        let node = self.all_nodes.iter().find(|it| it.name == name);
        let node = node.filter(|it| it.state == NodeState::Running).cloned();
        let node = node.ok_or_else(|| {
            Failure::new(
                Exit::Refused,
                "unknown-node",
                format!("no node {name} is running"),
            )
            .hint("`synod node list` shows all")
        })?;
        self.chosen = Some(node.name);
        self.take_side();
        Ok(node.client)
    }

    /// Returns whether the explorer keeps final blocks that its node lacks, and so shows none of that node's. This is for steps: no
    /// other step can reconnect the nodes while one of them waits.
    pub(super) async fn explorer_keeps_chain(&self) -> bool {
        let held = self
            .local
            .explorer
            .as_ref()
            .and_then(ExplorerHandle::held_tip);
        let (Some(tip), Ok(node)) = (held, self.first_node()) else {
            return false;
        };
        // The explorer may not have noticed yet that its node has caught up.
        match node.block(tip).await {
            Ok(block) => block.header.confirmations == 0,
            Err(error) => error.status() == Some(404),
        }
    }

    /// Returns whether the network is permissioned.
    pub(super) fn has_members(&self) -> bool {
        synod_registry::find(&self.endpoints.engine).is_some_and(|it| it.has_members)
    }

    /// Returns whether validators or members sign the blocks.
    pub(super) fn is_sealed(&self) -> bool {
        synod_registry::find(&self.endpoints.engine).is_some_and(EngineKind::is_sealed)
    }

    /// Returns the clients of the nodes that the command addresses.
    pub(super) fn clients(&self) -> Vec<NodeClient> {
        self.nodes.iter().map(|it| it.client.clone()).collect()
    }

    /// Returns the running nodes of all sides.
    ///
    /// # Errors
    /// None runs.
    pub(super) fn running(&self) -> Result<impl Iterator<Item = &NodeClient>, Failure> {
        self.first_node()?;
        let running = self
            .all_nodes
            .iter()
            .filter(|it| it.state == NodeState::Running);
        Ok(running.map(|it| &it.client))
    }

    /// Describes a connected peer that is not one of the network's nodes, if there is one.
    ///
    /// # Errors
    /// A service does not respond.
    pub(super) async fn outside_peer(&self) -> Result<Option<String>, Failure> {
        let control = self.control()?;
        let nodes = control.nodes().await;
        let nodes = nodes.map_err(|error| Failure::of_request("cannot list the nodes", &error))?;
        let nodes = remote::as_reached(nodes, &control);
        let token = &self.control_endpoint()?.token;
        let is_remote = matches!(self.place, Place::Remote(_));
        super::peers::find_outside(&nodes.nodes, token, is_remote).await
    }

    /// Refuses to move the clock of a network with peers that would keep the machine's; `code` is the failure's.
    ///
    /// # Errors
    /// There is such a peer, or a node does not respond.
    pub(super) async fn check_shared_clock(&self, code: &str) -> Result<(), Failure> {
        let Some(peer) = self.outside_peer().await? else {
            return Ok(());
        };
        let message = format!("the clock cannot be moved: {peer}, which has its own");
        Err(Failure::new(Exit::Refused, code, message)
            .hint("disconnect it, or wait for blocks with `synod wait --height H`"))
    }

    /// Returns whether the nodes are on several sides.
    pub(super) fn is_partitioned(&self) -> bool {
        let mut pairs = self.all_nodes.windows(2);
        pairs.any(|pair| pair[0].side != pair[1].side)
    }

    /// Lists what the command does not address, each with the reason.
    pub(super) fn left_out(&self) -> Vec<(&str, &'static str)> {
        let cut_off = if self.is_partitioned() {
            "on another side of the partition"
        } else {
            "all messages are dropped"
        };
        let is_left_out = |node: &&NamedNode| self.nodes.iter().all(|it| it.name != node.name);
        let nodes = self.all_nodes.iter().filter(is_left_out).map(|node| {
            let reason = match node.state {
                NodeState::Stopped => "stopped",
                NodeState::Paused => "paused",
                NodeState::Running => cut_off,
            };
            (node.name.as_str(), reason)
        });
        let explorer = (!self.has_explorer).then_some(("explorer", cut_off));
        nodes.chain(explorer).collect()
    }

    /// Returns the commands that make all nodes reachable again.
    pub(super) fn remedy(&self) -> String {
        let nodes = self.all_nodes.iter();
        let commands = nodes.filter_map(|node| match node.state {
            NodeState::Stopped => Some(format!("`synod node start {}`", node.name)),
            NodeState::Paused => Some(format!("`synod node resume {}`", node.name)),
            NodeState::Running => None,
        });
        let is_cut = self.is_partitioned() || self.all_nodes.iter().any(|it| it.drops_everything);
        let heal = is_cut.then(|| "`synod net heal`".to_owned());
        let commands: Vec<String> = commands.chain(heal).collect();
        if commands.is_empty() {
            return "start the missing members; `synod members` lists them".to_owned();
        }
        format!("run {}", commands.join(", "))
    }

    /// Returns the first node that the command addresses.
    ///
    /// # Errors
    /// None runs.
    pub(super) fn first_node(&self) -> Result<&NodeClient, Failure> {
        let first = self.nodes.first().map(|node| &node.client);
        first.ok_or_else(|| {
            Failure::new(
                Exit::Refused,
                "no-node",
                "no node of the network is running",
            )
            .hint(self.remedy())
        })
    }
}

/// Connects to the network of a data directory, and reads its endpoints when it is ready.
async fn wait_until_ready(data: &Path) -> Result<(Liveness, AllEndpoints), Failure> {
    let place = Place::Directory(data.to_owned());
    let (mut process, mut has_responded) = (connect(data).await?, false);
    loop {
        match timeout(RESPONSE_TIMEOUT, process.next()).await {
            Ok(Some(Notice::Ready)) => {
                return Ok((Liveness::Process(process), read_all_endpoints(data)?));
            }
            Ok(Some(_)) => has_responded = true,
            Ok(None) => return Err(stopped(&place)),
            // A start may take long, but each new connection gets the state at once.
            Err(_) if has_responded => (process, has_responded) = (connect(data).await?, false),
            Err(_) => return Err(unresponsive(&place)),
        }
    }
}

fn unresponsive(place: &Place) -> Failure {
    let message = format!("the network {place} does not respond");
    Failure::new(Exit::Unreachable, "unresponsive", message)
        .hint("if its process is suspended, continue it, as with the signal SIGCONT")
}

/// Connects to the process that runs the network of a data directory.
///
/// # Errors
/// None runs there, or it is another user's.
pub(super) async fn connect(data: &Path) -> Result<NetworkProcess, Failure> {
    NetworkProcess::connect(data).await.map_err(|error| {
        let name = data.display();
        match error.kind() {
            ErrorKind::NotFound
            | ErrorKind::ConnectionRefused
            | ErrorKind::ConnectionReset
            | ErrorKind::NotADirectory => {
                let message = format!("no network is running in {name}");
                Failure::new(Exit::NotFound, "not-running", message).hint(START_ONE)
            }
            ErrorKind::PermissionDenied => {
                let message = format!("the network in {name} belongs to another user");
                Failure::new(Exit::Refused, "another-user", message)
                    .hint("run the command as that user, or choose another directory with --data")
            }
            _ => unreadable(data, &error),
        }
    })
}

/// Returns the error for a network that stopped while a command was running.
pub(super) fn stopped(place: &Place) -> Failure {
    let message = format!("the network {place} was stopped");
    Failure::new(Exit::NotFound, "stopped", message)
}

/// Reads where the services of a network listen, or listened when it last ran.
pub(super) fn read_endpoints(data: &Path) -> Result<EndpointsFile, Failure> {
    Ok(read_all_endpoints(data)?.services)
}

/// As [`read_endpoints`], with the interfaces of Bitcoin Core and Electrum.
fn read_all_endpoints(data: &Path) -> Result<AllEndpoints, Failure> {
    let path = data.join(ENDPOINTS_FILE);
    let text = synod_input::read_text(&path).map_err(|error| unreadable(&path, &error))?;
    AllEndpoints::parse(&path.display().to_string(), &text)
        .map_err(|error| Failure::new(Exit::Internal, "bad-endpoints", error))
}

pub(super) fn unreadable(path: &Path, error: &io::Error) -> Failure {
    let message = format!("{} cannot be read: {error}", path.display());
    Failure::new(Exit::Internal, "unreadable", message)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::os::unix::net::UnixListener;
    use std::pin::pin;

    use futures_util::FutureExt as _;

    use super::*;
    use crate::data_dir::layout::SOCKET_FILE;

    #[tokio::test]
    async fn a_network_that_exits_before_it_accepts_the_connection_is_not_running() {
        let folder = tempfile::tempdir().expect("a folder");
        let listener = UnixListener::bind(folder.path().join(SOCKET_FILE)).expect("a socket");
        let mut connecting = pin!(connect(folder.path()));
        assert!(connecting.as_mut().now_or_never().is_none());
        drop(listener);
        let failure = connecting.await.err().expect("no connection");
        assert_eq!(failure.exit(), Exit::NotFound);
    }
}
