//! Controls individual nodes of a running network: stops, pauses and connectivity.

mod faulty_link;
mod handover;
mod links;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use anyhow::Result;
use synod_api::NodeClient;
use synod_api::control::{NetworkNode, NetworkNodes, NodeState, SetNodeState};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use self::faulty_link::FaultyLink;
use self::handover::NodeChoice;
use super::node_task::{DesiredState, Reply};
use crate::control::LocalNodes;
use crate::failure::{Exit, Failure};
use crate::polling;
use crate::up::lightning::Row;
use crate::up::services::ready;

/// How long a node may take to be ready.
const READY_LIMIT: Duration = Duration::from_secs(60);

/// The nodes of a network, as commands control them.
pub(crate) struct NodeControl {
    /// Ordered by number; nodes are never removed.
    nodes: Mutex<Vec<ControlledNode>>,
    /// Set while nodes are partitioned or their connections have faults.
    pub(in crate::up) has_faults: Arc<AtomicBool>,
    /// Held for the duration of each change.
    changing: tokio::sync::Mutex<()>,
    shown: Mutex<NetworkNodes>,
    /// The faulty links, by the indexes of the connecting node and its target.
    faulty_links: Mutex<BTreeMap<(usize, usize), FaultyLink>>,
    /// The nodes that the explorer and the miners use.
    choices: tokio::sync::Mutex<Vec<NodeChoice>>,
    /// The index of the node that the explorer prefers.
    followed: AtomicUsize,
    /// The Lightning nodes, once they have started.
    pub(in crate::up) lightning: OnceLock<Row>,
}

/// A node with the channel to its task.
#[derive(Clone)]
pub(in crate::up) struct ControlledNode {
    pub(in crate::up) address: SocketAddr,
    pub(in crate::up) client: NodeClient,
    pub(in crate::up) orders: mpsc::Sender<(DesiredState, Reply)>,
}

impl ControlledNode {
    /// Returns its initial state; `index` counts from 0.
    fn shown(&self, index: usize) -> NetworkNode {
        NetworkNode {
            name: node_name(index),
            url: self.client.root().to_owned(),
            state: NodeState::Running,
            side: 0,
            delay_ms: 0,
            drop_percent: 0,
        }
    }
}

/// Returns the name of a node, counted from 0.
pub(in crate::up) fn node_name(index: usize) -> String {
    format!("node-{}", index + 1)
}

impl NodeControl {
    /// Controls nodes that run; names follow from their order.
    pub(in crate::up) fn new(nodes: Vec<ControlledNode>) -> Self {
        let shown = nodes.iter().enumerate();
        let shown = NetworkNodes {
            nodes: shown.map(|(index, node)| node.shown(index)).collect(),
        };
        Self {
            nodes: Mutex::new(nodes),
            has_faults: Arc::default(),
            changing: tokio::sync::Mutex::default(),
            shown: Mutex::new(shown),
            faulty_links: Mutex::default(),
            choices: tokio::sync::Mutex::default(),
            followed: AtomicUsize::new(0),
            lightning: OnceLock::new(),
        }
    }

    /// Registers a newly started node, and connects it to the partition of the first running node.
    ///
    /// # Errors
    /// It does not get ready, or a node does not respond.
    pub(in crate::up) async fn add(&self, node: ControlledNode) -> Result<NetworkNodes, Failure> {
        let _changing = self.changing.lock().await;
        let before = self.list().nodes;
        let running = before.iter().find(|it| it.state == NodeState::Running);
        let (index, side) = (before.len(), running.map_or(0, |it| it.side));
        let shown = NetworkNode {
            side,
            ..node.shown(index)
        };
        let nodes = &self.nodes;
        nodes
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(node);
        self.change(|nodes| nodes.push(shown));
        let now = self.list();
        for other in 0..index {
            self.open_link(&now.nodes, index, other).await?;
            self.open_link(&now.nodes, other, index).await?;
        }
        self.close_bypasses(|from, to| from == index || to == index)
            .await?;
        ready(&node_name(index), &self.node(index).client).await?;
        Ok(now)
    }

    fn node(&self, index: usize) -> ControlledNode {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)[index].clone()
    }

    /// Returns the state of the nodes without blocking.
    pub(crate) fn list(&self) -> NetworkNodes {
        let shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        shown.clone()
    }

    fn change(&self, change: impl FnOnce(&mut Vec<NetworkNode>)) {
        let mut shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut shown.nodes);
    }

    fn find(&self, name: &str) -> Result<usize, Failure> {
        self.find_among(name, &[])
    }

    /// Finds a node of the chain. `others` are further names that the caller accepts.
    fn find_among(&self, name: &str, others: &[String]) -> Result<usize, Failure> {
        let nodes = self.list().nodes;
        let found = nodes.iter().position(|node| node.name == name);
        found.ok_or_else(|| {
            let names = nodes.iter().map(|node| &node.name).chain(others);
            let names: Vec<_> = names.map(String::as_str).collect();
            let message = format!("there is no node {name}");
            Failure::new(Exit::Refused, "unknown-node", message)
                .hint(format!("the nodes are {}", names.join(", ")))
        })
    }

    /// Stops, freezes or starts a node of the chain or a Lightning node. Returns the nodes of its kind when it is done.
    ///
    /// # Errors
    /// There is no such node, or it does not come up.
    pub(crate) async fn set_state(
        &self,
        name: &str,
        wanted: SetNodeState,
    ) -> Result<NetworkNodes, Failure> {
        let _changing = self.changing.lock().await;
        let row = self.lightning.get();
        if let Some((row, index)) = row.and_then(|row| Some((row, row.find(name)?))) {
            return row.set_state(index, wanted).await;
        }
        let lightning = row.iter().flat_map(|it| &it.endpoints);
        let lightning: Vec<_> = lightning.map(|it| it.name.clone()).collect();
        let index = self.find_among(name, &lightning)?;
        self.set_chain_node_state(index, name, wanted).await
    }

    async fn set_chain_node_state(
        &self,
        index: usize,
        name: &str,
        wanted: SetNodeState,
    ) -> Result<NetworkNodes, Failure> {
        let node = self.node(index);
        let was_stopped = self.list().nodes[index].state == NodeState::Stopped;
        let order = match wanted.state {
            NodeState::Running => DesiredState::Running {
                peers: self.peers(index),
            },
            NodeState::Paused => DesiredState::Paused,
            NodeState::Stopped => DesiredState::Stopped {
                at_once: wanted.at_once,
            },
        };
        if wanted.state != NodeState::Running {
            // Services leave the node first, so that none of their requests is lost.
            let mut planned = self.list().nodes;
            planned[index].state = wanted.state;
            self.hand_over(&planned).await;
        }
        let (reply, done) = oneshot::channel();
        let ended = || Failure::new(Exit::NotFound, "stopped", "the network is stopping");
        node.orders
            .send((order, reply))
            .await
            .map_err(|_| ended())?;
        let done = done.await.map_err(|_| ended())?;
        done.map_err(|error| {
            let message = format!("cannot change the state of {name}: {error:#}");
            Failure::new(Exit::Refused, "node-failed", message)
        })?;
        self.change(|nodes| nodes[index].state = wanted.state);
        if wanted.state == NodeState::Running {
            let is_ready = ready(name, &node.client).await;
            self.cut(&[]).await?;
            if was_stopped {
                self.close_bypasses(|from, _| from == index).await?;
            }
            self.hand_over(&self.list().nodes).await;
            is_ready?;
        }
        Ok(self.list())
    }
}

impl LocalNodes for NodeControl {
    fn list(&self) -> NetworkNodes {
        Self::list(self)
    }

    fn followed(&self) -> String {
        Self::followed(self)
    }
}

async fn ready(name: &str, node: &NodeClient) -> Result<(), Failure> {
    let started = Instant::now();
    while let Err(error) = ready::started(node.ready().await) {
        if started.elapsed() > READY_LIMIT {
            let message = format!("{name} is not ready after {READY_LIMIT:?}: {error}");
            return Err(Failure::new(Exit::Timeout, "timeout", message));
        }
        polling::pause(started).await;
    }
    Ok(())
}
