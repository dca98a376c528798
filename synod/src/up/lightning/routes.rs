//! Makes sure that each node of a row finds a route to each other one.
//!
//! A payer knows its own channels, and an invoice names those of the recipient. That is enough for three nodes. In a longer
//! row the payer has to learn the channels in between from announcements, which need six confirmations.

use std::time::Duration;

use anyhow::{Result, anyhow};
use synod_api::endpoints::{LightningEndpoint, TokenEndpoint};
use synod_api::lightning::{ChannelState, GraphChannel, LightningChannel};
use synod_api::{MinerClient, NodeClient};
use tokio::time::{Instant, timeout};

use super::{LightningContext, client, node_id};
use crate::control::produce;
use crate::polling;

/// The longest row that needs no announcements.
const MAX_UNANNOUNCED_NODES: usize = 3;
/// The confirmations with which a channel is announced (BOLT 7).
const ANNOUNCED_CONFIRMATIONS: u32 = 6;
/// The most blocks that are added: up to the second repetition of the announcements, which come every six blocks.
const MAX_BLOCKS: u32 = 13;
/// The timeout for all blocks.
const BLOCKS_LIMIT: Duration = Duration::from_secs(120);
/// How long announcements may take to spread before another block is added.
const SPREAD_LIMIT: Duration = Duration::from_millis(500);
/// The timeout for routes between nodes that are connected.
const ROUTES_LIMIT: Duration = Duration::from_secs(10);

/// Confirms new channels, and in a long row adds blocks until they are announced.
///
/// A node drops the peer's signatures for an announcement if it has not seen the channel's first confirmation, and they are
/// not sent again. So all nodes must see that block before the user can add six at once.
///
/// # Errors
/// A node does not respond, or no block can be made.
pub(super) async fn confirm(
    context: &LightningContext<'_>,
    nodes: &[LightningEndpoint],
) -> Result<()> {
    let confirming = async {
        for _ in 0..MAX_BLOCKS {
            add_block(context, nodes).await?;
            let confirmations = confirmations(nodes).await?;
            let is_done = match nodes.len() {
                ..=MAX_UNANNOUNCED_NODES => confirmations > 0,
                _ if confirmations < ANNOUNCED_CONFIRMATIONS => false,
                _ => has_routes_within(SPREAD_LIMIT, nodes).await?,
            };
            if is_done {
                break;
            }
        }
        Ok(())
    };
    // The channels work without: slow blocks must not fail the start.
    timeout(BLOCKS_LIMIT, confirming).await.unwrap_or(Ok(()))
}

/// Waits until the channels between connected neighbours can pay, and are known where they need to be. A channel that is
/// closing never can, so the timeout is only a warning.
///
/// # Errors
/// A node does not respond.
pub(super) async fn wait(nodes: &[LightningEndpoint]) -> Result<()> {
    if !has_routes_within(ROUTES_LIMIT, nodes).await? {
        tracing::warn!("some Lightning nodes have no route to each other yet");
    }
    Ok(())
}

async fn has_routes_within(limit: Duration, nodes: &[LightningEndpoint]) -> Result<bool> {
    let since = Instant::now();
    while !has_routes(nodes).await? {
        if since.elapsed() > limit {
            return Ok(false);
        }
        polling::pause(since).await;
    }
    Ok(true)
}

async fn has_routes(nodes: &[LightningEndpoint]) -> Result<bool> {
    let channels = channels_between(nodes).await?;
    if channels.iter().any(|it| it.state != ChannelState::Ready) {
        return Ok(false);
    }
    if nodes.len() <= MAX_UNANNOUNCED_NODES {
        return Ok(true);
    }
    let mut wanted = Vec::new();
    for (node, next) in nodes.iter().zip(nodes.iter().skip(1)) {
        if let Some(height) = announced_height(node, next).await? {
            wanted.push(([node_id(node), node_id(next)], height));
        }
    }
    for node in nodes {
        let known = client(node)?.graph().await?.channels;
        let knows =
            |(ends, height): &([&str; 2], u32)| known.iter().any(|it| is_route(it, *ends, *height));
        if !wanted.iter().all(knows) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the height at which the channel of two nodes was confirmed; none if it is closed or too young to be announced.
async fn announced_height(
    node: &LightningEndpoint,
    next: &LightningEndpoint,
) -> Result<Option<u32>> {
    let node = client(node)?;
    let tip = node.node().await?.height;
    let channels = node.channels().await?.channels.into_iter();
    let channels = channels.filter(|it| it.announced && it.peer == node_id(next));
    let most = channels.map(|it| it.confirmations).max();
    let most = most.filter(|it| *it >= ANNOUNCED_CONFIRMATIONS);
    Ok(most.map(|it| (tip + 1).saturating_sub(it)))
}

/// Returns whether payments can be routed through an announced channel between two nodes. The graph keeps closed channels,
/// so one from before `height` does not count; a channel's id begins with its height (BOLT 7).
fn is_route(channel: &GraphChannel, ends: [&str; 2], height: u32) -> bool {
    channel.short_channel_id >> 40 >= u64::from(height)
        && ends.contains(&channel.node_one.as_str())
        && ends.contains(&channel.node_two.as_str())
        && channel.one_to_two.is_some()
        && channel.two_to_one.is_some()
}

/// Lists the channels that the nodes have with each other, as each end sees them.
async fn channels_between(nodes: &[LightningEndpoint]) -> Result<Vec<LightningChannel>> {
    let mut channels = Vec::new();
    for node in nodes {
        channels.extend(client(node)?.channels().await?.channels);
    }
    channels.retain(|channel| nodes.iter().any(|it| node_id(it) == channel.peer));
    Ok(channels)
}

/// Returns the fewest confirmations that a node has seen of a channel.
async fn confirmations(nodes: &[LightningEndpoint]) -> Result<u32> {
    let channels = channels_between(nodes).await?;
    let fewest = channels.iter().map(|it| it.confirmations).min();
    Ok(fewest.unwrap_or(0))
}

/// Adds a block, and waits until all Lightning nodes have seen it.
async fn add_block(context: &LightningContext<'_>, nodes: &[LightningEndpoint]) -> Result<()> {
    let chain_nodes = context.nodes.iter();
    let chain_nodes =
        chain_nodes.map(|TokenEndpoint { url, token }| NodeClient::new(url)?.with_token(token));
    let chain_nodes = chain_nodes.collect::<Result<Vec<_>, _>>()?;
    let before = chain_nodes[0].chain().await?.height;
    if let Some(TokenEndpoint { url, token }) = context.miner {
        MinerClient::new(url)?.with_token(token)?.mine(1).await?;
    } else {
        let made = produce::blocks(context.data, &chain_nodes, 1).await;
        made.map_err(|failure| anyhow!("{failure}"))?;
    }
    let since = Instant::now();
    for node in nodes {
        let node = client(node)?;
        while node.node().await?.height <= before {
            polling::pause(since).await;
        }
    }
    Ok(())
}
