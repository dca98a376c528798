//! Paged routes return each item once. Records and taproot coins have their own tests of that.

use std::collections::HashSet;

use serde_json::{Value, json};
use synod_primitives::{hex, sha256};
use synod_script::{Address, Network};

use crate::support::{Chain, FakeNode, Running, execute, p2wpkh, pay, start, start_in};

/// Reads pages until one is empty or `next`, which gets all items so far, returns no suffix for `path`.
async fn assert_pages(
    explorer: &Running,
    path: &str,
    count: usize,
    next: impl Fn(&[Value]) -> Option<String>,
) {
    let (mut items, mut suffix) = (Vec::new(), Some(String::new()));
    while let Some(current) = suffix.filter(|_| items.len() <= count) {
        let page = explorer.json(&format!("{path}{current}")).await;
        let page = page.as_array().expect("a list");
        items.extend(page.iter().cloned());
        suffix = page.last().and_then(|_| next(&items));
    }
    assert_distinct(&items, count, path);
}

fn assert_distinct(items: &[Value], count: usize, path: &str) {
    let distinct: HashSet<String> = items.iter().map(Value::to_string).collect();
    assert_eq!((items.len(), distinct.len()), (count, count), "{path}");
}

fn below(items: &[Value]) -> Option<String> {
    Some(format!(
        "/{}",
        items.last()?["height"].as_u64()?.checked_sub(1)?
    ))
}

#[tokio::test]
async fn a_history_has_each_transaction_once_however_many_are_unconfirmed() {
    let script = p2wpkh(9);
    let address = Address::from_script(script.as_bytes()).expect("an address");
    let subjects = [
        format!("address/{}", address.format(Network::Regtest)),
        format!("scripthash/{}", hex::encode(sha256(script.as_bytes()))),
    ];
    for (pending, confirmed) in [(50, 26), (51, 25), (101, 0), (120, 1), (100, 60)] {
        let mut chain = Chain::genesis();
        chain.mine_many(pending, &p2wpkh(1));
        chain.mine_many(confirmed, &script);
        let node = FakeNode::serve(chain.clone()).await;
        for height in 1..=pending {
            node.insert(&pay(&[chain.coin(height)], &[(script.clone(), 1_000)]));
        }
        let explorer = start(&node).await;
        for subject in &subjects {
            let first = explorer.json(&format!("/api/{subject}/txs")).await;
            assert_eq!(
                first.as_array().map(Vec::len),
                Some(50 + confirmed.min(25) as usize)
            );
            for (route, cursor, count) in [
                ("txs", "?after_txid=", pending + confirmed),
                ("txs/chain", "/", confirmed),
                ("txs/summary", "/", confirmed),
            ] {
                let next =
                    |items: &[Value]| Some(format!("{cursor}{}", items.last()?["txid"].as_str()?));
                assert_pages(
                    &explorer,
                    &format!("/api/{subject}/{route}"),
                    count as usize,
                    next,
                )
                .await;
            }
        }
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn lists_of_blocks_their_transactions_and_audits_have_each_once() {
    let mut chain = Chain::genesis();
    chain.mine_many(50, &p2wpkh(1));
    let payments = (1..=50).map(|height| pay(&[chain.coin(height)], &[(p2wpkh(1), 1_000)]));
    let payments = payments.collect();
    let tip = chain.mine(p2wpkh(2), payments);
    let (node, data) = (
        FakeNode::serve(chain).await,
        tempfile::tempdir().expect("a folder"),
    );
    let explorer = start_in(&node, data.path()).await;
    assert_pages(&explorer, "/api/blocks", 52, below).await;
    assert_pages(&explorer, "/api/v1/blocks", 52, below).await;
    let offset = |items: &[Value]| (items.len() < 51).then(|| format!("/{}", items.len()));
    assert_pages(&explorer, &format!("/api/block/{tip}/txs"), 51, offset).await;
    let miner = format!(
        "/api/v1/mining/pool/{}/blocks",
        hex::encode(sha256(p2wpkh(1).as_bytes()))
    );
    assert_pages(&explorer, &miner, 50, |items| {
        Some(format!("/{}", items.last()?["height"]))
    })
    .await;

    // Four competing blocks at each height, so that pages end among them.
    let audits = "INSERT INTO audits (hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen)
        SELECT hash, height / 4, 1, 1, 1, substr(hash, 1, 0), substr(hash, 1, 0), substr(hash, 1, 0) FROM blocks";
    execute(data.path(), [audits; 2]).await;
    let chain = node.chain();
    let next = |items: &[Value]| {
        let hash = items.last()?["hash"].as_str()?.parse().ok()?;
        let height = (0..52).find(|height| chain.hash(*height) == hash)? / 4;
        Some(format!("/{}", height.checked_sub(1)?))
    };
    assert_pages(&explorer, "/api/v1/mining/blocks/audit/scores", 52, next).await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn cursors_lead_through_each_reorganization_name_and_webhook_once() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(0));
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    for tag in 1..=5 {
        let mut branch = chain.fork_at(1);
        branch.mine_many(u32::from(tag) + 1, &p2wpkh(tag));
        node.set_chain(branch.clone());
        explorer.wait_tip(&branch.tip().hash().to_string()).await;
    }
    for tag in 1..=5 {
        let name = json!([{ "type": "tx", "ref": hex::encode([tag; 32]), "label": "rent" }]);
        for (route, body) in [
            ("names", name),
            (
                "webhooks",
                json!({ "url": format!("{}/{tag}", node.url()) }),
            ),
        ] {
            let request = explorer
                .operator()
                .post(format!("{}/v1/{route}", explorer.url));
            let response = request.json(&body).send().await.expect("a response");
            assert!(response.status().is_success(), "{response:?}");
        }
    }
    for route in ["reorgs", "names", "webhooks"] {
        let (mut items, mut query) = (Vec::new(), String::new());
        for is_last in [false, false, true] {
            let response = explorer.get(&format!("/v1/{route}?limit=2{query}")).await;
            let header = response.headers().get("next-cursor").cloned();
            let page: Value = response.json().await.expect("JSON");
            items.extend(
                page.get("items")
                    .unwrap_or(&page)
                    .as_array()
                    .expect("a list")
                    .clone(),
            );
            let header = header.as_ref().and_then(|value| value.to_str().ok());
            let cursor = header.or(page["next_cursor"].as_str());
            assert_eq!(cursor.is_none(), is_last, "{route}");
            query = format!("&cursor={}", cursor.unwrap_or_default());
        }
        assert_distinct(&items, 5, route);
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn paging_after_a_transaction_that_returned_to_the_mempool_fails_and_can_start_again() {
    let mut base = Chain::genesis();
    base.mine_many(60, &p2wpkh(1));
    base.mine_many(1, &p2wpkh(9));
    let payments = (1..=60).map(|height| pay(&[base.coin(height)], &[(p2wpkh(9), 1_000)]));
    let payments: Vec<_> = payments.collect();
    let mut first = base.clone();
    first.mine(p2wpkh(1), payments.clone());
    let node = FakeNode::serve(first).await;
    let explorer = start(&node).await;
    let hash = hex::encode(sha256(p2wpkh(9).as_bytes()));
    let history = format!("/api/scripthash/{hash}/txs");
    let page = explorer.json(&history).await;
    let last = page[24]["txid"].as_str().expect("an id");
    base.mine_many(2, &p2wpkh(2));
    node.set_chain_silently(base.clone());
    for payment in &payments {
        node.insert(payment);
    }
    node.set_chain(base.clone());
    explorer.wait_tip(&base.tip().hash().to_string()).await;
    for route in ["?after_txid=", "/chain/", "/summary/"] {
        let path = format!("{history}{route}{last}");
        assert_eq!(explorer.refusal(&path).await.0, 422, "{path}");
    }
    let next = |items: &[Value]| Some(format!("?after_txid={}", items.last()?["txid"].as_str()?));
    assert_pages(&explorer, &history, 61, next).await;
    explorer.stop().await.expect("a clean stop");
}
