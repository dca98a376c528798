//! News over the websocket, asked for as mempool.js does.

use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use synod_primitives::hex;
use synod_script::{Address, Network};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

pub(crate) struct Socket(WebSocketStream<TcpStream>);

impl Socket {
    pub(crate) async fn open(explorer: &Running) -> Self {
        let address = explorer.url.trim_start_matches("http://");
        let stream = TcpStream::connect(address).await.expect("a connection");
        let url = format!("ws://{address}/api/v1/ws");
        let opened = tokio_tungstenite::client_async(url, stream).await;
        Self(opened.expect("a websocket").0)
    }

    pub(crate) async fn send(&mut self, message: &Value) {
        self.0
            .send(Message::text(message.to_string()))
            .await
            .expect("sent");
    }

    /// Reads until a message has a field; gives its value.
    pub(crate) async fn receive(&mut self, field: &str) -> Value {
        let wait = async {
            loop {
                let message = self.0.next().await.expect("open").expect("a message");
                if let Message::Text(text) = message {
                    let mut message: Value = serde_json::from_str(&text).expect("json");
                    if let Some(value) = message.get_mut(field) {
                        return value.take();
                    }
                }
            }
        };
        let received = tokio::time::timeout(Duration::from_secs(30), wait).await;
        received.unwrap_or_else(|_| panic!("no message with {field}"))
    }

    /// Pings the server, which has then processed all earlier messages.
    pub(crate) async fn ping(&mut self) {
        self.send(&json!({ "action": "ping" })).await;
        assert_eq!(self.receive("pong").await, true);
    }
}

pub(crate) async fn network() -> (FakeNode, Running) {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    (node, explorer)
}

#[tokio::test]
async fn a_client_is_told_of_blocks_and_of_the_mempool() {
    let (node, explorer) = network().await;
    let mut socket = Socket::open(&explorer).await;
    socket.send(&json!({ "action": "init" })).await;
    assert_eq!(
        socket.receive("blocks").await.as_array().map(Vec::len),
        Some(6)
    );
    socket.send(&json!({ "action": "want", "data": ["blocks", "stats", "mempool-blocks", "live-2h-chart"] })).await;
    socket.ping().await;
    let payment = pay(&[node.chain().coin(1)], &[(p2wpkh(2), 1_000)]);
    node.add_to_mempool(&payment);
    assert_eq!(socket.receive("mempoolInfo").await["size"], 1);
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![payment.clone()]);
    });
    let block = socket.receive("block").await;
    assert_eq!(
        (&block["height"], &block["id"]),
        (&json!(6), &json!(node.chain().tip().hash().to_string()))
    );
    assert_eq!(block["extras"]["totalFees"], 4_999_999_000_i64);
    // Another branch: all the last blocks come again.
    let mut other = node.chain().fork_at(4);
    other.mine_many(4, &p2wpkh(9));
    node.set_chain(other.clone());
    let blocks = socket.receive("blocks").await;
    assert_eq!(blocks[7]["id"], other.tip().hash().to_string());
    explorer
        .stop()
        .await
        .expect("a clean stop, with the websocket open");
}

#[tokio::test]
async fn a_client_follows_a_transaction_and_addresses() {
    let (node, explorer) = network().await;
    let address = |tag| {
        let address = Address::from_script(p2wpkh(tag).as_bytes()).expect("an address");
        address.format(Network::Regtest)
    };
    let (first, second) = (address(2), address(3));
    let payment = pay(
        &[node.chain().coin(1)],
        &[(p2wpkh(2), 1_000), (p2wpkh(3), 2_000)],
    );
    let txid = payment.txid().to_string();
    let mut socket = Socket::open(&explorer).await;
    socket.send(&json!({ "track-address": first })).await;
    socket.send(&json!({ "track-addresses": [second] })).await;
    socket.send(&json!({ "track-tx": txid })).await;
    socket.ping().await;
    node.add_to_mempool(&payment);
    let message = socket.0.next().await.expect("open").expect("a message");
    let message: Value = serde_json::from_str(message.to_text().expect("text")).expect("json");
    let cpfp = explorer.json(&format!("/api/v1/cpfp/{txid}")).await;
    assert_eq!(
        message["txPosition"],
        json!({ "txid": txid, "position": { "block": 0, "vsize": 0 }, "cpfp": cpfp })
    );
    assert_eq!(message["address-transactions"][0]["txid"], txid);
    assert_eq!(
        message["multi-address-transactions"][&second]["mempool"][0]["txid"],
        txid
    );
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![payment.clone()]);
    });
    let message = socket.0.next().await.expect("open").expect("a message");
    let message: Value = serde_json::from_str(message.to_text().expect("text")).expect("json");
    assert_eq!(message["txConfirmed"], txid);
    assert_eq!(
        message["block-transactions"][0]["status"]["block_height"],
        6
    );
    assert_eq!(
        message["multi-address-transactions"][&second]["confirmed"][0]["txid"],
        txid
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_tracked_transaction_that_was_never_in_the_mempool_is_confirmed_and_double_spent() {
    let (node, explorer) = network().await;
    let base = node.chain();
    let [payment, conflict] = [2, 3].map(|tag| pay(&[base.coin(1)], &[(p2wpkh(tag), 1_000)]));
    let txid = payment.txid().to_string();
    let mut socket = Socket::open(&explorer).await;
    socket.send(&json!({ "track-tx": txid })).await;
    socket.ping().await;
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![payment.clone()]);
    });
    assert_eq!(socket.receive("txConfirmed").await, txid);
    let mut other = base.clone();
    other.mine(p2wpkh(9), vec![conflict.clone()]);
    other.mine_many(1, &p2wpkh(9));
    node.set_chain(other);
    let by = conflict.txid().to_string();
    assert_eq!(socket.receive("txReplaced").await, json!({ "txid": by }));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_client_follows_replacements() {
    let (node, explorer) = network().await;
    let coin = node.chain().coin(1);
    let tries = [4_999_999_000, 4_999_990_000].map(|sat| pay(&[coin], &[(p2wpkh(2), sat)]));
    let [old, new] = tries.each_ref().map(|tx| tx.txid().to_string());
    let (mut whole, mut short) = (Socket::open(&explorer).await, Socket::open(&explorer).await);
    whole.send(&json!({ "track-rbf": "all" })).await;
    assert_eq!(whole.receive("rbfLatest").await, json!([]));
    short.send(&json!({ "track-rbf-summary": true })).await;
    assert_eq!(short.receive("rbfLatestSummary").await, json!([]));
    for transaction in &tries {
        let body = hex::encode(transaction.raw());
        assert_eq!(explorer.post("/api/tx", body).await.0, 200);
    }
    let trees = whole.receive("rbfLatest").await;
    assert_eq!(trees[0]["tx"]["txid"], new);
    assert_eq!(trees[0]["replaces"][0]["tx"]["txid"], old);
    let lines = short.receive("rbfLatestSummary").await;
    assert_eq!(
        (&lines[0]["txid"], &lines[0]["oldFee"], &lines[0]["newFee"]),
        (&json!(new), &json!(1_000), &json!(10_000))
    );
    // All who had not allowed it; these had.
    whole.send(&json!({ "track-rbf": "fullRbf" })).await;
    assert_eq!(whole.receive("rbfLatest").await, json!([]));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_client_follows_the_transactions_of_the_next_block() {
    let (node, explorer) = network().await;
    let payments = [1, 2].map(|height| {
        let coin = node.chain().coin(height);
        pay(&[coin], &[(p2wpkh(2), 4_999_999_000)])
    });
    let txids = payments.each_ref().map(|tx| tx.txid().to_string());
    node.add_to_mempool(&payments[0]);
    explorer
        .wait_until("the mempool", |it| async {
            it.json("/api/v1/fees/mempool-blocks").await[0]["nTx"] == 1
        })
        .await;
    let mut socket = Socket::open(&explorer).await;
    let field = "projected-block-transactions";
    socket.send(&json!({ "track-mempool-block": 0 })).await;
    let first = socket.receive(field).await;
    let known = &first["blockTransactions"][0];
    assert_eq!((&known[0], &known[1]), (&json!(txids[0]), &json!(1_000)));
    node.add_to_mempool(&payments[1]);
    let change = socket.receive(field).await;
    assert_eq!(change["delta"]["added"][0][0], txids[1]);
    node.extend(|chain| {
        chain.mine(p2wpkh(1), payments.to_vec());
    });
    let change = socket.receive(field).await;
    let removed = change["delta"]["removed"].as_array().map(Vec::len);
    assert_eq!(removed, Some(2), "{change}");
    socket.send(&json!({ "track-mempool-block": -1 })).await;
    socket.ping().await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_message_that_makes_no_sense_is_answered_and_a_flood_ends_the_connection() {
    let (_node, explorer) = network().await;
    let mut socket = Socket::open(&explorer).await;
    for message in [
        json!([1]),
        json!({ "track-tx": "x" }),
        json!({ "track-address": "x" }),
    ] {
        socket.send(&message).await;
        assert!(socket.receive("error").await.is_string(), "{message}");
    }
    socket.send(&json!({ "track-addresses": ["x"] })).await;
    assert!(socket.receive("track-addresses-error").await.is_string());
    for _ in 0..100 {
        let sent = socket.0.send(Message::text(r#"{"action":"ping"}"#)).await;
        if sent.is_err() {
            break;
        }
    }
    let mut answers = 0;
    while let Some(Ok(Message::Text(_))) = socket.0.next().await {
        answers += 1;
    }
    assert!(answers <= 96, "{answers}");
    let (status, text) = explorer.refusal("/api/v1/ws").await;
    assert_eq!(status, 400, "{text}");
    explorer.stop().await.expect("a clean stop");
}
