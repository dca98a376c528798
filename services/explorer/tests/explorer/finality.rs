//! Final blocks when the node lacks them.

use serde_json::json;
use synod_primitives::Transaction;

use crate::sealed::stake;
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_in};

const BANNER: &str = "lacks blocks that are already final";

/// Serves five blocks; the fourth is the last final one and has a payment. The node reaches no quorum.
async fn with_final_payment() -> (FakeNode, Transaction) {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    chain.mine(p2wpkh(1), vec![payment.clone()]);
    chain.mine_many(1, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    node.set_stake(stake("pos", &[], 4));
    node.set_warning("halted", "no quorum");
    (node, payment)
}

/// Moves the node to a branch of `length` blocks above `fork_height`, with block 2 as its last final one.
fn fork(node: &FakeNode, fork_height: u32, length: u32) -> Chain {
    let mut branch = node.chain().fork_at(fork_height);
    branch.mine_many(length, &p2wpkh(9));
    node.set_stake(stake("pos", &[], 2));
    node.set_chain(branch.clone());
    branch
}

async fn assert_final(explorer: &Running, payment: &Transaction) {
    let page = explorer.text(&format!("/tx/{}", payment.txid())).await;
    assert!(page.contains("✓ Final"), "{page}");
    assert_eq!(explorer.json("/api/stake").await["final_height"], 4);
}

#[tokio::test]
async fn a_node_that_is_behind_or_on_a_minority_branch_undoes_nothing_even_after_a_restart() {
    for length in [0, 4] {
        let (node, payment) = with_final_payment().await;
        let (mut majority, data) = (node.chain(), tempfile::tempdir().expect("a folder"));
        let explorer = start_in(&node, data.path()).await;
        let minority = fork(&node, 3, length);
        // The index may lack its input, which must not keep the explorer from becoming ready.
        node.add_to_mempool(&pay(&[minority.coin(3 + length)], &[(p2wpkh(2), 1)]));
        let later = pay(&[minority.coin(2)], &[(p2wpkh(2), 1)]);
        node.add_to_mempool(&later);
        let path = format!("/api/tx/{}", later.txid());
        explorer
            .wait_until("the node's events", |_| async {
                explorer.get(&path).await.status() == 200
            })
            .await;
        assert_final(&explorer, &payment).await;
        explorer.stop().await.expect("a clean stop");

        let explorer = start_in(&node, data.path()).await;
        assert_final(&explorer, &payment).await;
        majority.mine_many(1, &p2wpkh(1));
        node.set_chain(majority.clone());
        explorer.wait_tip(&majority.tip().hash().to_string()).await;
        assert_final(&explorer, &payment).await;
        assert_eq!(explorer.json("/v1/reorgs").await["items"], json!([]));
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn blocks_above_the_final_one_are_still_reorganized() {
    let (node, payment) = with_final_payment().await;
    let explorer = start(&node).await;
    explorer
        .wait_tip(&fork(&node, 4, 2).tip().hash().to_string())
        .await;
    assert_final(&explorer, &payment).await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_recovery_is_followed_once_another_branch_is_final_or_a_quorum_confirms_it() {
    for has_quorum in [false, true] {
        let (node, payment) = with_final_payment().await;
        let explorer = start(&node).await;
        let recovered = fork(&node, 2, 4);
        let has_banner = |_| async { explorer.text("/blocks").await.contains(BANNER) };
        explorer.wait_until("the banner", has_banner).await;
        if has_quorum {
            node.clear_warnings();
        } else {
            node.set_stake(stake("pos", &[], 3));
            node.set_chain(recovered.clone());
        }
        explorer.wait_tip(&recovered.tip().hash().to_string()).await;
        for path in [format!("/tx/{}", payment.txid()), "/block/4".to_owned()] {
            let page = explorer.text(&path).await;
            assert!(
                !page.contains("✓ Final") && !page.contains(BANNER),
                "{path}"
            );
        }
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn a_block_is_not_final_because_the_node_finalized_its_height_on_another_branch() {
    let (node, _) = with_final_payment().await;
    let explorer = start(&node).await;
    let losing = node.chain();
    let mut winning = losing.fork_at(4);
    winning.mine_many(2, &p2wpkh(9));
    // The explorer learns of the other branch, but cannot fetch it.
    node.set_range_blocks(None);
    node.set_pruned(true);
    node.set_chain_silently(winning.clone());
    node.set_stake(stake("pos", &[], 6));
    node.set_chain(winning.clone());
    let has_failed = |_| async { explorer.get("/health/ready").await.status() == 503 };
    explorer.wait_until("the failure", has_failed).await;
    let txid = losing.coinbase(5).txid();
    for path in [
        format!("/v1/transactions/{txid}"),
        "/v1/blocks/5".to_owned(),
    ] {
        assert_eq!(explorer.json(&path).await["is_final"], false, "{path}");
    }
    let page = explorer.text(&format!("/tx/{txid}")).await;
    assert!(!page.contains("✓ Final"), "{page}");

    node.set_pruned(false);
    explorer.wait_tip(&winning.tip().hash().to_string()).await;
    assert_eq!(explorer.json("/v1/blocks/5").await["is_final"], true);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_node_that_lacks_final_blocks_rejects_nothing_and_the_check_names_the_remedy() {
    let (node, _) = with_final_payment().await;
    let explorer = start(&node).await;
    let payment = pay(&[node.chain().coin(2)], &[(p2wpkh(2), 1)]);
    node.refuse_with(Some("non-final"));
    let broadcast = async || {
        let request = explorer.client.post(format!("{}/api/tx", explorer.url));
        let sent = request
            .body(synod_primitives::hex::encode(payment.raw()))
            .send();
        sent.await.expect("a response").status()
    };
    assert_eq!(broadcast().await, 400);
    fork(&node, 3, 0);
    assert_eq!(broadcast().await, 503);
    let names_remedy = |_| async {
        let (status, body) = explorer.refusal("/health/ready").await;
        status == 503 && body.contains("--reindex")
    };
    explorer.wait_until("the remedy", names_remedy).await;
    explorer.stop().await.expect("a clean stop");
}
