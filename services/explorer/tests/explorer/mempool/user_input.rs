//! Paths and transactions as people type and send them.

use serde_json::json;
use synod_primitives::hex;
use synod_script::{Address, Network};

use crate::support::{Chain, FakeNode, p2wpkh, pay, start};

#[tokio::test]
async fn trailing_slashes_in_a_path_are_ignored() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    for path in ["/api/blocks/tip/height/", "/api/v1/blocks/tip/height//"] {
        let response = explorer.get(path).await;
        assert_eq!(response.status(), 200, "no redirect");
        assert_eq!(response.text().await.expect("text"), "3", "{path}");
    }
    let root = explorer
        .client
        .get(format!("{}/blocks/tip/height/", explorer.root_url));
    let response = root.send().await.expect("an answer");
    assert_eq!(response.text().await.expect("text"), "3");
    let payment = pay(&[node.chain().coin(1)], &[(p2wpkh(2), 1)]);
    let sent = explorer.post("/api/tx/", hex::encode(payment.raw())).await;
    assert_eq!(sent, (200, payment.txid().to_string()));
    assert_eq!(explorer.get("/docs/").await.status(), 200);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn rebroadcasting_a_confirmed_transaction_returns_the_bitcoin_core_error() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    node.refuse_with(Some("txn-already-known"));
    let body = hex::encode(node.chain().coinbase(1).raw());
    let expected = "sendrawtransaction RPC error -27: Transaction outputs already in utxo set";
    assert_eq!(
        explorer.post("/api/tx", body).await,
        (400, expected.to_owned())
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn addresses_are_found_by_prefix() {
    let mut chain = Chain::genesis();
    (1..=12).for_each(|tag| chain.mine_many(1, &p2wpkh(tag)));
    let old = Address::P2pkh([7; 20]);
    chain.mine(old.script_pubkey(), Vec::new());
    let mut stale = chain.clone();
    stale.mine(p2wpkh(99), Vec::new());
    let node = FakeNode::serve(stale).await;
    let explorer = start(&node).await;
    let address = |tag| {
        let address = Address::from_script(p2wpkh(tag).as_bytes()).expect("an address");
        address.format(Network::Regtest)
    };
    let find = async |prefix: &str| {
        explorer
            .json(&format!("/api/address-prefix/{prefix}"))
            .await
    };
    assert_eq!(find("bcrt1").await.as_array().map(Vec::len), Some(10));
    assert_eq!(find(&address(5)[..12]).await, json!([address(5)]));
    assert_eq!(find(&address(5)).await, json!([address(5)]));
    let old = old.format(Network::Regtest);
    assert_eq!(find(&old[..5]).await, json!([old]));
    assert_eq!(find("bc1q").await, json!([]));
    // What is only on a branch that was left is not there.
    assert_eq!(find(&address(99)).await, json!([address(99)]));
    chain.mine_many(2, &p2wpkh(1));
    node.set_chain(chain.clone());
    explorer.wait_tip(&chain.tip().hash().to_string()).await;
    assert_eq!(find(&address(99)).await, json!([]));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn there_is_no_template_where_visitors_may_not_mine() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let data = tempfile::tempdir().expect("a folder");
    let mut config = synod_explorer::ExplorerConfig::new(node.url(), data.path());
    config.is_editable = Some(false);
    let explorer = crate::support::start_with(config).await;
    let refusal = explorer.refusal("/api/block-template").await;
    assert_eq!(refusal, (403, "mining REST endpoints are disabled".into()));
    explorer.stop().await.expect("a clean stop");
}
