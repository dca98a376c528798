//! Readiness names the real cause, and pages show it.

use crate::support::{Chain, FakeNode, Running, p2wpkh, start};

/// Waits until readiness fails with a cause, which must not be blamed on the connection.
async fn assert_unready(explorer: &Running, cause: &str, banner: &str) {
    explorer
        .wait_until(cause, |explorer| async {
            let (status, body) = explorer.refusal("/health/ready").await;
            assert!(!body.contains("unreachable"), "{body}");
            status == 503 && body.contains(cause)
        })
        .await;
    assert!(explorer.text("/blocks").await.contains(banner));
}

#[tokio::test]
async fn a_pruned_node_is_reported_as_pruned() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    node.set_pruned(true);
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    assert_unready(&explorer, "has pruned blocks", "Follow an unpruned node").await;
    node.set_pruned(false);
    explorer.wait_ready().await;
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "1");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_index_that_hangs_below_the_height_of_the_node_is_not_ready() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let gate = node.block_gate.lock().await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    assert_unready(&explorer, "at height 0 of 1", "Syncing with the node").await;
    drop(gate);
    explorer.wait_ready().await;
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "1");
    explorer.stop().await.expect("a clean stop");
}
