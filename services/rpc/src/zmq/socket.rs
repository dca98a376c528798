//! A PUB socket with bounded memory.
//!
//! The `zeromq` crate queues 100,000 messages of any size for each subscriber, and drops the next. So its socket
//! listens on a private loopback port, where only relays connect, which always read. A message counts against a
//! budget until it is written to all of them, and the publisher waits for that budget.

use std::net::Ipv4Addr;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use zeromq::{PubSocket, Socket as _, SocketSend, ZmqMessage};

use super::{ZmqEndpoint, ZmqTopic, relay};
use crate::ServiceError;

/// The most bytes in the crate's queues.
const BUDGET_BYTES: u32 = 16 << 20;
/// What a message counts for at least, so that the budget ends before the crate's limit on their number.
const MIN_MESSAGE_BYTES: u32 = 256;

pub(super) struct Socket {
    socket: PubSocket,
    /// The topics, each with its next sequence number.
    topics: Vec<(ZmqTopic, u32)>,
    budget: Arc<Semaphore>,
    /// The free slots for subscribers.
    slots: Arc<Semaphore>,
    /// Ends the relays when it is dropped.
    _relays: JoinSet<()>,
}

/// A body that returns its share of the budget when its last copy is dropped.
struct Budgeted {
    body: Bytes,
    _share: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Budgeted {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

impl Socket {
    pub(super) async fn open(endpoint: ZmqEndpoint) -> Result<Self, ServiceError> {
        let private = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let mut relays = JoinSet::new();
        let slots = Arc::new(Semaphore::new(relay::MAX_SUBSCRIBERS));
        relays.spawn(relay::serve(
            endpoint.listener,
            private.local_addr()?,
            Arc::clone(&slots),
        ));
        let mut socket = PubSocket::new();
        let bound = socket.bind_listener(private).await;
        bound.map_err(|error| ServiceError::Zmq(error.to_string()))?;
        Ok(Self {
            socket,
            topics: endpoint.topics.into_iter().map(|it| (it, 0)).collect(),
            budget: Arc::new(Semaphore::new(BUDGET_BYTES as usize)),
            slots,
            _relays: relays,
        })
    }

    pub(super) fn has_subscribers(&self) -> bool {
        self.slots.available_permits() < relay::MAX_SUBSCRIBERS
    }

    pub(super) fn has(&self, topic: ZmqTopic) -> bool {
        self.topics.iter().any(|it| it.0 == topic)
    }

    /// Returns the next sequence number of a topic; `None` if this socket does not publish it.
    pub(super) fn take_sequence(&mut self, topic: ZmqTopic) -> Option<u32> {
        let (_, next) = self.topics.iter_mut().find(|it| it.0 == topic)?;
        Some(std::mem::replace(next, next.wrapping_add(1)))
    }

    /// Publishes a message, if this socket has its topic.
    pub(super) async fn send(&mut self, topic: ZmqTopic, body: Bytes) {
        let Some(sequence) = self.take_sequence(topic) else {
            return;
        };
        let size = u32::try_from(body.len()).unwrap_or(u32::MAX);
        let size = size.clamp(MIN_MESSAGE_BYTES, BUDGET_BYTES);
        let _share = Arc::clone(&self.budget).acquire_many_owned(size).await.ok();
        let mut message = ZmqMessage::from(topic.name());
        message.push_back(Bytes::from_owner(Budgeted { body, _share }));
        message.push_back(Bytes::copy_from_slice(&sequence.to_le_bytes()));
        if let Err(error) = self.socket.send(message).await {
            tracing::warn!(%error, topic = topic.name(), "cannot publish by ZMQ");
        }
    }
}

#[cfg(test)]
mod tests {
    use synod_harness::in_time;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    /// Subscribes to everything by ZMTP 3.0, and waits until messages arrive.
    async fn subscribe(socket: &mut Socket, address: std::net::SocketAddr) -> TcpStream {
        let mut greeting = b"\xff\0\0\0\0\0\0\0\0\x7f\x03\0NULL".to_vec();
        greeting.resize(64, 0);
        let (ready, all) = (
            b"\x04\x19\x05READY\x0bSocket-Type\0\0\0\x03SUB",
            b"\0\x01\x01",
        );
        let mut stream = TcpStream::connect(address).await.expect("a connection");
        let hello = [&greeting[..], ready, all].concat();
        stream.write_all(&hello).await.expect("sent");
        // A subscription is not acknowledged, so probes are sent until one arrives.
        let mut received = Vec::new();
        while !received.windows(5).any(|it| it == b"probe") {
            socket.send(ZmqTopic::RawBlock, "probe".into()).await;
            let read = stream.read_buf(&mut received);
            let _ = tokio::time::timeout(std::time::Duration::from_millis(20), read).await;
        }
        stream
    }

    #[tokio::test]
    async fn a_stalled_subscriber_is_dropped_and_does_not_delay_another() {
        const BLOCK_BYTES: u64 = 4 << 20;
        const BLOCKS: u64 = 32;
        let listener = synod_service_testing::listen().await;
        let address = listener.local_addr().expect("bound");
        let topics = vec![ZmqTopic::RawBlock];
        let mut socket = Socket::open(ZmqEndpoint { listener, topics })
            .await
            .expect("open");
        in_time(async {
            let mut stalled = subscribe(&mut socket, address).await;
            let mut reading = subscribe(&mut socket, address).await;
            let (block, mut sink) = (
                Bytes::from(vec![0; BLOCK_BYTES as usize]),
                tokio::io::sink(),
            );
            for _ in 0..BLOCKS {
                socket.send(ZmqTopic::RawBlock, block.clone()).await;
                let read = tokio::io::copy(&mut (&mut reading).take(BLOCK_BYTES), &mut sink).await;
                assert_eq!(read.expect("read"), BLOCK_BYTES);
            }
            let read = tokio::io::copy(&mut stalled, &mut sink).await;
            assert!(read.expect("closed") < BLOCKS * BLOCK_BYTES / 2);
        })
        .await;
    }
}
