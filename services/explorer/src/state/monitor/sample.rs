//! The state of the whole network at one time.

use futures_util::future::join_all;
use synod_api::control::{NetworkNode, NodeState};
use synod_api::miner::MiningPolicy;
use synod_api::node::{BlockRef, ChainStatus, MemberRole, MemberStatus};
use synod_api::validator::ValidatorPhase;
use synod_api::{ClientError, HashHex, KeyHashHex, NodeClient};
use tokio::time::timeout;

use super::progress::{self, Progress};
use crate::state::Explorer;
use crate::state::consensus_health::{ConsensusHealth, NODE_TIMEOUT, reported_health};
use crate::state::console::{Console, Producer, ProducerClient};

#[derive(Debug)]
pub(crate) struct Sample {
    pub(crate) nodes: Vec<NodeSample>,
    pub(crate) producers: Vec<ProducerSample>,
    /// Ordered by their first nodes; one unless the network is partitioned.
    pub(crate) sides: Vec<Side>,
    /// The index of the explorer's node.
    pub(crate) followed: usize,
}

#[derive(Debug)]
pub(crate) struct NodeSample {
    pub(crate) listed: NetworkNode,
    pub(crate) client: NodeClient,
    /// `None` if it is stopped or does not respond.
    pub(crate) chain: Option<ChainStatus>,
    /// What its warnings say about its progress.
    pub(super) health: Option<ConsensusHealth>,
    pub(crate) members: Option<MemberStatus>,
    /// Its member key, which is remembered while it is stopped.
    pub(super) key: Option<HashHex>,
}

/// A miner or validator.
#[derive(Clone, Debug)]
pub(crate) struct ProducerSample {
    pub(crate) name: String,
    pub(crate) is_running: bool,
    /// The index of the running node that it uses.
    pub(crate) node: Option<usize>,
    /// It mines only on request.
    pub(super) is_manual: bool,
    /// It reports that a duty has failed, or why it waits.
    pub(super) has_error: bool,
    /// The delegate hashes of its keys.
    pub(super) delegates: Vec<String>,
}

/// Nodes that reach each other while they run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Side {
    /// Their indexes.
    pub(crate) nodes: Vec<usize>,
    /// Their names, separated by commas.
    pub(crate) names: String,
    pub(crate) progress: Progress,
}

/// Returns the response unless the request fails or is slow.
pub(crate) async fn promptly<T>(
    request: impl Future<Output = Result<T, ClientError>>,
) -> Option<T> {
    timeout(NODE_TIMEOUT, request).await.ok()?.ok()
}

impl Sample {
    pub(super) async fn take(
        explorer: &Explorer,
        console: &Console,
        previous: Option<&Self>,
    ) -> Option<Self> {
        let listed = promptly(console.operator.control.nodes()).await?.nodes;
        let has_members = explorer.follower.network()?.has_members();
        let (mut nodes, mut producers) = (Vec::new(), Vec::new());
        for (index, node) in listed.iter().enumerate() {
            let known = previous.and_then(|sample| sample.nodes.get(index));
            let known = known.filter(|known| known.listed.url == node.url);
            let client = match known {
                Some(known) => known.client.clone(),
                None => console.node(&node.url)?,
            };
            let key = known.and_then(|known| known.key);
            nodes.push(NodeSample::take(node, client, key, has_members));
        }
        for (index, producer) in console.producers.iter().enumerate() {
            let known = previous.and_then(|sample| sample.producers.get(index));
            producers.push(ProducerSample::take(producer, known, &listed));
        }
        let (nodes, producers) = tokio::join!(join_all(nodes), join_all(producers));
        let url = explorer.node.url();
        let followed = listed.iter().position(|node| node.url == url)?;
        let mut sample = Self {
            nodes,
            producers,
            sides: Vec::new(),
            followed,
        };
        for nodes in groups(&listed) {
            let progress = progress::assess(&sample, &nodes).await;
            let names = sample.names(&nodes);
            sample.sides.push(Side {
                nodes,
                names,
                progress,
            });
        }
        Some(sample)
    }

    pub(crate) fn is_partitioned(&self) -> bool {
        self.sides.len() > 1
    }

    /// Returns the index of a node's side.
    pub(crate) fn side_index(&self, node: usize) -> usize {
        self.sides
            .iter()
            .position(|side| side.nodes.contains(&node))
            .unwrap_or(0)
    }

    pub(crate) fn side(&self, node: usize) -> &Side {
        &self.sides[self.side_index(node)]
    }

    pub(crate) fn name(&self, node: usize) -> &str {
        &self.nodes[node].listed.name
    }

    pub(super) fn names(&self, nodes: &[usize]) -> String {
        let names: Vec<&str> = nodes.iter().map(|node| self.name(*node)).collect();
        names.join(", ")
    }

    /// Returns those of some nodes that are running.
    pub(crate) fn running(&self, nodes: &[usize]) -> Vec<&NodeSample> {
        nodes
            .iter()
            .map(|index| &self.nodes[*index])
            .filter(|node| node.is_running())
            .collect()
    }

    /// Returns the running node with the highest tip among some nodes.
    pub(crate) fn highest(&self, nodes: &[usize]) -> Option<&NodeSample> {
        self.running(nodes)
            .into_iter()
            .max_by_key(|node| node.tip().map(|tip| tip.height))
    }

    /// Marks the members that are stopped or cut off from the explorer's node, which takes seconds to notice that.
    pub(super) fn mark_unreachable(&self, status: &mut MemberStatus) {
        let reachable = self.running(&self.side(self.followed).nodes);
        for member in status.members.iter_mut().filter(|member| !member.is_self) {
            let has_key = |node: &NodeSample| node.key == Some(member.key);
            if self.nodes.iter().any(has_key) && !reachable.iter().copied().any(has_key) {
                member.role = MemberRole::Silent;
                // The turn of a BFT proposer comes even while it is down.
                status
                    .leader
                    .take_if(|key| *key == member.key && !status.tolerates_lies);
            }
        }
    }

    /// Returns whether a key belongs to a validator that is stopped, or cut off from the explorer's node.
    pub(crate) fn is_absent(&self, delegate: KeyHashHex) -> bool {
        let side = &self.side(self.followed).nodes;
        super::sealing::producer(self, delegate).is_some_and(|own| !own.works_on(side))
    }

    /// Returns the latest term or ballot that has an elected leader, and that node's index.
    pub(crate) fn leader(&self) -> Option<(u64, usize)> {
        let claims = self.nodes.iter().enumerate().filter_map(|(index, node)| {
            let status = node.members.as_ref()?;
            let leads = node.is_running() && !status.tolerates_lies && status.leader? == node.key?;
            leads.then_some((status.term, index))
        });
        claims.max()
    }
}

/// Groups the nodes by side. One that drops all its messages is a side of its own.
fn groups(nodes: &[NetworkNode]) -> Vec<Vec<usize>> {
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        let reaches = |other: &NetworkNode| {
            other.side == node.side && other.drop_percent.max(node.drop_percent) < 100
        };
        match groups.iter_mut().find(|group| reaches(&nodes[group[0]])) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }
    groups
}

impl NodeSample {
    async fn take(
        listed: &NetworkNode,
        client: NodeClient,
        mut key: Option<HashHex>,
        has_members: bool,
    ) -> Self {
        let (mut chain, mut members) = (None, None);
        if listed.state != NodeState::Stopped {
            chain = promptly(client.chain()).await;
        }
        let health = chain.as_ref().and_then(reported_health);
        if has_members && chain.is_some() && listed.state == NodeState::Running {
            members = promptly(client.members()).await;
        }
        if let Some(status) = &members {
            key = status
                .members
                .iter()
                .find(|member| member.is_self)
                .map(|member| member.key);
        }
        Self {
            listed: listed.clone(),
            client,
            chain,
            health,
            members,
            key,
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.listed.state == NodeState::Running
    }

    pub(crate) fn tip(&self) -> Option<BlockRef> {
        self.chain.as_ref().map(|chain| BlockRef {
            height: chain.height,
            hash: chain.best_block_hash,
        })
    }

    pub(crate) fn final_height(&self) -> Option<u32> {
        Some(self.chain.as_ref()?.finalized?.height)
    }
}

impl ProducerSample {
    /// One that does not respond, as during a snapshot, keeps its known state.
    async fn take(producer: &Producer, known: Option<&Self>, nodes: &[NetworkNode]) -> Self {
        let mut sample = known.cloned().unwrap_or_else(|| Self {
            name: producer.name.clone(),
            is_running: true,
            node: None,
            is_manual: false,
            has_error: false,
            delegates: Vec::new(),
        });
        // Producers move to another node when theirs stops, except validators while faults are injected.
        let mut may_move = true;
        match &producer.client {
            ProducerClient::Miner(miner) => {
                if let Some(status) = promptly(miner.status()).await {
                    sample.is_running = status.running;
                    sample.is_manual = status.policy == MiningPolicy::Manual;
                }
            }
            ProducerClient::Validator(validator) => {
                may_move = nodes
                    .iter()
                    .all(|node| node.side + node.delay_ms + node.drop_percent == 0);
                if let Some(status) = promptly(validator.status()).await {
                    sample.is_running = status.phase != ValidatorPhase::Paused;
                    sample.has_error = status.last_error.is_some();
                    sample.delegates = status.keys.into_iter().map(|key| key.delegate).collect();
                }
            }
        }
        let is_running = |index: &usize| {
            nodes
                .get(*index)
                .is_some_and(|node| node.state == NodeState::Running)
        };
        let others = (0..nodes.len()).filter(|_| may_move);
        sample.node = [producer.home].into_iter().chain(others).find(is_running);
        sample
    }

    /// Returns whether it runs and uses one of these nodes.
    pub(crate) fn works_on(&self, nodes: &[usize]) -> bool {
        self.is_running && self.node.is_some_and(|node| nodes.contains(&node))
    }
}
