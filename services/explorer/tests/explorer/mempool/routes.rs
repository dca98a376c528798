//! What mempool.space's API has beside Esplora's.

use serde_json::{Value, json};
use synod_primitives::{Transaction, hex};

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

/// A payment with a low fee and one that spends it with a high one.
fn parent_and_child(chain: &Chain) -> (Transaction, Transaction) {
    let parent = pay(&[chain.coin(1)], &[(p2wpkh(2), 4_999_999_900)]);
    let child = pay(&[parent.outpoint(0)], &[(p2wpkh(3), 4_999_899_900)]);
    (parent, child)
}

async fn network() -> (FakeNode, Running) {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    (node, explorer)
}

async fn send(explorer: &Running, transaction: &Transaction) {
    let (status, text) = explorer
        .post("/api/tx", hex::encode(transaction.raw()))
        .await;
    assert_eq!((status, text), (200, transaction.txid().to_string()));
}

#[tokio::test]
async fn a_child_pays_for_its_parent_in_the_mempool_and_in_a_block() {
    let (node, explorer) = network().await;
    let (parent, child) = parent_and_child(&node.chain());
    send(&explorer, &parent).await;
    send(&explorer, &child).await;
    let vsize = |tx: &Transaction| tx.weight().vsize() as f64;
    let rate = 100_100.0 / (vsize(&parent) + vsize(&child));
    let relative = |tx: &Transaction, fee: u32| json!({ "txid": tx.txid().to_string(), "fee": fee, "weight": tx.weight().0 });
    for is_mined in [false, true] {
        if is_mined {
            node.extend(|chain| {
                chain.mine(p2wpkh(1), vec![parent.clone(), child.clone()]);
            });
            explorer
                .wait_tip(&node.chain().tip().hash().to_string())
                .await;
        }
        let found = explorer
            .json(&format!("/api/v1/cpfp/{}", parent.txid()))
            .await;
        assert_eq!(found["ancestors"], json!([]), "{is_mined}");
        assert_eq!(found["descendants"], json!([relative(&child, 100_000)]));
        assert_eq!(found["bestDescendant"], relative(&child, 100_000));
        assert_eq!(found["fee"], 100);
        let effective = found["effectiveFeePerVsize"].as_f64().expect("a rate");
        assert!((effective - rate).abs() < 0.001, "{effective} {rate}");
        let found = explorer
            .json(&format!("/api/v1/cpfp/{}", child.txid()))
            .await;
        assert_eq!(found["ancestors"], json!([relative(&parent, 100)]));
        assert_eq!(found["bestDescendant"], Value::Null);
    }
    let alone = explorer
        .json(&format!("/api/v1/cpfp/{}", node.chain().coin(2).txid))
        .await;
    assert_eq!(
        (&alone["ancestors"], &alone["fee"]),
        (&json!([]), &json!(0))
    );
    let unknown = explorer
        .refusal(&format!("/api/v1/cpfp/{}", "11".repeat(32)))
        .await;
    assert_eq!(unknown, (404, "Transaction not found".to_owned()));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn times_come_in_the_order_asked_for() {
    let (node, explorer) = network().await;
    let (parent, _) = parent_and_child(&node.chain());
    send(&explorer, &parent).await;
    let (seen, unknown) = (parent.txid(), "11".repeat(32));
    for name in ["txId[]", "txId%5B%5D"] {
        let path = format!("/api/v1/transaction-times?{name}={unknown}&{name}={seen}");
        let times = explorer.json(&path).await;
        assert_eq!(times[0], 0);
        assert!(times[1].as_i64().is_some_and(|time| time > 1_700_000_000));
    }
    assert_eq!(explorer.refusal("/api/v1/transaction-times").await.0, 400);
    assert_eq!(
        explorer
            .refusal("/api/v1/transaction-times?txId[]=x")
            .await
            .0,
        400
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_first_page_of_a_client_is_one_request() {
    let (node, explorer) = network().await;
    let (parent, _) = parent_and_child(&node.chain());
    send(&explorer, &parent).await;
    let found = explorer.json("/api/v1/init-data").await;
    let heights: Vec<_> = found["blocks"]
        .as_array()
        .expect("blocks")
        .iter()
        .map(|it| &it["height"])
        .collect();
    assert_eq!(heights, [0, 1, 2, 3, 4, 5]);
    assert_eq!(found["mempoolInfo"]["size"], 1);
    assert_eq!(found["mempoolInfo"]["mempoolminfee"], 0.00001);
    assert_eq!(found["mempool-blocks"][0]["nTx"], 1);
    assert_eq!(found["transactions"][0]["txid"], parent.txid().to_string());
    assert_eq!(
        found["fees"],
        explorer.json("/api/v1/fees/recommended").await
    );
    assert_eq!(
        explorer.json("/api/v1/fees/precise").await["minimumFee"],
        1.0
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn spenders_and_balances_are_listed_for_many_at_once() {
    let (node, explorer) = network().await;
    let chain = node.chain();
    let (parent, child) = parent_and_child(&chain);
    send(&explorer, &parent).await;
    send(&explorer, &child).await;
    let unknown = "11".repeat(32);
    let path = format!(
        "/api/txs/outspends?txids={},{unknown},{}",
        parent.txid(),
        child.txid()
    );
    let lists = explorer.json(&path).await;
    assert_eq!(lists[0][0]["txid"], child.txid().to_string());
    assert_eq!(
        (&lists[1], &lists[2]),
        (&json!([]), &json!([{ "spent": false }]))
    );
    let many = vec![unknown.as_str(); 51].join(",");
    assert_eq!(
        explorer
            .refusal(&format!("/api/txs/outspends?txids={many}"))
            .await
            .0,
        400
    );
    let path = format!(
        "/api/v1/outspends?txId[]={}&txId%5B%5D={unknown}&txId[]={}",
        parent.txid(),
        child.txid()
    );
    assert_eq!(explorer.json(&path).await, lists);
    assert_eq!(explorer.refusal("/api/v1/outspends").await.0, 400);

    node.extend(|chain| {
        chain.mine(p2wpkh(4), vec![parent.clone(), child.clone()]);
    });
    explorer
        .wait_tip(&node.chain().tip().hash().to_string())
        .await;
    let key = hex::encode(synod_primitives::sha256(p2wpkh(1).as_bytes()));
    let path = format!("/api/scripthash/{key}/txs/summary");
    let changes = explorer.json(&path).await;
    assert_eq!(changes.as_array().map(Vec::len), Some(6));
    assert_eq!(changes[0]["value"], -5_000_000_000_i64);
    assert_eq!(
        (&changes[0]["height"], &changes[0]["tx_position"]),
        (&json!(6), &json!(1))
    );
    assert_eq!(
        (&changes[1]["value"], &changes[1]["height"]),
        (&json!(5_000_000_000_i64), &json!(5))
    );
    let older = explorer.json(&format!("{path}/{}", parent.txid())).await;
    assert_eq!(older.as_array().map(Vec::len), Some(5));
    assert_eq!(older[0], changes[1]);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn transactions_are_tested_without_being_sent() {
    let (node, explorer) = network().await;
    let (parent, _) = parent_and_child(&node.chain());
    let body = json!([hex::encode(parent.raw())]).to_string();
    let (status, text) = explorer.post("/api/txs/test", body.clone()).await;
    let results: Value = serde_json::from_str(&text).expect("json");
    assert_eq!(
        (status, &results[0]["allowed"]),
        (200, &json!(true)),
        "{text}"
    );
    assert_eq!(results[0]["txid"], parent.txid().to_string());
    assert_eq!(results[0]["fees"], json!({ "base": 0.000_001 }));
    node.refuse_with(Some("dust"));
    let (_, text) = explorer.post("/api/txs/test", body).await;
    let results: Value = serde_json::from_str(&text).expect("json");
    assert_eq!(
        (&results[0]["allowed"], &results[0]["reject-reason"]),
        (&json!(false), &json!("dust"))
    );
    assert_eq!(explorer.json("/api/mempool").await["count"], 0);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn coins_without_a_price_do_not_stop_a_client() {
    let (_node, explorer) = network().await;
    let prices = explorer.json("/api/v1/prices").await;
    assert_eq!((&prices["time"], &prices["USD"]), (&json!(0), &json!(-1)));
    let path = "/api/v1/historical-price?currency=EUR&timestamp=1500000000";
    let history = explorer.json(path).await;
    assert_eq!(
        history["prices"],
        json!([{ "time": 1_279_497_600, "EUR": 0, "USD": 0 }])
    );
    assert_eq!(history["exchangeRates"]["USDEUR"], 0);
    let whole = explorer.json("/api/v1/historical-price").await;
    assert_eq!(whole["prices"][0]["JPY"], 0);
    for query in ["currency=euro", "timestamp=today"] {
        let path = format!("/api/v1/historical-price?{query}");
        assert_eq!(explorer.refusal(&path).await.0, 400, "{query}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn replacements_are_told_from_either_end() {
    let (node, explorer) = network().await;
    let coin = node.chain().coin(1);
    let tries =
        [4_999_999_000, 4_999_990_000, 4_999_900_000].map(|sat| pay(&[coin], &[(p2wpkh(2), sat)]));
    let txids = tries.each_ref().map(|tx| tx.txid().to_string());
    for transaction in &tries {
        send(&explorer, transaction).await;
    }
    let first = explorer.json(&format!("/api/v1/tx/{}/rbf", txids[0])).await;
    assert_eq!(first["replaces"], Value::Null);
    let last = explorer.json(&format!("/api/v1/tx/{}/rbf", txids[2])).await;
    assert_eq!(last["replaces"], json!([txids[1]]));
    assert_eq!(first["replacements"], last["replacements"]);
    let tree = &last["replacements"];
    assert_eq!(
        (&tree["tx"]["txid"], &tree["tx"]["fee"]),
        (&json!(txids[2]), &json!(100_000))
    );
    assert_eq!(
        (&tree["mined"], &tree["fullRbf"]),
        (&json!(false), &json!(false))
    );
    assert_eq!(tree["replaces"][0]["replaces"][0]["tx"]["txid"], txids[0]);
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![tries[2].clone()]);
    });
    explorer
        .wait_tip(&node.chain().tip().hash().to_string())
        .await;
    let mined = explorer.json(&format!("/api/v1/tx/{}/rbf", txids[1])).await;
    assert_eq!(
        (&mined["replacements"]["mined"], &mined["replaces"]),
        (&json!(true), &json!([txids[0]]))
    );
    let alone = explorer
        .json(&format!("/api/v1/tx/{}/rbf", node.chain().coin(3).txid))
        .await;
    assert_eq!(alone, json!({ "replacements": null, "replaces": null }));
    let tips = explorer.json("/api/v1/chain-tips").await;
    assert_eq!(
        (&tips[0]["height"], &tips[1]["status"]),
        (&json!(6), &json!("valid-fork"))
    );
    explorer.stop().await.expect("a clean stop");
}
