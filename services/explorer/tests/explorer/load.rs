//! Indexing under concurrent broadcasts.

use std::cell::RefCell;

use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use synod_api::HashHex;
use synod_api::node::frames;
use synod_fixtures::output;
use synod_primitives::{Block, Transaction, hex};

use crate::fresh::{RealNode, explorer_of, move_on, payout};
use crate::support::{Chain, FakeNode, Running, TIMEOUT, p2wpkh, pay, start};

/// The documented limit of broadcasts in progress.
const CAPACITY: usize = 128;
const COINS: u32 = 2_000;

/// Returns an explorer and independent payments that its node accepts.
async fn with_payments(count: usize) -> (FakeNode, Running, Vec<Transaction>) {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let split = pay(&[chain.coin(1)], &vec![(p2wpkh(2), 2_000); count]);
    let payments = (0..).map(|vout| pay(&[split.outpoint(vout)], &[(p2wpkh(3), 1_000)]));
    let payments = payments.take(count).collect();
    chain.mine(p2wpkh(1), vec![split]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    (node, explorer, payments)
}

/// Keeps the follower waiting for a block until the guard is dropped.
async fn stall<'n>(node: &'n FakeNode, explorer: &Running) -> tokio::sync::MutexGuard<'n, ()> {
    let gate = node.block_gate.lock().await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    let is_requested = |_| async { node.requests("/v1/blocks/") > 0 };
    explorer
        .wait_until("the request for the block", is_requested)
        .await;
    gate
}

/// Returns a node, its explorer, and a confirmed transaction with [`COINS`] outputs.
async fn with_coins() -> (RealNode, Running, tempfile::TempDir, Transaction) {
    let node = RealNode::start().await;
    let (explorer, data) = explorer_of(&node.url, TIMEOUT).await;
    let blocks = node.mine(101, &payout(1)).await;
    let raw = explorer.get(&format!("/api/block/{}/raw", blocks[0])).await;
    let block = Block::decode(&raw.bytes().await.expect("bytes")).expect("a block");
    let inputs = move_on(block.transactions()[0].outpoint(0), 0)
        .inputs()
        .to_vec();
    let split = Transaction::new(
        2,
        inputs,
        vec![output(2_499_900, payout(1)); COINS as usize],
        0,
    );
    assert_eq!(
        explorer.post("/api/tx", hex::encode(split.raw())).await.0,
        200
    );
    node.mine(1, &payout(2)).await;
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "102");
    (node, explorer, data, split)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mempool_is_read_in_bulk_across_the_size_limit_of_a_response() {
    let (node, first, _data, split) = with_coins().await;
    let http = first.client.clone();
    first.stop().await.expect("a clean stop");
    let mut txids = vec![HashHex::from_internal(split.txid().to_bytes())];
    for vout in 0..14 {
        let inputs = move_on(split.outpoint(vout), 0).inputs().to_vec();
        let large = Transaction::new(2, inputs, vec![output(1_000, payout(1)); 2_000], 0);
        let accepted = node.client.submit_transaction(large.raw().clone()).await;
        txids.push(accepted.expect("accepted").txid);
    }
    // The first is confirmed, and 13 transactions of 86 kB reach 1 MiB.
    let body = node.client.mempool_raw(&txids).await.expect("a response");
    let items = frames::split(body).expect("whole items");
    assert_eq!((items[0].len(), items.len()), (0, 14));
    assert!(
        node.client
            .mempool_raw(&vec![txids[0]; 1_000])
            .await
            .is_ok()
    );
    let refused = node.client.mempool_raw(&vec![txids[0]; 1_001]).await;
    assert_eq!(refused.expect_err("too many").status(), Some(400));

    let single_reads = || async {
        let response = http.get(format!("{}/metrics", node.url)).send().await;
        let text = response.expect("metrics").text().await.expect("text");
        assert!(text.contains("/v1/mempool/raw"));
        let lines = text
            .lines()
            .filter(|line| line.contains("/v1/transactions/{txid}/raw"));
        lines.collect::<String>()
    };
    let before = single_reads().await;
    let (explorer, _data) = explorer_of(&node.url, TIMEOUT).await;
    assert_eq!(explorer.json("/api/mempool").await["count"], 14);
    assert_eq!(single_reads().await, before);
    explorer.stop().await.expect("a clean stop");
    node.stop().await;
}

#[tokio::test]
async fn a_node_without_the_bulk_route_is_read_one_transaction_at_a_time() {
    let (node, first, payments) = with_payments(3).await;
    first.stop().await.expect("a clean stop");
    for payment in &payments {
        node.add_to_mempool(payment);
    }
    let explorer = start(&node).await;
    assert_eq!(explorer.json("/api/mempool").await["count"], 3);
    assert!(node.requests("/v1/mempool/raw") > 0);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_see_new_blocks_while_64_clients_broadcast() {
    let (node, explorer, _data, split) = with_coins().await;
    let coins = RefCell::new(0..COINS);
    let next_coin = || coins.borrow_mut().next();
    let clients = (0..64).map(|_| async {
        while let Some(vout) = next_coin() {
            let payment = move_on(split.outpoint(vout), 2_499_000);
            let response = explorer.post("/api/tx", hex::encode(payment.raw())).await;
            assert_eq!(response, (200, payment.txid().to_string()));
        }
    });
    let reader = async {
        for _ in 0..2 {
            let mined = node.mine(2, &payout(2)).await;
            assert_eq!(explorer.text("/api/blocks/tip/hash").await, mined[1]);
        }
        coins.replace(0..0)
    };
    let (_, unspent) = tokio::join!(join_all(clients), reader);
    assert!(
        !unspent.is_empty(),
        "the reads waited until the broadcasts had ended"
    );
    explorer.stop().await.expect("a clean stop");
    node.stop().await;
}

#[tokio::test]
async fn a_broadcast_beyond_capacity_is_refused_and_the_others_are_indexed_together() {
    let (node, explorer, payments) = with_payments(CAPACITY + 1).await;
    let state = explorer.json("/api/state").await;
    let gate = stall(&node, &explorer).await;
    let post = |payment: &Transaction| {
        let request = explorer.client.post(format!("{}/api/tx", explorer.url));
        request.body(hex::encode(payment.raw())).send()
    };
    let admitted: FuturesUnordered<_> = payments[1..].iter().map(post).collect();
    let admitted = admitted.for_each(|response| async {
        assert_eq!(response.expect("a response").status(), 200);
    });
    tokio::join!(admitted, async {
        let is_full = |_| async { node.requests("/v1/transactions") == CAPACITY };
        explorer.wait_until("all submissions", is_full).await;
        let refused = post(&payments[0]).await.expect("a response");
        assert_eq!(refused.status(), 503);
        assert_eq!(refused.headers()["retry-after"], "1");
        assert_eq!(node.requests("/v1/transactions"), CAPACITY);
        assert_eq!(explorer.text("/api/blocks/tip/height").await, "2");
        drop(gate);
    });
    assert_eq!(post(&payments[0]).await.expect("a response").status(), 200);
    assert_eq!(explorer.json("/api/mempool").await["count"], CAPACITY + 1);
    let state = state["state"].as_str().expect("a state");
    let feed = explorer.json(&format!("/api/changes?after={state}")).await;
    let views = feed["changes"].as_array().expect("changes").len();
    assert!(views < CAPACITY / 8, "{views} views");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn transactions_that_an_indexed_block_contains_are_not_fetched() {
    let (node, explorer, mut payments) = with_payments(21).await;
    let pending = payments.remove(0);
    let gate = stall(&node, &explorer).await;
    // The events that report their arrival lag behind the block.
    node.extend(|chain| {
        chain.mine(p2wpkh(1), payments.clone());
    });
    for payment in payments.iter().chain([&pending]) {
        node.add_to_mempool(payment);
    }
    drop(gate);
    let is_shown = |_| async { explorer.json("/api/mempool").await["count"] == 1 };
    explorer.wait_until("the pending payment", is_shown).await;
    assert_eq!(node.requests("/v1/transactions/"), 1);

    // Events can also arrive after a later view has replaced that of the block.
    let child = pay(&[pending.outpoint(0)], &[(p2wpkh(3), 500)]);
    for payment in payments.iter().chain([&child]) {
        node.add_to_mempool(payment);
    }
    let is_shown = |_| async { explorer.json("/api/mempool").await["count"] == 2 };
    explorer.wait_until("its child", is_shown).await;
    assert_eq!(node.requests("/v1/transactions/"), 2);
    explorer.stop().await.expect("a clean stop");
}
