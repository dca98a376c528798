//! Lets the nodes agree before and after a step that removes payments or changes connections.
//!
//! Only the explorer's node and its peers take part, and none whose link a test has made slow or lossy. Nothing here fails a
//! step: nodes may stay apart on purpose.

use std::time::Duration;

use futures_util::future::try_join_all;
use synod_api::NodeClient;
use synod_api::control::NetworkNodes;
use synod_api::node::Topic;
use tokio::time::{Instant, timeout_at};

use super::changes::Changes;
use super::network::{NamedNode, RunningNetwork, Services};
use super::{NetworkArgs, produce};

/// How long the node that is furthest behind may get no block before the step goes on without it.
const STALL_LIMIT: Duration = Duration::from_secs(5);

/// Gives the nodes the payments that relay has not brought them yet.
pub(crate) async fn mempools(args: &NetworkArgs, states: &NetworkNodes) {
    if let Some((_, nodes)) = linked_nodes(args, states).await {
        let _ = produce::share_mempools(&nodes).await;
    }
}

/// Waits until the nodes have the same tip, or each has as much work as the best one has now. Then shares their mempools.
pub(crate) async fn chains_and_mempools(args: &NetworkArgs, states: &NetworkNodes) {
    if let Some((network, nodes)) = linked_nodes(args, states).await
        && chains(&network, &nodes).await.is_some()
    {
        let _ = produce::share_mempools(&nodes).await;
    }
}

/// Returns `None` if a node does not respond, or stalls.
async fn chains(network: &Services, nodes: &[NodeClient]) -> Option<()> {
    let (mut changes, mut wanted, mut reached) = (None, None, None);
    let mut deadline = Instant::now();
    loop {
        let tips = try_join_all(nodes.iter().map(NodeClient::chain))
            .await
            .ok()?;
        let work = Vec::from_iter(tips.iter().map(|it| it.chainwork.to_bytes()));
        let least = work.iter().min().copied();
        wanted = wanted.or(work.iter().max().copied());
        let is_one_tip = tips
            .windows(2)
            .all(|it| it[0].best_block_hash == it[1].best_block_hash);
        if is_one_tip || least >= wanted {
            return Some(());
        }
        if least > reached {
            (reached, deadline) = (least, Instant::now() + STALL_LIMIT);
        }
        let changes = changes.get_or_insert_with(|| Changes::follow(network, &[Topic::Blocks]));
        timeout_at(deadline, changes.next()).await.ok()?;
    }
}

/// Returns the nodes that take part, if there are several.
async fn linked_nodes(
    args: &NetworkArgs,
    states: &NetworkNodes,
) -> Option<(Services, Vec<NodeClient>)> {
    let network = RunningNetwork::find(args).await.ok()?.services;
    let is_sound = |node: &NamedNode| {
        let mut states = states.nodes.iter();
        states.any(|it| it.name == node.name && it.delay_ms + it.drop_percent == 0)
    };
    let (first, others) = network.nodes.split_first()?;
    if others.is_empty() || !is_sound(first) {
        return None;
    }
    // A test may have split the network by removing peers.
    let peers = first.client.peers().await.ok()?;
    let mut nodes = vec![first.client.clone()];
    for node in others {
        let mut urls = peers.iter().filter_map(|peer| peer.url.as_deref());
        if is_sound(node) && urls.any(|url| node.client.root() == url.trim_end_matches('/')) {
            nodes.push(node.client.clone());
        }
    }
    (nodes.len() > 1).then_some((network, nodes))
}
