//! Collects the nodes and their connections.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use synod_api::NodeClient;
use synod_api::control::NodeState;
use synod_api::node::{MemberBody, MemberRole, MemberStatus, PeerBody};
use synod_explorer_index::node::Node;
use synod_primitives::BlockHash;

use super::tips::Standing;
use crate::state::monitor::{Progress, Sample, promptly};
use crate::texts::Texts;
use crate::views::Views;

/// The most peers of a node that are shown; `synod up` runs no more nodes either.
const MAX_PEERS: usize = 32;

pub(crate) struct Topology {
    /// The peers beyond [`MAX_PEERS`].
    pub(crate) omitted_count: usize,
    pub(crate) nodes: Vec<SeenNode>,
    /// Connected nodes by their indexes, the lower one first.
    pub(crate) links: BTreeSet<(usize, usize)>,
}

/// What is known of a node.
pub(crate) struct SeenNode {
    pub(crate) name: String,
    /// `None` for a peer, which is not queried.
    pub(super) node: Option<Node>,
    pub(crate) state: NodeState,
    pub(crate) is_reachable: bool,
    pub(crate) side: usize,
    /// The state of its side, during a partition or a halt.
    pub(crate) progress: Option<Progress>,
    /// Shown only under `synod up`, and among the tips.
    pub(crate) url: Option<String>,
    pub(crate) delay_ms: u32,
    pub(crate) drop_percent: u32,
    pub(crate) height: Option<u32>,
    pub(crate) hash: Option<BlockHash>,
    /// Its tip relative to the explorer's chain, where that was compared.
    pub(crate) standing: Option<Standing>,
    /// Whether the explorer has the block of its tip.
    pub(crate) has_known_tip: bool,
    pub(crate) mempool_count: Option<u64>,
    /// Its role in a permissioned network.
    pub(crate) role: Option<&'static str>,
    pub(crate) is_leader: bool,
    /// The miners or validators that use it.
    pub(crate) producers: Vec<String>,
    /// The explorer follows it.
    pub(crate) is_followed: bool,
}

/// The language of names and roles, and whether nodes have roles.
#[derive(Clone, Copy)]
struct Context {
    t: &'static Texts,
    has_members: bool,
}

/// The parts of a node's responses that describe other nodes.
#[derive(Default)]
struct Neighbors {
    peer_count: u64,
    members: Option<MemberStatus>,
}

impl SeenNode {
    pub(super) fn named(name: String) -> Self {
        Self {
            name,
            node: None,
            state: NodeState::Running,
            is_reachable: true,
            side: 0,
            progress: None,
            url: None,
            delay_ms: 0,
            drop_percent: 0,
            height: None,
            hash: None,
            standing: None,
            has_known_tip: false,
            mempool_count: None,
            role: None,
            is_leader: false,
            producers: Vec::new(),
            is_followed: false,
        }
    }

    /// Reads a node's tip, and its role as it sees it: a leader that is cut off may still claim to lead.
    async fn query(&mut self, node: Node, context: Context) -> Neighbors {
        let Some(chain) = node.chain_or_timeout().await else {
            self.is_reachable = false;
            return Neighbors::default();
        };
        (self.height, self.hash) = (Some(chain.tip.height), Some(chain.tip.hash));
        self.mempool_count = Some(chain.status.mempool_count);
        let members = match context.has_members {
            true => promptly(node.members()).await,
            false => None,
        };
        if let Some(status) = &members {
            self.set_role(
                status,
                status.members.iter().find(|it| it.is_self),
                context.t,
            );
        }
        self.node = Some(node);
        Neighbors {
            peer_count: chain.status.peer_count,
            members,
        }
    }

    fn set_role(&mut self, status: &MemberStatus, member: Option<&MemberBody>, t: &Texts) {
        self.is_leader = member.is_some_and(|it| it.role == MemberRole::Leader);
        self.role = Some(match (self.is_leader, status.tolerates_lies) {
            _ if member.is_none() => t.network_page.observer,
            (true, true) => t.proposer,
            (false, true) => t.voter,
            (true, false) => t.leads,
            (false, false) if status.leader.is_none() => t.network_page.no_leader,
            (false, false) => t.follows,
        });
    }
}

/// Returns all nodes of `synod up`, or else the followed node and its peers.
pub(crate) async fn load(explorer: &Views, t: &'static Texts) -> Topology {
    read(
        explorer,
        explorer.state.sample_network().await.as_deref(),
        t,
    )
    .await
}

pub(super) async fn read(explorer: &Views, sample: Option<&Sample>, t: &'static Texts) -> Topology {
    let has_members = explorer.network().is_some_and(|it| it.has_members());
    let context = Context { t, has_members };
    let Some(sample) = sample else {
        return of_followed_node(explorer, context).await;
    };
    let mut queries = Vec::new();
    for node in &sample.nodes {
        queries.push(connected_peers(
            node.chain.is_some().then_some(&node.client),
        ));
    }
    let (mut nodes, mut links) = (Vec::new(), BTreeSet::new());
    for (index, peers) in join_all(queries).await.into_iter().enumerate() {
        nodes.push(controlled_node(sample, index, context.t));
        // A delayed connection goes to the address of a relay, but its other end lists the node's own URL.
        for url in peers
            .iter()
            .flatten()
            .filter_map(|peer| peer.url.as_deref())
        {
            // A peer is listed as connected until a request to it fails.
            let other = sample.nodes.iter().position(|node| {
                node.listed.url == url.trim_end_matches('/')
                    && node.listed.state != NodeState::Stopped
            });
            links.extend(other.map(|other| (index.min(other), index.max(other))));
        }
    }
    Topology {
        omitted_count: 0,
        nodes,
        links,
    }
}

fn controlled_node(sample: &Sample, index: usize, t: &Texts) -> SeenNode {
    let node = &sample.nodes[index];
    let producers = sample
        .producers
        .iter()
        .filter(|producer| producer.works_on(&[index]));
    let mut seen = SeenNode {
        node: Some(Node::new(node.client.clone())),
        url: Some(node.listed.url.clone()),
        state: node.listed.state,
        is_reachable: node.chain.is_some(),
        side: sample.side_index(index),
        progress: Some(sample.side(index).progress)
            .filter(|progress| sample.is_partitioned() || progress.is_stalled()),
        delay_ms: node.listed.delay_ms,
        drop_percent: node.listed.drop_percent,
        height: node.tip().map(|tip| tip.height),
        hash: node
            .tip()
            .map(|tip| BlockHash::from_bytes(tip.hash.to_internal())),
        mempool_count: node.chain.as_ref().map(|chain| chain.mempool_count),
        producers: producers.map(|producer| producer.name.clone()).collect(),
        is_followed: index == sample.followed,
        ..SeenNode::named(node.listed.name.clone())
    };
    if let Some(status) = &node.members {
        seen.set_role(
            status,
            status.members.iter().find(|member| member.is_self),
            t,
        );
        if seen.is_leader && sample.leader().is_some_and(|(_, leader)| leader != index) {
            (seen.is_leader, seen.role) = (false, Some(t.network_page.former_leader));
        }
    }
    seen
}

async fn connected_peers(node: Option<&NodeClient>) -> Option<Vec<PeerBody>> {
    let mut peers = promptly(node?.peers()).await?;
    peers.retain(|it| it.is_connected);
    Some(peers)
}

/// Security: peers are shown by number or member name, never by address.
async fn of_followed_node(explorer: &Views, context: Context) -> Topology {
    let t = context.t;
    let mut own = SeenNode::named(t.network_page.followed_node.to_owned());
    own.is_followed = true;
    let neighbors = own.query(explorer.state.node.clone(), context).await;
    let member_name = |member: &MemberBody| {
        let key = member.key.to_string();
        explorer.names.of(&key).unwrap_or(key)
    };
    let members = neighbors.members.as_ref();
    let own_member = members.and_then(|it| it.members.iter().find(|it| it.is_self));
    if let Some(member) = own_member {
        own.name = member_name(member);
    }
    let numbered = |number| SeenNode::named(format!("{} {number}", t.network_page.peer));
    let as_member = |status: &MemberStatus, member: &MemberBody| {
        let mut seen = SeenNode::named(member_name(member));
        seen.set_role(status, Some(member), t);
        seen.height = member.height;
        seen
    };
    let peers: Vec<SeenNode> = match (
        connected_peers(explorer.state.peers_source.as_deref()).await,
        members,
    ) {
        (Some(peers), _) => {
            let peer = |peer: &PeerBody| {
                let member = members.and_then(|status| {
                    let member = status
                        .members
                        .iter()
                        .find(|it| Some(it.key) == peer.member)?;
                    Some(as_member(status, member))
                });
                SeenNode {
                    height: peer.height,
                    hash: peer
                        .best_block_hash
                        .map(|it| BlockHash::from_bytes(it.to_internal())),
                    ..member.unwrap_or_else(|| numbered(peer.id))
                }
            };
            peers.iter().map(peer).collect()
        }
        // Only a member receives the messages of the others.
        (None, Some(status)) if own_member.is_some() => {
            let other = |it: &MemberBody| SeenNode {
                is_reachable: it.role != MemberRole::Silent,
                ..as_member(status, it)
            };
            status
                .members
                .iter()
                .filter(|it| !it.is_self)
                .map(other)
                .collect()
        }
        (None, _) => (1..=neighbors.peer_count)
            .take(MAX_PEERS)
            .map(numbered)
            .collect(),
    };
    let omitted_count = match peers.len() {
        // The numbered peers end at the limit.
        MAX_PEERS => usize::try_from(neighbors.peer_count).unwrap_or(usize::MAX),
        count => count,
    }
    .saturating_sub(MAX_PEERS);
    let nodes: Vec<SeenNode> = [own]
        .into_iter()
        .chain(peers.into_iter().take(MAX_PEERS))
        .collect();
    let linked = (1..nodes.len()).filter(|it| nodes[*it].is_reachable);
    let links = linked.map(|it| (0, it)).collect();
    Topology {
        omitted_count,
        nodes,
        links,
    }
}
