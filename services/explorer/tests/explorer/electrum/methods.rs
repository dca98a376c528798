//! Versions, headers, proofs, transactions and fees.

use serde_json::{Value, json};
use synod_explorer::ElectrumConfig;
use synod_primitives::{Txid, hex, merkle};

use super::client::Client;
use super::serve;
use crate::support::{Chain, FakeNode, p2wpkh, pay};

const REGTEST_GENESIS: &str = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206";

fn internal(displayed: &Value) -> [u8; 32] {
    let text = displayed.as_str().expect("a hash");
    text.parse::<Txid>().expect("a hash").to_bytes()
}

fn fold(leaf: [u8; 32], position: usize, branch: &Value) -> [u8; 32] {
    let branch = branch.as_array().expect("a branch");
    let branch: Vec<_> = branch.iter().map(internal).collect();
    merkle::fold_branch(leaf, position, &branch)
}

#[tokio::test]
async fn the_version_is_negotiated_and_decides_the_form_of_headers() {
    let mut chain = Chain::genesis();
    chain.mine_many(6, &p2wpkh(1));
    let headers = chain.blocks.iter().map(|it| it.header().encode());
    let headers: Vec<String> = headers.map(hex::encode).collect();
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = serve(&node.url(), ElectrumConfig::default()).await;
    let old = json!({ "count": 2, "max": 2016, "hex": headers[5..].concat() });
    let new = json!({ "count": 2, "max": 2016, "headers": headers[5..] });
    for (asked, chosen, form) in [
        (Value::Null, "1.4", &old),
        (json!("1.4"), "1.4", &old),
        (json!(["1.3", "1.4.2"]), "1.4.2", &old),
        (json!(["1.4", "1.5"]), "1.4.2", &old),
        (json!(["1.4", "1.10"]), "1.6", &new),
    ] {
        let mut client = Client::connect(&explorer).await;
        let params = json!(["test", asked, "ignored"]);
        assert_eq!(client.call("server.version", params).await[1], chosen);
        let range = client.call("blockchain.block.headers", json!([5, 3000]));
        assert_eq!(range.await, *form, "{asked}");
    }
    let mut client = Client::connect(&explorer).await;
    let refused = client.error("server.version", json!(["test", "1.2"])).await;
    assert_eq!(refused["code"], 1);
    assert_eq!(client.read().await, None);

    // Without a version, and with parameters by name.
    let mut client = Client::connect(&explorer).await;
    let named = json!({ "start_height": 5, "count": 2 });
    assert_eq!(client.call("blockchain.block.headers", named).await, old);
    let features = client.call("server.features", json!([])).await;
    assert_eq!(features["genesis_hash"], REGTEST_GENESIS);
    let method = "blockchain.block.header";
    assert_eq!(client.call(method, json!([6])).await, headers[6]);
    let proof = client.call(method, json!([2, 4])).await;
    let root = merkle::root((0..=4).map(|it| chain.hash(it).to_bytes()).collect()).hash;
    assert_eq!(proof["header"], headers[2]);
    assert_eq!(internal(&proof["root"]), root);
    assert_eq!(fold(chain.hash(2).to_bytes(), 2, &proof["branch"]), root);
    let range = client.call("blockchain.block.headers", json!([1, 2, 4]));
    assert_eq!(range.await["branch"], proof["branch"]);
    for params in [json!([7]), json!([u32::MAX]), json!([5, 4]), json!([5, 7])] {
        assert_eq!(client.error(method, params).await["code"], 1);
    }
    for params in [json!([]), json!([-1]), json!(["1"])] {
        assert_eq!(client.error(method, params).await["code"], -32602);
    }
    assert_eq!(client.error("other", json!([])).await["code"], -32601);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn transactions_are_read_proved_and_broadcast() {
    let (mut chain, shop) = (Chain::genesis(), p2wpkh(2));
    chain.mine_many(2, &p2wpkh(1));
    let paying = |height| pay(&[chain.coin(height)], &[(shop.clone(), 150_000_000)]);
    let (first, second) = (paying(1), paying(2));
    chain.mine(p2wpkh(1), vec![first.clone(), second.clone()]);
    chain.mine_many(1, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    node.set_fee_rates(&[20.5, 3.0]);
    let explorer = serve(&node.url(), ElectrumConfig::default()).await;
    let mut client = Client::connect(&explorer).await;
    let txid = second.txid().to_string();

    let get = "blockchain.transaction.get";
    let raw = client.call(get, json!([txid])).await;
    assert_eq!(raw, hex::encode(second.raw()));
    let verbose = client.call(get, json!([txid, true])).await;
    assert_eq!(verbose["confirmations"], 2);
    assert_eq!(verbose["blockhash"], chain.hash(3).to_string());
    assert_eq!(verbose["vin"][0]["txid"], chain.coin(2).txid.to_string());
    assert_eq!(verbose["vout"][0]["value"], 1.5);
    let kind = &verbose["vout"][0]["scriptPubKey"]["type"];
    assert_eq!(kind, "witness_v0_keyhash");
    assert_eq!(client.error(get, json!(["00".repeat(32)])).await["code"], 2);
    assert_eq!(client.error(get, json!(["00"])).await["code"], 1);

    let get_merkle = "blockchain.transaction.get_merkle";
    let proof = client.call(get_merkle, json!([txid, 3])).await;
    assert_eq!(
        (&proof["block_height"], &proof["pos"]),
        (&json!(3), &json!(2))
    );
    let root = chain.blocks[3].header().merkle_root.to_bytes();
    assert_eq!(fold(second.txid().to_bytes(), 2, &proof["merkle"]), root);
    assert_eq!(client.error(get_merkle, json!([txid, 4])).await["code"], 1);
    let at = "blockchain.transaction.id_from_pos";
    assert_eq!(client.call(at, json!([3, 2])).await, txid);
    let proved = client.call(at, json!([3, 2, true])).await;
    assert_eq!(
        proved,
        json!({ "tx_hash": txid, "merkle": proof["merkle"] })
    );
    assert_eq!(client.error(at, json!([3, 3])).await["code"], 1);

    let spend = pay(&[first.outpoint(0)], &[(shop.clone(), 100_000_000)]);
    let (broadcast, raw) = ("blockchain.transaction.broadcast", hex::encode(spend.raw()));
    node.refuse_with(Some("txn-mempool-conflict"));
    let refused = client.error(broadcast, json!([raw])).await;
    assert!(refused.to_string().contains("txn-mempool-conflict"));
    node.refuse_with(None);
    let sent = client.call(broadcast, json!([raw])).await;
    assert_eq!(sent, spend.txid().to_string());
    let unspent = json!([
        { "tx_hash": txid, "tx_pos": 0, "height": 3, "value": 150_000_000 },
        { "tx_hash": sent, "tx_pos": 0, "height": 0, "value": 100_000_000 },
    ]);
    assert_eq!(client.of_script("listunspent", &shop).await, unspent);
    let histogram = client.call("mempool.get_fee_histogram", json!([])).await;
    assert_eq!(histogram[0][1], spend.weight().vsize());
    for (blocks, rate) in [(1, 0.000_205), (25, 0.000_03)] {
        let estimate = client.call("blockchain.estimatefee", json!([blocks]));
        assert_eq!(estimate.await, rate);
    }
    explorer.stop().await.expect("a clean stop");
}
