//! Moves the explorer and the miners when the operator stops, starts or selects a node.
//!
//! A service uses its own node while that runs, and otherwise the first one that does. Its pool gets only that node:
//! probes would lead it out of a partition that a test has made, and only after the command has returned.

use std::sync::atomic::Ordering;
use std::time::Duration;

use synod_api::control::{NetworkNode, NodeState};
use synod_service::upstreams::Nodes;
use tokio::time::{Instant, timeout};

use super::{NodeControl, node_name};
use crate::failure::{Exit, Failure};
use crate::polling;

/// How long a node may take to get the blocks and transactions of the node that it replaces.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);

/// The node of one service.
pub(super) struct NodeChoice {
    /// The node that it prefers, counted from 0; `None` for the explorer, whose node the operator chooses.
    home: Option<usize>,
    current: usize,
    pool: Nodes,
}

impl NodeControl {
    /// Returns the node for a service that prefers the node `home`, counted from 0.
    pub(in crate::up) async fn node_for(&self, home: usize) -> Nodes {
        self.add_choice(Some(home)).await
    }

    /// As [`Self::node_for`], for the explorer.
    pub(in crate::up) async fn node_for_explorer(&self) -> Nodes {
        self.add_choice(None).await
    }

    async fn add_choice(&self, home: Option<usize>) -> Nodes {
        let current = home.unwrap_or(0);
        let pool = Nodes::single(self.node(current).client);
        let choice = NodeChoice {
            home,
            current,
            pool: pool.clone(),
        };
        self.choices.lock().await.push(choice);
        pool
    }

    /// Returns the name of the node that the explorer follows while that node runs.
    pub(crate) fn followed(&self) -> String {
        node_name(self.followed.load(Ordering::Relaxed))
    }

    /// Moves the explorer to a node, even if that one is behind.
    ///
    /// # Errors
    /// There is no such node, or it is not running.
    pub(crate) async fn follow(&self, name: &str) -> Result<(), Failure> {
        let _changing = self.changing.lock().await;
        let (index, nodes) = (self.find(name)?, self.list().nodes);
        if nodes[index].state != NodeState::Running {
            let message = format!("{name} is not running");
            return Err(Failure::new(Exit::Refused, "no-node", message)
                .hint(format!("run `synod node start {name}`")));
        }
        let mut choices = self.choices.lock().await;
        let explorer = choices.iter_mut().find(|choice| choice.home.is_none());
        if let Some(choice) = explorer
            && choice.current != index
        {
            if nodes[index].side == nodes[choice.current].side {
                // A block that is still being relayed should not appear as a reorganization.
                let _ = timeout(HANDOVER_TIMEOUT, self.catch_up(index, choice.current)).await;
            }
            choice.current = index;
            choice.pool.replace(&[self.node(index).client]);
        }
        self.followed.store(index, Ordering::Relaxed);
        Ok(())
    }

    /// Moves the services to the nodes that they should use once the nodes are in these states.
    pub(super) async fn hand_over(&self, nodes: &[NetworkNode]) {
        let is_running = |index: &usize| nodes[*index].state == NodeState::Running;
        for choice in self.choices.lock().await.iter_mut() {
            let home = choice.home.unwrap_or(self.followed.load(Ordering::Relaxed));
            let mut candidates = [home].into_iter().chain(0..nodes.len());
            let current = choice.current;
            let Some(wanted) = candidates.find(is_running).filter(|it| *it != current) else {
                continue;
            };
            if nodes[wanted].side == nodes[current].side {
                // Correctness: a node that is behind would make the explorer take back blocks and payments.
                let caught_up = timeout(HANDOVER_TIMEOUT, self.catch_up(wanted, current)).await;
                if caught_up.is_err() && is_running(&current) {
                    continue;
                }
            }
            choice.current = wanted;
            choice.pool.replace(&[self.node(wanted).client]);
        }
    }

    /// Waits until a node has as many blocks and transactions as another one, if that still responds.
    async fn catch_up(&self, node: usize, other: usize) {
        let (node, other) = (self.node(node).client, self.node(other).client);
        let since = Instant::now();
        while let Ok(theirs) = other.chain().await {
            let wanted = (theirs.height, theirs.mempool_count);
            let ours = node.chain().await;
            if ours.is_ok_and(|it| (it.height, it.mempool_count) >= wanted) {
                return;
            }
            polling::pause(since).await;
        }
    }
}
