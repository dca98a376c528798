//! The nodes of a network: opened in parallel, given the first blocks, and served.

pub(super) mod bootstrap;
pub(super) mod node_control;
pub(super) mod node_port;
pub(super) mod node_task;

use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use synod_api::endpoints::TokenEndpoint;
use synod_api::node::DevClock;
use synod_api::{NodeClient, Payout};
use synod_node::app::TOKEN_FILE;
use synod_node::config::DevControl;
use synod_node::{NodeConfig, OpenedNode};
use synod_service::{DataDir, TrustedProxy};
use tokio::sync::mpsc;

use self::node_control::{ControlledNode, NodeControl};
use self::node_port::NodePort;
use self::node_task::NodeTask;
use super::network::Network;
use super::network::memory::Start;
use super::services::group::Group;
use crate::control::time::check_time;
use crate::data_dir::clock::{pace_slots, restore_clock, save_clock};
use crate::data_dir::layout::NODES;
use crate::data_dir::{instance, ownership, token};

/// The value of `--trust-checkpoint` with which a node trusts its own tip.
const TRUST_TIP: &str = "tip";

/// Nodes that serve.
pub(super) struct Nodes {
    /// URL and token of each.
    pub(super) endpoints: Vec<TokenEndpoint>,
    pub(super) control: NodeControl,
    /// Whether no node has a block past the first ones.
    pub(super) is_new_chain: bool,
}

/// Opens all nodes, and awaits the payout of their blocks.
///
/// # Errors
/// A data directory cannot be used, or `payout` fails.
pub(super) async fn open(
    data: &DataDir,
    network: &Network,
    ports: &[NodePort],
    payout: impl Future<Output = Result<Payout>>,
) -> Result<(Payout, Vec<(NodeConfig, OpenedNode)>)> {
    if network.spec.consensus.engine.slot_s().is_some() {
        pace_slots(data.path(), network.is_manual)?;
    }
    let urls: Vec<String> = ports.iter().map(NodePort::url).collect();
    // Only members need the address to open; other nodes open while the faucet's wallet does.
    let (opened, payout) = if network.spec.consensus.engine.kind().has_members {
        let payout = payout.await?;
        (open_all(data, network, &urls, &payout).await, Ok(payout))
    } else {
        let none = Payout::default();
        tokio::join!(open_all(data, network, &urls, &none), payout)
    };
    Ok((payout?, opened.context("nodes")?))
}

/// Gives the nodes the first blocks, which pay `payout`, and lets them serve.
///
/// # Errors
/// No block could follow at the time of `--time`, or a node refuses a first block.
pub(super) async fn start(
    data: &DataDir,
    network: &Network,
    opened: Vec<(NodeConfig, OpenedNode)>,
    ports: Vec<NodePort>,
    payout: &Payout,
    group: &mut Group,
) -> Result<Nodes> {
    let handles: Vec<_> = opened
        .iter()
        .map(|(_, node)| node.chain().clone())
        .collect();
    bootstrap::run(network, &handles, &payout.address).await?;
    if let Some(unix) = network.new_time {
        let median_time = handles.iter().map(|it| it.view().median_time).max();
        fix_clock(data.path(), unix, median_time.unwrap_or(0))?;
    }
    let first = network.spec.bootstrap_height();
    let is_new_chain = handles.iter().all(|it| it.view().height <= first);
    drop(handles);
    let (mut endpoints, mut controlled) = (Vec::new(), Vec::new());
    for ((config, node), port) in opened.into_iter().zip(ports) {
        if network.memory.start == Start::AfterRevert {
            node.announce_revert();
        }
        let (endpoint, node) = serve(config, node, port, group)?;
        endpoints.push(endpoint);
        controlled.push(node);
    }
    Ok(Nodes {
        endpoints,
        control: NodeControl::new(controlled),
        is_new_chain,
    })
}

/// Starts one more node, which has no peers yet and no blocks; returns its URL and token, and its handle.
///
/// # Errors
/// Its data directory cannot be used.
pub(super) async fn start_another(
    (data, network): (&DataDir, &Network),
    port: NodePort,
    payout: &Payout,
    group: &mut Group,
) -> Result<(TokenEndpoint, ControlledNode)> {
    let directory = Path::new(NODES).join((network.nodes + 1).to_string());
    ownership::check_directory(data.path(), &directory)?;
    let config = config(data, network, network.nodes, payout)?;
    let node = synod_node::open(&config).await?;
    serve(config, node, port, group)
}

fn serve(
    config: NodeConfig,
    node: OpenedNode,
    port: NodePort,
    group: &mut Group,
) -> Result<(TokenEndpoint, ControlledNode)> {
    let (url, token) = (port.url(), node.token().reveal().to_owned());
    let (orders, ordered) = mpsc::channel(1);
    let address = port.address();
    let controlled = ControlledNode {
        address,
        client: NodeClient::new(&url)?.with_token(&token)?,
        orders,
    };
    let task = NodeTask {
        config,
        port,
        orders: ordered,
        stop: group.stop.clone(),
    };
    group.spawn(task.run(node));
    Ok((TokenEndpoint { url, token }, controlled))
}

/// Sets up a node, counted from 0, without its peers.
fn config(data: &DataDir, network: &Network, index: u16, payout: &Payout) -> Result<NodeConfig> {
    let mut config = NodeConfig::new(network.node_directory(data, index)?);
    config.network = network.spec_file.display().to_string();
    config.dev = true;
    config.idempotency_keys = network.memory.idempotency_keys(&config.data);
    config.instance = Some(instance::for_peers(data.path())?);
    config.http = network.http.clone();
    if network.is_shared {
        config.peer_key = Some(token::peer_key(data.path())?);
        // The shared port names the address of each outside peer.
        let shared_port = TrustedProxy::try_from(Ipv4Addr::LOCALHOST.to_string());
        config.http.trusted_proxies.extend(shared_port);
    }
    token::of_service(data.path(), &config.data.join(TOKEN_FILE))?;
    config.dev_control = if network.is_manual {
        DevControl::OnRequest
    } else {
        DevControl::Clock
    };
    // Sides of a partition mine different blocks, and yet the same ones in each run.
    config.extra_nonce = Some(u64::from(index) << 32);
    config.payout = payout.clone();
    if network.sealing.is_some() {
        // All nodes are in this process: while it was down the whole network was stopped.
        config.trust_checkpoint = vec![TRUST_TIP.to_owned()];
    }
    Ok(config)
}

async fn open_all(
    data: &DataDir,
    network: &Network,
    urls: &[String],
    payout: &Payout,
) -> Result<Vec<(NodeConfig, OpenedNode)>> {
    let mut opening = Vec::new();
    for index in 0..network.nodes {
        let mut config = config(data, network, index, payout)?;
        let others = urls
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != usize::from(index));
        config.peer = others.map(|(_, url)| url.clone()).collect();
        opening.push(tokio::spawn(async move {
            let node = synod_node::open(&config).await?;
            Ok::<_, anyhow::Error>((config, node))
        }));
    }
    let mut opened = Vec::new();
    for node in opening {
        opened.push(node.await??);
    }
    Ok(opened)
}

/// Stops the clock at the time of `--time`, for chains with this median time.
///
/// # Errors
/// No block could follow at that time, or the file cannot be written.
fn fix_clock(data: &Path, unix: u32, median_time: u32) -> Result<()> {
    check_time(unix, median_time).map_err(|failure| anyhow!("--time: {failure}"))?;
    let is_fixed = true;
    save_clock(data, DevClock { unix, is_fixed })?;
    restore_clock(data)
}
