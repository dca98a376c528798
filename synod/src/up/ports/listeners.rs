//! All ports of a network, bound before anything starts.

use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use synod_api::endpoints::EndpointsFile;
use synod_api::{
    CONTROL_PORT, ESPLORA_PORT, EXPLORER_PORT, MINER_PORT, NODE_PORT, VALIDATOR_PORT, WALLET_PORT,
};
use synod_service::{BindError, bind};
use tokio::net::TcpListener;
use tokio::time::sleep;

use super::port_holder::PortHolder;
use crate::data_dir::saved_options::{Compat, Ports};
use crate::up::network::Network;
use crate::up::nodes::node_port::NodePort;
use crate::up::options::args::UpArgs;

/// The distance between the ports of two nodes, or of two validators.
pub(in crate::up) const PORT_STEP: u16 = 10;

/// The port of the API that scripts written for Nigiri use.
const NIGIRI_PORT: u16 = 3000;
/// Where Nigiri has its explorer's pages and the bare Esplora API.
const NIGIRI_EXPLORER_PORTS: [u16; 2] = [5000, 30_000];

/// How long a process that may be exiting has to release a port, such as a network whose directory was just deleted.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);
/// How often the port is tried meanwhile.
const RELEASE_POLL: Duration = Duration::from_millis(50);

/// Bound listeners of all services.
pub(in crate::up) struct Listeners {
    pub(in crate::up) nodes: Vec<NodePort>,
    /// Under proof of work.
    pub(in crate::up) miners: Vec<TcpListener>,
    /// Under every other engine.
    pub(in crate::up) validators: Vec<TcpListener>,
    pub(in crate::up) explorer: TcpListener,
    pub(in crate::up) esplora: TcpListener,
    pub(in crate::up) wallet: TcpListener,
}

impl Listeners {
    /// Binds on loopback. `last` holds the endpoints of the previous run.
    ///
    /// # Errors
    /// A port is taken.
    pub(in crate::up) async fn bind(
        args: &UpArgs,
        network: &Network,
        last: Option<&EndpointsFile>,
    ) -> Result<Self> {
        let validators = network.sealing.as_ref().map_or(0, |it| it.validators.len());
        let counts = ServiceCounts {
            nodes: network.nodes.into(),
            validators,
            miners: network.miners.into(),
        };
        let explorer_ports = match args.compat {
            None | Some(Compat::None) => [EXPLORER_PORT, ESPLORA_PORT],
            Some(Compat::Nigiri) => NIGIRI_EXPLORER_PORTS,
        };
        let bound = match args.ports() {
            Ports::Default => bind_documented(&counts, explorer_ports).await?,
            Ports::Auto => bind_free(&counts, last).await?,
        };
        let mut bound = bound.into_iter();
        let missing = "there is a listener for each service";
        Ok(Self {
            nodes: bound
                .by_ref()
                .take(counts.nodes)
                .map(NodePort::new)
                .collect::<Result<_>>()?,
            validators: bound.by_ref().take(counts.validators).collect(),
            miners: bound.by_ref().take(counts.miners).collect(),
            explorer: bound.next().context(missing)?,
            esplora: bound.next().context(missing)?,
            wallet: bound.next().context(missing)?,
        })
    }

    /// Returns the same sockets for one run of the services.
    pub(in crate::up) fn duplicate(&self) -> Result<Self> {
        Ok(Self {
            nodes: self.nodes.clone(),
            miners: self.miners.iter().map(duplicate).collect::<Result<_>>()?,
            validators: self
                .validators
                .iter()
                .map(duplicate)
                .collect::<Result<_>>()?,
            explorer: duplicate(&self.explorer)?,
            esplora: duplicate(&self.esplora)?,
            wallet: duplicate(&self.wallet)?,
        })
    }

    /// Prepares the ports for the nodes of a snapshot, which may be more or fewer.
    ///
    /// # Errors
    /// A port is taken.
    pub(in crate::up) async fn revert_nodes(&mut self, count: u16, ports: Ports) -> Result<()> {
        self.nodes.truncate(count.into());
        for index in 0..count {
            match self.nodes.get(usize::from(index)) {
                Some(port) => port.discard_queue().await?,
                None => self.nodes.push(bind_node(index, ports).await?),
            }
        }
        Ok(())
    }
}

/// Returns another listener on the same socket, which stays open until both are dropped.
pub(in crate::up) fn duplicate(listener: &TcpListener) -> Result<TcpListener> {
    Ok(TcpListener::from_std(
        listener.as_fd().try_clone_to_owned()?.into(),
    )?)
}

/// The services of a network. Lists of ports have nodes, validators, miners, explorer, Esplora and
/// wallet service in this order.
struct ServiceCounts {
    nodes: usize,
    validators: usize,
    miners: usize,
}

async fn bind_port(port: u16) -> Result<TcpListener, BindError> {
    bind(SocketAddr::from(([127, 0, 0, 1], port))).await
}

/// Binds a port that no other can replace.
///
/// # Errors
/// It is taken; the error names the process that has it, where that can be found.
pub(in crate::up) async fn bind_required(port: u16) -> Result<TcpListener> {
    let started = Instant::now();
    loop {
        let address = match bind_port(port).await {
            Err(BindError::InUse(address)) => address,
            bound => return Ok(bound?),
        };
        let holder = PortHolder::find(port);
        if !holder.may_be_exiting() || started.elapsed() >= RELEASE_TIMEOUT {
            bail!("{address} is already in use by {holder}, or add --ports auto");
        }
        sleep(RELEASE_POLL).await;
    }
}

/// Binds a port, or any other if it is taken.
///
/// # Errors
/// No port is free.
pub(in crate::up) async fn bind_preferred(port: u16) -> Result<TcpListener> {
    match bind_port(port).await {
        Ok(listener) => Ok(listener),
        Err(_) => Ok(bind_port(0).await?),
    }
}

/// Binds the port of the control plane.
///
/// # Errors
/// It is taken.
pub(in crate::up) async fn bind_control(
    ports: Ports,
    last: Option<&EndpointsFile>,
) -> Result<TcpListener> {
    let last = last.and_then(|it| port_of(&it.control.as_ref()?.url));
    bind_single(CONTROL_PORT, ports, last).await
}

/// Binds the port where scripts for another program are served.
///
/// # Errors
/// It is taken.
pub(in crate::up) async fn bind_compat(
    compat: Option<Compat>,
    ports: Ports,
    last: Option<&EndpointsFile>,
) -> Result<Option<TcpListener>> {
    let Some(Compat::Nigiri) = compat else {
        return Ok(None);
    };
    let last = last.and_then(|it| port_of(it.nigiri.as_ref()?));
    bind_single(NIGIRI_PORT, ports, last).await.map(Some)
}

/// Binds the port of a node that is added, counted from 0.
///
/// # Errors
/// It is taken.
pub(in crate::up) async fn bind_node(index: u16, ports: Ports) -> Result<NodePort> {
    NodePort::new(bind_single(NODE_PORT + index * PORT_STEP, ports, None).await?)
}

pub(in crate::up) async fn bind_single(
    documented: u16,
    ports: Ports,
    last: Option<u16>,
) -> Result<TcpListener> {
    match ports {
        Ports::Default => bind_required(documented).await,
        Ports::Auto => bind_preferred(last.unwrap_or(0)).await,
    }
}

/// Binds the default ports.
async fn bind_documented(
    counts: &ServiceCounts,
    explorer_ports: [u16; 2],
) -> Result<Vec<TcpListener>> {
    let row = |first: u16, count: usize| (first..).step_by(PORT_STEP.into()).take(count);
    let ports = row(NODE_PORT, counts.nodes)
        .chain(row(VALIDATOR_PORT, counts.validators))
        .chain(row(MINER_PORT, counts.miners))
        .chain(explorer_ports)
        .chain([WALLET_PORT]);
    let mut bound = Vec::new();
    for port in ports {
        bound.push(bind_required(port).await?);
    }
    Ok(bound)
}

/// Binds the ports of the last start that are free, and others for the rest.
async fn bind_free(
    counts: &ServiceCounts,
    last: Option<&EndpointsFile>,
) -> Result<Vec<TcpListener>> {
    let mut bound = Vec::new();
    // Bind the previous ports first, so that the system does not assign one of them to another service.
    for port in last_ports(counts, last) {
        let again = match port {
            Some(port) => bind_port(port).await.ok(),
            None => None,
        };
        bound.push(again);
    }
    let mut listeners = Vec::new();
    for listener in bound {
        listeners.push(match listener {
            Some(listener) => listener,
            None => bind_port(0).await?,
        });
    }
    Ok(listeners)
}

/// Returns the ports of the last start; none where a service is new.
fn last_ports(counts: &ServiceCounts, last: Option<&EndpointsFile>) -> Vec<Option<u16>> {
    let of_last = |url: fn(&EndpointsFile) -> Option<&str>| last.and_then(url).and_then(port_of);
    let row = |urls: fn(&EndpointsFile) -> &[synod_api::endpoints::NodeEndpoint], count| {
        let urls = last.map_or(&[][..], urls);
        let known = urls.iter().map(|it| port_of(&it.url));
        known.chain(std::iter::repeat(None)).take(count)
    };
    let miner = of_last(|it| Some(&it.miner.as_ref()?.url));
    row(|it| &it.nodes, counts.nodes)
        .chain(row(|it| &it.validators, counts.validators))
        .chain((counts.miners > 0).then_some(miner))
        .chain(row(|it| &it.other_miners, counts.miners.saturating_sub(1)))
        .chain([
            of_last(|it| Some(&it.explorer.url)),
            of_last(|it| Some(&it.explorer.esplora_root)),
            of_last(|it| Some(&it.wallet.url)),
        ])
        .collect()
}

pub(in crate::up) fn port_of(url: &str) -> Option<u16> {
    url.rsplit_once(':')?.1.parse().ok()
}

/// Returns the root URL of a listener.
pub(in crate::up) fn url(listener: &TcpListener) -> Result<String> {
    Ok(format!("http://{}", listener.local_addr()?))
}
