//! What a node took in while it had nobody to tell it to.

use synod_api::HashHex;
use tempfile::TempDir;

use super::support::until;
use crate::rest::support::{NodeBuilder, TestNode, spend};

/// Pays with the coinbase output of a block.
async fn pay(node: &TestNode, block: HashHex) -> HashHex {
    let coin = node.coinbase_of(block).await.outpoint(0);
    node.submit(&spend(&[coin], &[4_999_990_000])).await
}

/// A node that speaks to others and that nobody speaks to.
async fn hidden(data: Option<TempDir>, peer: &[&str]) -> TestNode {
    let builder = data.map_or_else(NodeBuilder::new, NodeBuilder::in_directory);
    builder.peers(peer).outbound_only().start().await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unbroadcast_transaction_is_relayed_to_the_next_inbound_peer() {
    let one = TestNode::start().await;
    let mined = one.mine(103).await;
    let early = pay(&one, mined[0]).await;
    // It has to fetch the chain before it can judge the payment.
    let two = hidden(None, &[&one.url]).await;
    until(async || two.has_transaction(early).await).await;
    // The same after a time in which they did not hear of each other.
    let data = two.stop().await;
    let meanwhile = pay(&one, mined[1]).await;
    let two = hidden(Some(data), &[&one.url]).await;
    until(async || two.has_transaction(meanwhile).await).await;
    two.stop().await;
    one.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unbroadcast_transaction_is_relayed_to_the_next_outbound_peer() {
    let one = TestNode::start().await;
    let alone = hidden(None, &[]).await;
    let mined = alone.mine(103).await;
    let early = pay(&alone, mined[0]).await;
    // It is told after a start too, together with the chain.
    let data = alone.stop().await;
    let alone = hidden(Some(data), &[&one.url]).await;
    until(async || one.has_transaction(early).await).await;
    alone.stop().await;
    one.stop().await;
}
