//! Stops and starts single Lightning nodes of a running network.

use std::sync::Arc;

use anyhow::Result;
use synod_api::control::{NetworkNode, NetworkNodes, NodeState, SetNodeState};
use synod_api::endpoints::LightningEndpoint;

use super::process::Process;
use super::{channels, routes};
use crate::failure::{Exit, Failure};

/// The Lightning nodes of a network, in their order.
#[derive(Default)]
pub(in crate::up) struct Row {
    pub(in crate::up) endpoints: Vec<LightningEndpoint>,
    pub(super) processes: Vec<Arc<Process>>,
}

impl Row {
    /// Finds a node by its name.
    pub(in crate::up) fn find(&self, name: &str) -> Option<usize> {
        self.endpoints.iter().position(|it| it.name == name)
    }

    /// Stops, kills or starts a node, and returns the states of all when it is done.
    ///
    /// # Errors
    /// A pause is requested, or the node fails.
    pub(in crate::up) async fn set_state(
        &self,
        index: usize,
        wanted: SetNodeState,
    ) -> Result<NetworkNodes, Failure> {
        let name = &self.endpoints[index].name;
        let done = match wanted.state {
            NodeState::Running => self.start(index).await,
            NodeState::Stopped => self.processes[index].stop(wanted.at_once).await,
            NodeState::Paused => {
                let message = "a Lightning node cannot be paused";
                return Err(Failure::new(Exit::Refused, "node-failed", message)
                    .hint(format!("stop it with `synod node stop {name}`")));
            }
        };
        done.map_err(|error| {
            let message = format!("cannot change the state of {name}: {error:#}");
            Failure::new(Exit::Refused, "node-failed", message)
        })?;
        Ok(self.list().await)
    }

    /// Starts a node, and waits until payments pass between it and the nodes that run next to it.
    async fn start(&self, index: usize) -> Result<()> {
        self.processes[index].start().await?;
        let nodes = self.list().await.nodes;
        let runs = |node: &&NetworkNode| node.state == NodeState::Running;
        let first = index - nodes[..index].iter().rev().take_while(runs).count();
        let end = index + nodes[index..].iter().take_while(runs).count();
        let reachable = &self.endpoints[first..end];
        channels::connect(reachable).await?;
        routes::wait(reachable).await
    }

    async fn list(&self) -> NetworkNodes {
        let mut nodes = Vec::new();
        for (endpoint, process) in self.endpoints.iter().zip(&self.processes) {
            nodes.push(NetworkNode {
                name: endpoint.name.clone(),
                url: endpoint.url.clone(),
                state: match process.is_running().await {
                    true => NodeState::Running,
                    false => NodeState::Stopped,
                },
                side: 0,
                delay_ms: 0,
                drop_percent: 0,
            });
        }
        NetworkNodes { nodes }
    }
}
