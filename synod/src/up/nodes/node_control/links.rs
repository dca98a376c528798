//! Connectivity between nodes: partitions, delays, losses.
//!
//! Nothing here needs privileges. Both nodes of a connection remove each other, and no node connects to a peer that was
//! removed until it is added again. Where a connection is to be slow or to break, they add each other by the address of
//! a [`FaultyLink`]. Validators keep to their own node meanwhile, so that nothing gets past.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use synod_api::control::{
    MAX_LINK_DELAY_MS, NetworkNode, NetworkNodes, NodeState, Partition, SetNodeLink,
};
use synod_api::node::{PeerBody, PeerDirection};
use tokio::time::{Instant, sleep};

use super::NodeControl;
use super::faulty_link::{FaultyLink, LinkFault};
use crate::failure::{Exit, Failure};

/// The timeout for closing the connections across a partition.
const CUT_LIMIT: Duration = Duration::from_secs(20);
/// The pause between two passes, in which a connection that is being established appears.
const CUT_PAUSE: Duration = Duration::from_millis(20);

/// Two nodes by their numbers, the lower one first.
type Pair = (usize, usize);

impl NodeControl {
    /// Partitions the network into sides, and returns when no connection between them is left.
    ///
    /// # Errors
    /// A node is unknown or named twice, or all would be on one side.
    pub(crate) async fn part(&self, partition: &Partition) -> Result<NetworkNodes, Failure> {
        let _changing = self.changing.lock().await;
        let sides = self.sides(partition)?;
        self.rewire(|nodes| {
            for (node, side) in nodes.iter_mut().zip(sides) {
                node.side = side;
            }
        })
        .await
    }

    /// Lets all nodes reach each other again, at once and without losses.
    ///
    /// # Errors
    /// A node does not respond.
    pub(crate) async fn heal(&self) -> Result<NetworkNodes, Failure> {
        let _changing = self.changing.lock().await;
        self.rewire(|nodes| {
            for node in nodes {
                (node.side, node.delay_ms, node.drop_percent) = (0, 0, 0);
            }
        })
        .await
    }

    /// Sets the latency and message loss of all connections of a node.
    ///
    /// # Errors
    /// There is no such node, or a value is out of range.
    pub(crate) async fn set_link(
        &self,
        name: &str,
        wanted: SetNodeLink,
    ) -> Result<NetworkNodes, Failure> {
        let _changing = self.changing.lock().await;
        let index = self.find(name)?;
        let usage = |message| Err(Failure::new(Exit::Usage, "usage", message));
        if wanted.delay_ms.is_some_and(|it| it > MAX_LINK_DELAY_MS) {
            return usage(format!("the delay must be at most {MAX_LINK_DELAY_MS} ms"));
        }
        if wanted.drop_percent.is_some_and(|it| it > 100) {
            return usage("drop_percent must be at most 100".to_owned());
        }
        self.rewire(|nodes| {
            let node = &mut nodes[index];
            node.delay_ms = wanted.delay_ms.unwrap_or(node.delay_ms);
            node.drop_percent = wanted.drop_percent.unwrap_or(node.drop_percent);
        })
        .await
    }

    fn sides(&self, partition: &Partition) -> Result<Vec<u32>, Failure> {
        let mut sides = vec![None; self.list().nodes.len()];
        for (side, names) in (0..).zip(&partition.sides) {
            for name in names {
                let place = &mut sides[self.find(name)?];
                if place.replace(side).is_some() {
                    let message = format!("{name} is named twice");
                    return Err(Failure::new(Exit::Usage, "usage", message));
                }
            }
        }
        let rest = u32::try_from(partition.sides.len()).unwrap_or(u32::MAX);
        let sides: Vec<u32> = sides.into_iter().map(|it| it.unwrap_or(rest)).collect();
        if sides.iter().all(|side| Some(side) == sides.first()) {
            let message = "all nodes would be on one side";
            return Err(Failure::new(Exit::Usage, "usage", message)
                .hint("write the sides as node-1,node-2/node-3"));
        }
        Ok(sides)
    }

    /// Updates the nodes' state, and returns when their connections match it.
    async fn rewire(
        &self,
        change: impl FnOnce(&mut Vec<NetworkNode>),
    ) -> Result<NetworkNodes, Failure> {
        let before = self.list().nodes;
        self.change(change);
        let now = self.list();
        let nodes = &now.nodes;
        let is_sound = |it: &NetworkNode| it.side == 0 && it.delay_ms == 0 && it.drop_percent == 0;
        let has_faults = !nodes.iter().all(is_sound);
        self.has_faults.store(has_faults, Ordering::Relaxed);
        let pairs = (0..nodes.len()).flat_map(|high| (0..high).map(move |low| (low, high)));
        let changed: Vec<Pair> = pairs
            .filter(|pair| fault_between(&before, *pair) != fault_between(nodes, *pair))
            .collect();
        self.cut(&changed).await?;
        for (low, high) in changed {
            for (from, to) in [(low, high), (high, low)] {
                self.open_link(nodes, from, to).await?;
            }
        }
        self.hand_over(nodes).await;
        Ok(now)
    }

    /// Connects two nodes, through a proxy if their link has faults.
    pub(super) async fn open_link(
        &self,
        nodes: &[NetworkNode],
        from: usize,
        to: usize,
    ) -> Result<(), Failure> {
        self.faulty_links().remove(&(from, to));
        let Some(fault) = fault_between(nodes, (from, to)) else {
            return Ok(());
        };
        if fault != LinkFault::default() {
            let link = FaultyLink::open(self.node(to).address, fault).await;
            let link = link.map_err(|error| {
                let message = format!("cannot open a link to {}: {error}", nodes[to].name);
                Failure::new(Exit::Internal, "no-link", message)
            })?;
            self.faulty_links().insert((from, to), link);
        }
        if nodes[from].state == NodeState::Stopped {
            // It gets its peers when it starts.
            return Ok(());
        }
        let url = self.url_between(nodes, from, to);
        let added = self.node(from).client.add_peer(&url).await;
        added.map_err(|error| Failure::of_request("cannot connect two nodes", &error))?;
        Ok(())
    }

    /// Keeps the selected links, each a pair of dialing and dialed node, from being bypassed with a learned address.
    ///
    /// A node forgets at a restart which peers were removed, and only a listed peer can be removed. So it is added first.
    pub(super) async fn close_bypasses(
        &self,
        is_selected: impl Fn(usize, usize) -> bool,
    ) -> Result<(), Failure> {
        let nodes = self.list().nodes;
        let mut links = Vec::from_iter(self.faulty_links().keys().copied());
        links
            .retain(|&(from, to)| is_selected(from, to) && nodes[from].state != NodeState::Stopped);
        let failed = |error| Failure::of_request("cannot remove a direct connection", &error);
        for (from, to) in links {
            let client = self.node(from).client;
            let url = nodes[to].url.as_str();
            client.add_peer(url).await.map_err(failed)?;
            for peer in client.peers().await.map_err(failed)? {
                if peer.direction == PeerDirection::Outbound && peer.url.as_deref() == Some(url) {
                    client.remove_peer(peer.id).await.map_err(failed)?;
                }
            }
        }
        Ok(())
    }

    fn faulty_links(&self) -> MutexGuard<'_, BTreeMap<(usize, usize), FaultyLink>> {
        self.faulty_links
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the URL at which a node reaches another one.
    fn url_between(&self, nodes: &[NetworkNode], from: usize, to: usize) -> String {
        let links = self.faulty_links();
        let link = links.get(&(from, to)).map(|link| &link.url);
        link.unwrap_or(&nodes[to].url).clone()
    }

    /// The addresses by which a node reaches those on its side.
    pub(super) fn peers(&self, index: usize) -> Vec<String> {
        let nodes = self.list().nodes;
        let side = nodes[index].side;
        let others = (0..nodes.len()).filter(|other| *other != index && nodes[*other].side == side);
        others
            .map(|other| self.url_between(&nodes, index, other))
            .collect()
    }

    /// Ends the connections of these pairs and of different sides; repeats, since new ones may be opening.
    pub(super) async fn cut(&self, pairs: &[Pair]) -> Result<(), Failure> {
        let started = Instant::now();
        let mut quiet = 0;
        // A connection that was being established appears in the second pass.
        while quiet < 2 {
            quiet = if self.cut_once(pairs).await? {
                0
            } else {
                quiet + 1
            };
            if started.elapsed() > CUT_LIMIT {
                let message = "partitioned nodes keep reconnecting";
                return Err(Failure::new(Exit::Timeout, "timeout", message));
            }
            sleep(CUT_PAUSE).await;
        }
        Ok(())
    }

    /// Returns whether an unwanted connection existed.
    async fn cut_once(&self, pairs: &[Pair]) -> Result<bool, Failure> {
        let nodes = self.list().nodes;
        let mut was_connected = false;
        for index in 0..nodes.len() {
            if nodes[index].state == NodeState::Stopped {
                continue;
            }
            let node = self.node(index);
            let peers = node.client.peers().await;
            let peers =
                peers.map_err(|error| Failure::of_request("cannot list a node's peers", &error))?;
            for peer in peers {
                let Some(other) = self.other_end(&nodes, index, &peer) else {
                    continue;
                };
                let is_named = pairs.contains(&(index.min(other), index.max(other)));
                if is_named || nodes[index].side != nodes[other].side {
                    // The peer may have disconnected already.
                    let _ = node.client.remove_peer(peer.id).await;
                    was_connected = true;
                }
            }
        }
        Ok(was_connected)
    }

    /// Returns the index of the node behind a peer connection.
    fn other_end(&self, nodes: &[NetworkNode], index: usize, peer: &PeerBody) -> Option<usize> {
        let url = peer.url.as_deref()?.trim_end_matches('/');
        let is_outbound = peer.direction == PeerDirection::Outbound;
        let links = self.faulty_links();
        let is_link = |other| links.get(&(index, other)).is_some_and(|it| it.url == url);
        (0..nodes.len()).find(|other| nodes[*other].url == url || (is_outbound && is_link(*other)))
    }
}

/// Returns the faults of the link between two nodes; `None` when they are on different sides.
fn fault_between(nodes: &[NetworkNode], (one, other): Pair) -> Option<LinkFault> {
    let (one, other) = (&nodes[one], &nodes[other]);
    (one.side == other.side).then(|| LinkFault {
        delay: Duration::from_millis((one.delay_ms + other.delay_ms).into()),
        lost_percent: (one.drop_percent + other.drop_percent).min(100),
    })
}
