//! ZMQ notifications.

use std::collections::HashMap;
use std::time::Duration;

use bitcoin::consensus::serialize;
use bitcoin::{Block, Transaction};
use corepc_types::v28::GetZmqNotifications;
use serde_json::json;
use synod_harness::in_time;
use synod_rpc::{ZmqEndpoint, ZmqTopic};
use synod_service_testing::listen;
use zeromq::{Socket, SocketRecv, SubSocket};

use crate::support::{NOBODY, Rpc, hex, spend, txid};

/// A subscriber of all topics, which checks that their sequence numbers have no gaps.
struct Subscriber {
    socket: SubSocket,
    sequences: HashMap<String, u32>,
}

impl Subscriber {
    async fn start() -> (Rpc, Self) {
        let (listener, topics) = (listen().await, ZmqTopic::ALL.to_vec());
        let address = format!("tcp://{}", listener.local_addr().expect("bound"));
        let rpc = Rpc::start_with(|it| it.zmq.push(ZmqEndpoint { listener, topics })).await;
        let listed = rpc
            .shaped::<Vec<GetZmqNotifications>>("getzmqnotifications", json!([]))
            .await;
        assert_eq!(
            listed[3],
            json!({ "type": "pubrawtx", "address": address, "hwm": 0 })
        );
        let mut socket = SubSocket::new();
        socket.connect(&address).await.expect("connected");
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
        (rpc, Self { socket, sequences })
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
    let (rpc, mut subscriber) = Subscriber::start().await;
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
