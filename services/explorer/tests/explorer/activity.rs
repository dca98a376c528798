//! Lists and charts miss nothing on a chain of mostly empty blocks.

use serde_json::Value;
use synod_primitives::{hex, sha256};

use crate::support::{Chain, FakeNode, execute, p2wpkh, pay, start, start_in};

fn script_hash(tag: u8) -> String {
    hex::encode(sha256(p2wpkh(tag).as_bytes()))
}

fn column(rows: &Value, field: &str) -> Vec<f64> {
    rows.as_array()
        .expect("a list")
        .iter()
        .map(|row| row[field].as_f64().expect(field))
        .collect()
}

#[tokio::test]
async fn two_payments_among_thousands_of_empty_blocks_are_in_every_chart() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(2));
    chain.mine_many(39, &p2wpkh(1));
    // Blocks 41 and 42: the first miner has 99 coins for one block.
    let arrival = pay(&[chain.coin(2)], &[(p2wpkh(2), 4_900_000_000)]);
    let departure = pay(&[arrival.outpoint(0)], &[(p2wpkh(3), 4_600_000_000)]);
    chain.mine(p2wpkh(1), vec![arrival]);
    chain.mine(p2wpkh(1), vec![departure]);
    chain.mine_many(3_999 - 42, &p2wpkh(1));
    let (node, data) = (
        FakeNode::serve(chain).await,
        tempfile::tempdir().expect("a folder"),
    );
    let explorer = start_in(&node, data.path()).await;

    let fees = explorer.json("/api/v1/mining/blocks/fees/all").await;
    assert_eq!(column(&fees, "avgFees")[..3], [0.0, 4e8 / 40.0, 0.0]);
    let charts = explorer.json("/v1/charts").await;
    assert_eq!(
        column(&charts["blocks"], "payment_count")[..3],
        [0.0, 2.0, 0.0]
    );
    let html = explorer.text("/charts").await;
    assert!(html.contains("<title>2 tx · ") && html.contains("Time (UTC)"));
    let html = explorer
        .text(&format!("/scripthash/{}", script_hash(2)))
        .await;
    assert!(html.contains("Balance: 50 BTC, max. 99 BTC"), "{html}");
    let miners = explorer.json("/v1/miners").await;
    assert_eq!(column(&miners["items"], "block_count"), [3_998.0, 1.0]);
    assert_eq!(explorer.text("/miners.csv").await.lines().count(), 3);

    // Only block 42 lacked an expected transaction, which takes 56 bytes.
    let audits = "DELETE FROM audits;
        INSERT INTO audits (hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen)
        SELECT hash, height, 2, 1, 1, substr(header, 1, CASE height WHEN 42 THEN 56 ELSE 0 END),
            substr(hash, 1, 0), substr(hash, 1, 0) FROM blocks";
    execute(data.path(), [audits; 2]).await;
    let scores = explorer.json("/api/v1/mining/blocks/predictions/all").await;
    let scores = scores.as_array().expect("scores");
    assert!(scores.len() <= 1000 && scores.iter().any(|score| score[1] == 42));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_miners_block_is_listed_after_ten_thousand_payments_to_its_address() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let mut coin = chain.coin(1);
    for _ in 0..4 {
        let spend = |_| {
            let payment = pay(&[coin], &[(p2wpkh(1), 1_000)]);
            coin = payment.outpoint(0);
            payment
        };
        chain.mine(p2wpkh(2), (0..2_501).map(spend).collect());
    }
    let explorer = start(&FakeNode::serve(chain).await).await;
    let blocks = explorer
        .json(&format!("/api/v1/mining/pool/{}/blocks", script_hash(1)))
        .await;
    assert_eq!(column(&blocks, "height"), [1.0]);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn mempool_statistics_keep_a_peak_between_two_steps() {
    let (node, data) = (
        FakeNode::serve(Chain::genesis()).await,
        tempfile::tempdir().expect("a folder"),
    );
    let explorer = start_in(&node, data.path()).await;
    let hour = synod_explorer_index::clock::system_time() / 3600 * 3600 - 7200;
    let insert = |empty: &str| {
        let peak = hour + 420;
        format!(
            "INSERT INTO mempool_history VALUES ({hour}, 3, 0, 0, 0, {empty}), ({peak}, 5250, 0, 0, 0, {empty})"
        )
    };
    execute(data.path(), [&insert("x''"), &insert("''")]).await;
    let samples = explorer.json("/api/v1/statistics/1m").await;
    assert_eq!(column(&samples, "count").last(), Some(&5250.0));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn totals_of_old_blocks_are_read_once_and_follow_a_reorganization() {
    let mut chain = Chain::genesis();
    chain.mine_many(4_100, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    let block_counts = async || {
        let ranking = explorer.json("/api/v1/mining/pools/all").await;
        column(&ranking["pools"], "blockCount")
    };
    assert_eq!(block_counts().await[0], 4_100.0);

    let mut branch = chain.fork_at(4_090);
    branch.mine_many(11, &p2wpkh(2));
    node.set_chain(branch.clone());
    explorer.wait_tip(&branch.tip().hash().to_string()).await;
    assert_eq!(block_counts().await[..2], [4_090.0, 11.0]);

    let path = "/api/v1/mining/reward-stats/4000";
    let rewards = explorer.json(path).await;
    // A request that read this coinbase again would miss it.
    execute(
        data.path(),
        ["DELETE FROM outputs WHERE tx_id >> 20 = 2000"; 2],
    )
    .await;
    assert_eq!(block_counts().await[..2], [4_090.0, 11.0]);
    assert_eq!(explorer.json(path).await, rewards);
    explorer.stop().await.expect("a clean stop");
}
