//! Notifications, and reads that wait for the index.

use serde_json::{Value, json};
use synod_explorer::ElectrumConfig;
use synod_primitives::{OutPoint, Transaction, hex};

use super::client::{Client, script_hash, status_of};
use super::serve;
use crate::fresh::{RealNode, move_on, payout};
use crate::support::{Chain, FakeNode, p2wpkh, pay};

const COIN_SAT: i64 = 5_000_000_000;

fn mined(transaction: &Transaction, height: u32) -> Value {
    json!({ "tx_hash": transaction.txid().to_string(), "height": height })
}

fn waiting(transaction: &Transaction, height: i32, fee: i64) -> Value {
    json!({ "tx_hash": transaction.txid().to_string(), "height": height, "fee": fee })
}

fn tip(chain: &Chain) -> Value {
    json!({ "height": chain.height(), "hex": hex::encode(chain.tip().header().encode()) })
}

#[tokio::test]
async fn a_status_follows_replacement_eviction_confirmation_and_reorganization() {
    let (mut chain, shop) = (Chain::genesis(), p2wpkh(2));
    chain.mine_many(3, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = serve(&node.url(), ElectrumConfig::default()).await;
    let mut client = Client::connect(&explorer).await;
    let header = client.call("blockchain.headers.subscribe", json!([])).await;
    assert_eq!(header, tip(&chain));
    assert_eq!(client.of_script("subscribe", &shop).await, Value::Null);
    assert_eq!(client.of_script("subscribe", &p2wpkh(9)).await, Value::Null);
    let paying = |coin, sat| pay(&[coin], &[(shop.clone(), sat)]);

    let first = paying(chain.coin(1), COIN_SAT - 100);
    node.add_to_mempool(&first);
    client.expect(&shop, json!([waiting(&first, 0, 100)])).await;
    let bumped = paying(chain.coin(1), COIN_SAT - 900);
    node.add_to_mempool(&bumped);
    client
        .expect(&shop, json!([waiting(&bumped, 0, 900)]))
        .await;
    node.remove_from_mempool(bumped.txid());
    client.expect(&shop, json!([])).await;

    // The parent does not touch the script, but its confirmation changes the child's height.
    let parent = pay(&[chain.coin(2)], &[(p2wpkh(3), COIN_SAT)]);
    let child = paying(parent.outpoint(0), COIN_SAT - 50);
    node.add_to_mempool(&parent);
    node.add_to_mempool(&child);
    client.expect(&shop, json!([waiting(&child, -1, 50)])).await;
    node.extend(|chain| _ = chain.mine(p2wpkh(1), vec![parent]));
    client.expect(&shop, json!([waiting(&child, 0, 50)])).await;
    node.extend(|chain| _ = chain.mine(p2wpkh(1), vec![child.clone()]));
    client.expect(&shop, json!([mined(&child, 5)])).await;
    node.extend(|chain| _ = chain.mine(p2wpkh(1), vec![first.clone()]));
    let both = json!([mined(&child, 5), mined(&first, 6)]);
    client.expect(&shop, both).await;

    let mut branch = node.chain().fork_at(4);
    branch.mine(p2wpkh(4), vec![bumped.clone()]);
    branch.mine(p2wpkh(4), vec![child.clone()]);
    branch.mine(p2wpkh(4), Vec::new());
    node.set_chain(branch.clone());
    let swapped = json!([mined(&bumped, 5), mined(&child, 6)]);
    client.expect(&shop, swapped).await;
    client.expect_tip(tip(&branch)).await;
    // An index on PostgreSQL may be shared, and so follows only branches with more work.
    if std::env::var_os("SYNOD_POSTGRES").is_none() {
        let mut shorter = branch.fork_at(5);
        node.set_chain(shorter.clone());
        client.expect(&shop, json!([mined(&bumped, 5)])).await;
        client.expect_tip(tip(&shorter)).await;
        shorter = shorter.fork_at(4);
        shorter.mine(p2wpkh(5), vec![first.clone()]);
        node.set_chain(shorter.clone());
        client.expect(&shop, json!([mined(&first, 5)])).await;
        client.expect_tip(tip(&shorter)).await;
    }
    assert!(client.statuses.is_empty(), "an unused script is quiet");

    explorer.stop().await.expect("a clean stop");
    assert_eq!(client.read().await, None);
}

#[tokio::test]
async fn the_mempool_is_ordered_by_height_and_then_by_displayed_id() {
    let (mut chain, shop) = (Chain::genesis(), p2wpkh(2));
    chain.mine_many(6, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let (mut parents, mut children) = (Vec::new(), Vec::new());
    for height in 1..=6 {
        let parent = pay(&[chain.coin(height)], &[(shop.clone(), COIN_SAT)]);
        let child = pay(&[parent.outpoint(0)], &[(p2wpkh(3), COIN_SAT)]);
        node.insert(&parent);
        node.insert(&child);
        parents.push(waiting(&parent, 0, 0));
        children.push(waiting(&child, -1, 0));
    }
    for group in [&mut parents, &mut children] {
        group.sort_by_key(|entry| entry["tx_hash"].to_string());
    }
    let expected = json!([parents, children].concat());
    let explorer = serve(&node.url(), ElectrumConfig::default()).await;
    let mut client = Client::connect(&explorer).await;
    assert_eq!(client.of_script("get_history", &shop).await, expected);
    assert_eq!(client.of_script("get_mempool", &shop).await, expected);
    let status = client.of_script("subscribe", &shop).await;
    assert_eq!(status, status_of(&expected));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_shows_what_the_node_acknowledged_and_follows_its_notifications() {
    let (node, script) = (RealNode::start().await, payout(1));
    let config = ElectrumConfig::default();
    let explorer = serve(&node.url, config.clone()).await;
    let mut client = Client::connect(&explorer).await;
    client.call("blockchain.headers.subscribe", json!([])).await;
    client.of_script("subscribe", &script).await;
    node.mine(1, &script).await;
    node.mine(100, &payout(2)).await;
    let unspent = client.of_script("listunspent", &script).await;
    let txid = unspent[0]["tx_hash"].as_str().expect("the coinbase");
    let mut coin = OutPoint::new(txid.parse().expect("an id"), 0);
    let mut history = vec![json!({ "tx_hash": txid, "height": 1 })];
    let (hash, mut sat) = (script_hash(&script), COIN_SAT);
    for height in 102..122 {
        sat -= 1000;
        let payment = move_on(coin, sat);
        let sent = node.client.submit_transaction(payment.raw().clone()).await;
        sent.expect("accepted");
        let mempool = client.of_script("get_mempool", &script).await;
        assert_eq!(mempool, json!([waiting(&payment, 0, 1000)]));
        node.mine(1, &payout(2)).await;
        client.call("server.ping", json!([])).await;
        history.push(mined(&payment, height));
        assert_eq!(client.statuses[&hash], status_of(&json!(history)));
        assert_eq!(client.headers.last().expect("notified")["height"], height);
        coin = payment.outpoint(0);
    }

    let parent = move_on(coin, sat - 1000);
    let package = |child_sat| {
        let child = move_on(parent.outpoint(0), child_sat);
        let texts = [hex::encode(parent.raw()), hex::encode(child.raw())];
        (json!([texts]), child.txid().to_string())
    };
    let (method, (overspending, txid)) = ("blockchain.transaction.broadcast_package", package(sat));
    let refused = client.call(method, overspending).await;
    let error = refused["errors"][0]["error"].as_str().expect("a text");
    assert!(error.starts_with("bad-txns-in-belowout, "), "{error}");
    let errors = json!([{ "txid": txid, "error": error }]);
    assert_eq!(refused, json!({ "success": false, "errors": errors }));
    assert_eq!(client.of_script("unsubscribe", &script).await, true);
    assert_eq!(client.of_script("unsubscribe", &script).await, false);
    client.statuses.clear();
    let accepted = client.call(method, package(sat - 3000).0).await;
    assert_eq!(accepted, json!({ "success": true }));
    let balance = client.of_script("get_balance", &script).await;
    assert_eq!(balance, json!({ "confirmed": sat, "unconfirmed": -3000 }));
    assert!(client.statuses.is_empty());

    // Bitcoin Core 28's defaults, which regtest has too.
    let info = client.call("mempool.get_info", json!([])).await;
    for name in ["mempoolminfee", "minrelaytxfee", "incrementalrelayfee"] {
        assert_eq!(info[name], 0.000_01, "{name}");
    }
    let relay_fee = client.call("blockchain.relayfee", json!([])).await;
    assert_eq!(relay_fee, 0.000_01);

    config.repeat_tip.send_replace(());
    let repeated = client.read().await.expect("a notification");
    assert_eq!(repeated["params"][0]["height"], 121);
    explorer.stop().await.expect("a clean stop");
    node.stop().await;
}
