//! Blocks by hash and height.

use reqwest::StatusCode;
use reqwest::header::{ETAG, IF_NONE_MATCH, VARY};
use serde_json::Value;
use synod_api::HashHex;
use synod_api::node::{BlockTransactions, OutputStatus};
use synod_chainspec::genesis_block;
use synod_primitives::Block;

use crate::rest::support::{IMMUTABLE, SUBSIDY, TestNode, genesis, hex_of};

#[tokio::test(flavor = "multi_thread")]
async fn a_block_is_read_by_hash_and_height_as_json_and_raw() {
    let node = TestNode::start().await;
    let mined = node.mine(2).await;
    let path = format!("/v1/blocks/{}", mined[0]);
    let by_hash = node.json(&path).await;
    assert_eq!(by_hash, node.json("/v1/blocks/at/1").await);
    assert_eq!(
        (&by_hash["height"], &by_hash["confirmations"]),
        (&1.into(), &2.into())
    );
    assert_eq!(
        (&by_hash["final"], &by_hash["status"]),
        (&false.into(), &"active".into())
    );
    assert_eq!(
        (&by_hash["fees_sat"], &by_hash["subsidy_sat"]),
        (&0.into(), &SUBSIDY.into())
    );

    let raw = node.raw(&path, IMMUTABLE).await;
    let block = Block::decode(&raw).expect("a block");
    assert_eq!(HashHex::from_internal(block.hash().to_bytes()), mined[0]);
    assert_eq!(node.raw(&format!("{path}/raw"), IMMUTABLE).await, raw);
    assert_eq!(node.raw("/v1/blocks/at/1", "no-cache").await, raw);
    let coinbase = &block.transactions()[0];
    assert_eq!(
        by_hash["transactions"],
        serde_json::json!([coinbase.txid().to_string()])
    );
    assert_eq!(by_hash["size"], block.size());
    assert_eq!(by_hash["stripped_size"], block.stripped_size());
    assert_eq!(by_hash["weight"], block.weight().0);

    let full = node.client.block_full(mined[0]).await.expect("the block");
    let BlockTransactions::Full(transactions) = full.transactions else {
        panic!("whole transactions were asked for");
    };
    let one = node
        .client
        .transaction(hex_of(coinbase.txid()))
        .await
        .expect("the coinbase");
    assert_eq!(transactions, [one]);

    let answer = node.get(&path).send().await.expect("an answer");
    let etag = answer.headers()[ETAG].clone();
    assert_eq!(answer.headers()[VARY], "accept");
    node.mine(1).await;
    let answer = node
        .get(&path)
        .header(IF_NONE_MATCH, etag)
        .send()
        .await
        .expect("an answer");
    assert_eq!(answer.status(), StatusCode::OK);
    let body: Value = answer.json().await.expect("json");
    assert_eq!(body["confirmations"], 3);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_genesis_block_and_its_transaction_are_served() {
    let node = TestNode::start().await;
    for blocks in [0, 1] {
        if blocks > 0 {
            node.mine(blocks).await;
        }
        let block = node.client.block(genesis()).await.expect("the block");
        assert_eq!(
            (block.header.height, block.header.confirmations),
            (0, blocks + 1)
        );
        assert_eq!(block.fees_sat.map(synod_api::AmountSat::to_sat), Some(0));
        assert_eq!(
            node.client.block_raw_at(0).await.expect("raw"),
            genesis_block().raw()
        );
    }
    let txid = hex_of(genesis_block().transactions()[0].txid());
    let transaction = node
        .client
        .transaction(txid)
        .await
        .expect("the transaction");
    assert_eq!(
        transaction.block.map(|it| (it.height, it.position)),
        Some((0, 0))
    );
    let output = node.client.output(txid, 0).await.expect("the output");
    assert_eq!(
        (output.status, output.is_coinbase),
        (OutputStatus::Unspent, true)
    );
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn consecutive_blocks_are_read_in_one_request() {
    let node = TestNode::start().await;
    let mut framed = Vec::new();
    for hash in [vec![genesis()], node.mine(4).await].concat() {
        let raw = node.client.block_raw(hash).await.expect("the block");
        let length = u32::try_from(raw.len()).expect("a size").to_le_bytes();
        framed.push([&length[..], &raw].concat());
    }
    for (from, limit, heights) in [(0, 2000, 0..5), (1, 2, 1..3), (4, 9, 4..5), (5, 1, 0..0)] {
        let body = node.client.blocks_raw(from, limit).await.expect("blocks");
        assert_eq!(body, framed[heights].concat(), "{from}, {limit}");
    }
    for limit in [0, 2001] {
        let path = format!("/v1/chain/blocks?limit={limit}");
        node.problem(&path, 400, "bad-request").await;
    }
}
