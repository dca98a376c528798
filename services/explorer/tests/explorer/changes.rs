//! The change feed, on a real node.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use synod_explorer::ExplorerConfig;
use synod_primitives::{Amount, Block, Script, Transaction, TxOut, hex};

use crate::fresh::{RealNode, move_on, payout};
use crate::support::{Running, start_with};

async fn changes_path(explorer: &Running) -> String {
    let current = explorer.json("/api/changes").await;
    format!(
        "/api/changes?after={}",
        current["state"].as_str().expect("a state")
    )
}

/// Returns the values of a list in all changes of a page.
fn all(page: &Value, list: &str) -> Vec<Value> {
    let changes = page["changes"].as_array().expect("changes").iter();
    changes
        .flat_map(|change| change[list].as_array().expect("a list").clone())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_feed_has_every_transaction_once_and_a_restart_expires_its_positions() {
    let (node, data) = (
        RealNode::start().await,
        tempfile::tempdir().expect("a folder"),
    );
    let first = node.mine(101, &payout(1)).await[0].parse().expect("a hash");
    let block =
        Block::decode(&node.client.block_raw(first).await.expect("bytes")).expect("a block");
    let explorer = start_with(ExplorerConfig::new(&node.url, data.path())).await;
    explorer.wait_ready().await;
    let path = changes_path(&explorer).await;

    let mut sent = BTreeSet::new();
    for bump in 1..=50 {
        let transaction = move_on(
            block.transactions()[0].outpoint(0),
            5_000_000_000 - 1_000 * bump,
        );
        node.client
            .submit_transaction(transaction.raw().clone())
            .await
            .expect("accepted");
        sent.insert(hex::encode(transaction.raw()));
    }
    let page = explorer.json(&path).await;
    let mut reported = [all(&page, "added"), all(&page, "short_lived")].concat();
    reported.sort_by_key(ToString::to_string);
    assert_eq!(json!(reported), json!(sent));
    assert_eq!(all(&page, "removed").len() + 1, all(&page, "added").len());

    let path = changes_path(&explorer).await;
    let mined = node.mine(1, &payout(2)).await;
    let blocks = all(&explorer.json(&path).await, "blocks");
    assert_eq!(blocks[0]["block"]["hash"], json!(mined[0]));
    assert_eq!(blocks[0]["transactions"].get(1), all(&page, "added").last());
    assert_eq!(explorer.get(&format!("{path}000")).await.status(), 410);

    explorer.stop().await.expect("a clean stop");
    let explorer = start_with(ExplorerConfig::new(&node.url, data.path())).await;
    explorer.wait_ready().await;
    assert_eq!(explorer.get(&path).await.status(), 410);
    explorer.stop().await.expect("a clean stop");
    node.stop().await;
}

/// A shared index keeps its blocks while its node has a chain with less work.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_of_an_indexed_block_is_never_short_lived() {
    replace_after_disconnecting(None).await;
    // The index stores no `OP_RETURN` outputs.
    let data = TxOut {
        value: Amount::from_sat(0),
        script_pubkey: Script::new(vec![0x6a, 1, 42]),
    };
    replace_after_disconnecting(Some(data)).await;
}

async fn replace_after_disconnecting(first_output: Option<TxOut>) {
    let node = RealNode::start().await;
    let data = tempfile::tempdir().expect("a folder");
    let first = node.mine(101, &payout(1)).await[0].parse().expect("a hash");
    let block =
        Block::decode(&node.client.block_raw(first).await.expect("bytes")).expect("a block");
    let coin = block.transactions()[0].outpoint(0);
    let [mined, replacement] = [1_000, 9_000].map(|fee| move_on(coin, 5_000_000_000 - fee));
    let outputs = first_output
        .iter()
        .chain(mined.outputs())
        .cloned()
        .collect();
    let mined = Transaction::new(2, mined.inputs().to_vec(), outputs, 0);
    node.client
        .submit_transaction(mined.raw().clone())
        .await
        .expect("accepted");
    let tip = node.mine(1, &payout(2)).await[0].parse().expect("a hash");
    let explorer = start_with(ExplorerConfig::new(&node.url, data.path())).await;
    explorer.wait_ready().await;
    let path = changes_path(&explorer).await;

    node.client.dev_invalidate(tip).await.expect("invalidated");
    node.client
        .submit_transaction(replacement.raw().clone())
        .await
        .expect("accepted");
    let page = explorer.json(&path).await;
    let is_indexed = explorer.json("/api/blocks").await[0]["height"] == 102;
    let is_short_lived = all(&page, "short_lived").contains(&json!(hex::encode(mined.raw())));
    assert!(!(is_short_lived && is_indexed), "{page}");
    explorer.stop().await.expect("a clean stop");
    node.stop().await;
}
