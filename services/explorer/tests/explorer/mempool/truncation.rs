//! Results that end at a limit say so.

use serde_json::json;
use synod_primitives::{Script, Transaction};
use synod_script::{Address, Network};

use super::websocket::{Socket, network};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

async fn is_truncated(explorer: &Running, path: &str) -> bool {
    let response = explorer.get(path).await;
    assert_eq!(response.status(), 200, "{path}");
    response.headers().contains_key("x-truncated")
}

fn address(script: &Script) -> String {
    let address = Address::from_script(script.as_bytes()).expect("an address");
    address.format(Network::Regtest)
}

/// Adds a transaction to the mempool, and waits until it is the only one there.
async fn replace(node: &FakeNode, explorer: &Running, transaction: &Transaction) {
    node.add_to_mempool(transaction);
    let only = json!([transaction.txid()]);
    let is_alone = async || explorer.json("/api/mempool/txids").await == only;
    explorer.wait_until("the mempool", |_| is_alone()).await;
}

#[tokio::test]
async fn lists_and_searches_say_when_they_are_incomplete() {
    let mut chain = Chain::genesis();
    for tag in 1..=110 {
        chain.mine_many(1, &p2wpkh(tag));
    }
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    assert!(is_truncated(&explorer, "/api/v1/blocks-bulk/10").await);
    assert!(!is_truncated(&explorer, "/api/v1/blocks-bulk/11").await);
    assert!(is_truncated(&explorer, "/api/address-prefix/bcrt1q").await);
    let last = address(&p2wpkh(110));
    assert!(!is_truncated(&explorer, &format!("/api/address-prefix/{last}")).await);
    for (path, warning) in [
        (
            format!("/search?q=bcrt1q...{}", &last[36..]),
            "The search is incomplete",
        ),
        (
            format!("/v1/transactions/{}", "1".repeat(64)),
            "keeps only the most recent",
        ),
    ] {
        let text = explorer.get(&path).await.text().await.expect("text");
        assert!(text.contains(warning), "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_conflict_in_the_last_of_many_inputs_is_found() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let split = pay(&[chain.coin(1)], &vec![(p2wpkh(2), 10_000); 1_001]);
    let coins: Vec<_> = (0..1_001).map(|vout| split.outpoint(vout)).collect();
    chain.mine(p2wpkh(1), vec![split]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let first = pay(&coins[1_000..], &[(p2wpkh(3), 9_000)]);
    let second = pay(&coins, &[(p2wpkh(3), 9_000)]);
    replace(&node, &explorer, &first).await;
    replace(&node, &explorer, &second).await;
    let path = format!("/api/v1/tx/{}/rbf", second.txid());
    let is_found = async || explorer.json(&path).await["replaces"] == json!([first.txid()]);
    explorer.wait_until("the conflict", |_| is_found()).await;
    assert!(!is_truncated(&explorer, &path).await);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_message_names_the_address_whose_transactions_do_not_fit() {
    let (node, explorer) = network().await;
    let addresses = [2, 3].map(|tag| address(&p2wpkh(tag)));
    let mut socket = Socket::open(&explorer).await;
    socket.send(&json!({ "track-addresses": addresses })).await;
    socket.ping().await;
    // The first address is in 51 transactions, and the second in 50.
    let split = pay(&[node.chain().coin(1)], &vec![(p2wpkh(2), 10_000); 50]);
    let mut transactions = vec![split.clone()];
    transactions.extend((0..50).map(|vout| pay(&[split.outpoint(vout)], &[(p2wpkh(3), 9_000)])));
    node.extend(|chain| {
        chain.mine(p2wpkh(1), transactions);
    });
    assert_eq!(
        socket.receive("truncated-addresses").await,
        json!([addresses[0]])
    );
    explorer.stop().await.expect("a clean stop");
}
