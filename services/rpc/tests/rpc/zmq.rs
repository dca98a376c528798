//! ZMQ notifications.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use bitcoin::consensus::serialize;
use bitcoin::{Block, Transaction};
use corepc_types::v28::GetZmqNotifications;
use futures_util::StreamExt;
use serde_json::json;
use synod_api::NodeClient;
use synod_harness::in_time;
use synod_rpc::{Config, ZmqEndpoint, ZmqTopic};
use synod_service_testing::{listen, serve_on};
use zeromq::{Socket, SocketRecv, SubSocket};

use crate::support::{NOBODY, Rpc, hex, spend, txid};

/// A subscriber of all topics, which checks that their sequence numbers have no gaps.
struct Subscriber {
    socket: SubSocket,
    sequences: HashMap<String, u32>,
}

impl Subscriber {
    /// Starts a service that publishes all topics; returns their address too.
    async fn publish(change: impl FnOnce(&mut Config)) -> (Rpc, String) {
        let (listener, topics) = (listen().await, ZmqTopic::ALL.to_vec());
        let address = format!("tcp://{}", listener.local_addr().expect("bound"));
        let rpc = Rpc::start_with(|config| {
            config.zmq.push(ZmqEndpoint { listener, topics });
            change(config);
        });
        let rpc = rpc.await;
        let listed = rpc
            .shaped::<Vec<GetZmqNotifications>>("getzmqnotifications", json!([]))
            .await;
        assert_eq!(
            listed[3],
            json!({ "type": "pubrawtx", "address": address, "hwm": 0 })
        );
        (rpc, address)
    }

    async fn start(change: impl FnOnce(&mut Config)) -> (Rpc, Self) {
        let (rpc, address) = Self::publish(change).await;
        let subscriber = Self::connect(&rpc, &address).await;
        (rpc, subscriber)
    }

    async fn connect(rpc: &Rpc, address: &str) -> Self {
        let mut socket = SubSocket::new();
        socket.connect(address).await.expect("connected");
        socket.subscribe("").await.expect("subscribed");
        // ZMQ does not acknowledge a subscription, so blocks are mined until one is received.
        let probe = Duration::from_millis(200);
        in_time(async {
            while tokio::time::timeout(probe, socket.recv()).await.is_err() {
                rpc.mine().await;
            }
        })
        .await;
        let sequences = HashMap::new();
        Self { socket, sequences }
    }

    /// Mines a block and skips all messages up to its last.
    async fn skip_all(&mut self, rpc: &Rpc) {
        let last = const_hex::encode(serialize(&rpc.block(&rpc.mine().await).await));
        while self.next().await.1 != last {}
    }

    /// Returns the topic, and the body in hex.
    async fn next(&mut self) -> (String, String) {
        let frames = in_time(self.socket.recv())
            .await
            .expect("a message")
            .into_vec();
        let [topic, body, sequence] = &frames[..] else {
            panic!("not three frames: {frames:?}");
        };
        let topic = String::from_utf8_lossy(topic).into_owned();
        let sequence = u32::from_le_bytes(sequence[..].try_into().expect("four bytes"));
        if let Some(before) = self.sequences.insert(topic.clone(), sequence) {
            assert_eq!(sequence, before + 1, "{topic}");
        }
        (topic, const_hex::encode(body))
    }

    async fn expect_transactions(&mut self, transactions: &[Transaction]) {
        for transaction in transactions {
            assert_eq!(self.next().await, ("hashtx".into(), txid(transaction)));
            assert_eq!(self.next().await, ("rawtx".into(), hex(transaction)));
        }
    }

    async fn expect_tip(&mut self, block: &Block) {
        assert_eq!(
            self.next().await,
            ("hashblock".into(), block.block_hash().to_string())
        );
        assert_eq!(
            self.next().await,
            ("rawblock".into(), const_hex::encode(serialize(block)))
        );
    }
}

#[tokio::test]
async fn transactions_and_tips_are_published_as_by_core() {
    let (rpc, mut subscriber) = Subscriber::start(|_| ()).await;
    let coin = &rpc.coinbases(1).await[0];
    subscriber.skip_all(&rpc).await;

    // Each is replaced before or while the publisher fetches it.
    let versions: Vec<_> = (1..=20).map(|it| spend(coin, it * 1_000)).collect();
    for version in &versions {
        rpc.node
            .submit_transaction(serialize(version))
            .await
            .expect("accepted");
    }
    subscriber.expect_transactions(&versions).await;
    let hashes = rpc.call("generatetoaddress", json!([2, NOBODY])).await;
    let (first, second) = (rpc.block(&hashes[0]).await, rpc.block(&hashes[1]).await);
    for block in [&first, &second] {
        subscriber.expect_transactions(&block.txdata).await;
        subscriber.expect_tip(block).await;
    }

    // A disconnected block is no new tip, and its payment returns to the mempool.
    rpc.call("invalidateblock", json!([hashes[0]])).await;
    subscriber.expect_transactions(&second.txdata).await;
    subscriber.expect_transactions(&first.txdata).await;
    subscriber.expect_transactions(&versions[19..]).await;
    let other = rpc.block(&rpc.mine().await).await;
    subscriber.expect_transactions(&other.txdata).await;
    subscriber.expect_tip(&other).await;

    // Of a reorganization only the last block is a new tip.
    rpc.call("reconsiderblock", json!([hashes[0]])).await;
    for block in [&other, &first, &second] {
        subscriber.expect_transactions(&block.txdata).await;
    }
    subscriber.expect_tip(&second).await;
}

#[tokio::test]
async fn sequence_numbers_advance_without_a_subscriber() {
    let (rpc, address) = Subscriber::publish(|_| ()).await;
    let coin = &rpc.coinbases(1).await[0];
    rpc.send(&spend(coin, 1_000)).await;
    rpc.mine().await;
    let mut subscriber = Subscriber::connect(&rpc, &address).await;
    subscriber.skip_all(&rpc).await;
    let height = rpc.node.chain().await.expect("the chain").height;
    assert_eq!(subscriber.sequences["rawblock"] + 1, height);
    // A coinbase for each block, and the payment in the mempool and in its block.
    assert_eq!(subscriber.sequences["rawtx"] + 1, height + 2);
}

/// Passes requests on to a node. While `is_losing` is set, `resync` replaces the events of blocks.
fn lossy_proxy(node: String, is_losing: Arc<AtomicBool>) -> axum::Router {
    axum::Router::new().fallback(move |request: Request| async move {
        let (parts, body) = request.into_parts();
        let body = axum::body::to_bytes(body, usize::MAX)
            .await
            .expect("a body");
        let request = synod_service_testing::http_client()
            .request(parts.method, format!("{node}{}", parts.uri));
        let response = request.headers(parts.headers).body(body).send().await;
        let response = response.expect("a response");
        let status = response.status();
        let chunks = response.bytes_stream().map(move |chunk| {
            let resync = "data: {\"id\":0,\"type\":\"resync\",\"newest_id\":0}\n\n";
            let text = String::from_utf8_lossy(chunk.as_deref().unwrap_or_default());
            if text.contains("block_connected") && is_losing.load(Ordering::SeqCst) {
                Ok(resync.into())
            } else {
                chunk
            }
        });
        (status, Body::from_stream(chunks))
    })
}

#[tokio::test]
async fn blocks_are_published_when_their_events_are_lost() {
    let (listener, is_losing) = (listen().await, Arc::new(AtomicBool::new(false)));
    let (rpc, mut subscriber) = Subscriber::start(|config| {
        let proxy = lossy_proxy(config.node.root().to_owned(), Arc::clone(&is_losing));
        config.node = NodeClient::new(&serve_on(listener, proxy).url).expect("a client");
    })
    .await;
    subscriber.skip_all(&rpc).await;
    is_losing.store(true, Ordering::SeqCst);
    let hashes = rpc.call("generatetoaddress", json!([3, NOBODY])).await;
    // Transactions of the mempool may have been lost, which their sequence numbers must show.
    for topic in ["hashtx", "rawtx"] {
        *subscriber.sequences.get_mut(topic).expect("received") += 1;
    }
    for hash in hashes.as_array().expect("a list") {
        let block = rpc.block(hash).await;
        subscriber.expect_transactions(&block.txdata).await;
        subscriber.expect_tip(&block).await;
    }
}
