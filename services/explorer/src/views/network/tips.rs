//! The chain tip of each node, relative to the explorer's chain.

use futures_util::future::join_all;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::node::Node;
use synod_explorer_index::snapshot::Snapshot;

use super::topology::SeenNode;
use crate::state::monitor::promptly;
use crate::views::Views;

#[derive(Clone, Copy)]
pub(crate) enum Standing {
    /// On the same chain, by this many blocks; 0 at the same tip.
    Behind(u32),
    Ahead,
    OtherBranch,
}

/// Queries the followed node, and then the other nodes of `synod up` or of the settings.
pub(crate) async fn tips(explorer: &Views) -> Result<Vec<SeenNode>, ExploreError> {
    explorer.catch_up().await;
    let known = explorer
        .state
        .snapshots
        .pool()
        .tip
        .map_or(0, |tip| tip.height);
    let mut nodes = join_all(
        named_nodes(explorer)
            .await
            .into_iter()
            .map(|(name, node)| query(name, node)),
    )
    .await;
    compare(
        &mut nodes,
        known,
        &mut explorer.state.snapshots.take().await?,
    )
    .await;
    Ok(nodes)
}

/// A node is called by its name under `synod up`, and otherwise by its URL.
async fn named_nodes(explorer: &Views) -> Vec<(String, Node)> {
    let state = &explorer.state;
    let mut others = Vec::from_iter(
        state
            .other_nodes
            .iter()
            .map(|node| (node.url(), node.clone())),
    );
    if let Some(console) = &state.console
        && let Some(listed) = promptly(console.operator.control.nodes()).await
    {
        let sample = state.monitor.latest();
        for node in listed.nodes {
            let sampled = sample
                .iter()
                .flat_map(|it| &it.nodes)
                .find(|it| it.listed.url == node.url);
            let client = sampled
                .map(|it| it.client.clone())
                .or_else(|| console.node(&node.url));
            others.extend(client.map(|client| (node.name, Node::new(client))));
        }
    }
    let url = state.node.url();
    let own = others.extract_if(.., |(_, node)| node.url() == url).last();
    others.insert(0, (own.map_or(url, |(name, _)| name), state.node.clone()));
    others
}

async fn query(name: String, node: Node) -> SeenNode {
    let tip = node.chain_or_timeout().await.map(|chain| chain.tip);
    SeenNode {
        url: Some(node.url()),
        node: Some(node),
        is_reachable: tip.is_some(),
        height: tip.map(|tip| tip.height),
        hash: tip.map(|tip| tip.hash),
        ..SeenNode::named(name)
    }
}

/// Gives the nodes their standing. `known` is the explorer's height before they were queried; a later block makes no node late.
pub(super) async fn compare(nodes: &mut [SeenNode], known: u32, snapshot: &mut Snapshot) {
    for seen in nodes {
        let Some(height) = seen.height else {
            continue;
        };
        let behind = Standing::Behind(known.saturating_sub(height));
        let block = match seen.hash {
            Some(hash) => snapshot.block(hash).await.ok().flatten(),
            None => None,
        };
        seen.has_known_tip = block.is_some();
        seen.standing = Some(match (block, &seen.node) {
            _ if seen.hash.is_none() => behind,
            (Some(block), _) if block.stale.is_none() => behind,
            (None, Some(node)) if node.has_block_or_timeout(snapshot.tip).await => Standing::Ahead,
            // Without a node to query, any unknown block above the explorer's tip counts as ahead.
            (None, None) if height > snapshot.tip.height => Standing::Ahead,
            _ => Standing::OtherBranch,
        });
    }
}
