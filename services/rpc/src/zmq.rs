//! ZMQ notifications: follows the node's events and publishes them as Bitcoin Core does.
//!
//! A message has three frames: the topic, the body, and the topic's sequence number (32 bits, little-endian).

mod frames;
pub(crate) mod fuzz;
mod relay;
mod socket;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bitcoin::Block;
use bitcoin::consensus::serialize;
use bytes::Bytes;
use synod_api::node::{EventKind, Topic};
use synod_api::{HashHex, NodeClient};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, OwnedMappedMutexGuard, OwnedMutexGuard, watch};

use crate::ServiceError;
use crate::error::{Found, Result};
use crate::render::{decode, hash_hex};
use socket::Socket;

/// The time between two attempts to reach the node.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// How often the data of an event is requested before the event counts as lost.
const MAX_ATTEMPTS: u32 = 150;
/// The topics that have a message for each transaction.
const TRANSACTIONS: [ZmqTopic; 2] = [ZmqTopic::HashTx, ZmqTopic::RawTx];

/// A ZMQ topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ZmqTopic {
    /// The hash of each new tip.
    HashBlock,
    /// The id of each transaction that enters the mempool, or is in a connected or disconnected block.
    HashTx,
    /// Each new tip.
    RawBlock,
    /// The transactions of `HashTx`.
    RawTx,
}

impl ZmqTopic {
    /// All topics.
    pub const ALL: [Self; 4] = [Self::HashBlock, Self::HashTx, Self::RawBlock, Self::RawTx];

    /// Returns the name on the wire; Core's option for it is `-zmqpubNAME`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::HashBlock => "hashblock",
            Self::HashTx => "hashtx",
            Self::RawBlock => "rawblock",
            Self::RawTx => "rawtx",
        }
    }
}

/// A bound listener, and the topics that are published on it.
#[derive(Debug)]
pub struct ZmqEndpoint {
    /// The listener.
    pub listener: TcpListener,
    /// The topics.
    pub topics: Vec<ZmqTopic>,
}

/// The subscribers, sequence numbers and event position of a service. A restart with a clone continues from them.
#[derive(Clone, Default)]
pub struct ZmqState(Arc<Mutex<Option<Publisher>>>);

impl std::fmt::Debug for ZmqState {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("ZmqState").finish_non_exhaustive()
    }
}

impl ZmqState {
    /// Takes over the publisher of the previous run, or starts one on these endpoints.
    pub(crate) async fn publisher(
        self,
        node: &NodeClient,
        endpoints: Vec<ZmqEndpoint>,
    ) -> Result<OwnedMappedMutexGuard<Option<Publisher>, Publisher>, ServiceError> {
        let mut state = self.0.lock_owned().await;
        let publisher = match state.take() {
            Some(previous) => Publisher {
                node: node.clone(),
                ..previous
            },
            None => Publisher::start(node, endpoints).await?,
        };
        Ok(OwnedMutexGuard::map(state, |state| state.insert(publisher)))
    }
}

/// Turns the node's events into messages.
pub(crate) struct Publisher {
    node: NodeClient,
    sockets: Vec<Socket>,
    /// The last event that needs no publishing, and the height then; `None` until the node has responded.
    start: Option<(u64, u32)>,
    /// The height of the last block that was published.
    height: u32,
    /// Whether blocks were disconnected, so that only the last connected one is a new tip.
    is_in_reorg: bool,
}

impl Publisher {
    /// Opens the sockets. If the node responds, everything that happens from now on will be published.
    async fn start(node: &NodeClient, endpoints: Vec<ZmqEndpoint>) -> Result<Self, ServiceError> {
        let mut sockets = Vec::new();
        for endpoint in endpoints {
            sockets.push(Socket::open(endpoint).await?);
        }
        let start = if sockets.is_empty() {
            None
        } else {
            position(node).await.ok()
        };
        Ok(Self {
            node: node.clone(),
            sockets,
            start,
            height: 0,
            is_in_reorg: false,
        })
    }

    /// Publishes events, and reports the id of each to `handled`.
    pub(crate) async fn run(&mut self, handled: &watch::Sender<u64>) -> Infallible {
        if self.sockets.is_empty() {
            return std::future::pending().await;
        }
        let (event_id, height) = loop {
            if let Some(start) = self.start {
                break start;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
            self.start = position(&self.node).await.ok();
        };
        self.height = height;
        handled.send_replace(event_id);
        let mut events = self.node.events(&Topic::ALL, Some(event_id));
        loop {
            match events.next().await {
                Ok(event) => {
                    self.publish_with_retries(&event.kind).await;
                    self.start = Some((event.id, self.height));
                    handled.send_replace(event.id);
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot read the node's events");
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    async fn publish_with_retries(&mut self, event: &EventKind) {
        for attempt in 1..=MAX_ATTEMPTS {
            match self.publish(event).await {
                Ok(()) => return,
                Err(error) if attempt == MAX_ATTEMPTS => {
                    tracing::warn!(%error, event = event.name(), "cannot publish an event by ZMQ");
                }
                Err(_) => tokio::time::sleep(RETRY_INTERVAL).await,
            }
        }
        self.skip(&ZmqTopic::ALL);
    }

    /// Correctness: an event's data is read before its first message is sent, so a retry repeats none.
    async fn publish(&mut self, event: &EventKind) -> Result<()> {
        match event {
            // Speed: what no subscriber would receive is not fetched, only counted.
            EventKind::Transaction { .. } if !self.has_subscribers() => self.skip(&TRANSACTIONS),
            EventKind::BlockConnected {
                height,
                transaction_count,
                ..
            } if !self.has_subscribers() => {
                (0..*transaction_count).for_each(|_| self.skip(&TRANSACTIONS));
                if !self.is_in_reorg {
                    self.skip(&[ZmqTopic::HashBlock, ZmqTopic::RawBlock]);
                }
                self.height = *height;
            }
            EventKind::Transaction { txid, .. } => self.publish_accepted(*txid).await?,
            EventKind::BlockConnected { hash, height, .. } => {
                self.publish_block(*hash, !self.is_in_reorg).await?;
                self.height = *height;
            }
            EventKind::BlockDisconnected { hash, height } => {
                self.is_in_reorg = true;
                self.publish_block(*hash, false).await?;
                self.height = height.saturating_sub(1);
            }
            EventKind::Reorg { connected, .. } => {
                self.is_in_reorg = false;
                if let Some(tip) = connected.last() {
                    let raw = self.node.block_raw(tip.hash).await?;
                    self.send_tip(tip.hash, raw).await;
                }
            }
            EventKind::Resync { .. } => self.catch_up().await?,
            EventKind::TransactionRemoved { .. } | EventKind::Finalized { .. } => {}
        }
        Ok(())
    }

    /// Publishes a transaction that entered the mempool, and may have left it since.
    async fn publish_accepted(&mut self, txid: HashHex) -> Result<()> {
        let mut raw = None;
        if self.has(ZmqTopic::RawTx) {
            raw = self.node.recent_transaction(txid).await.found()?;
            if raw.is_none() {
                raw = self.node.transaction_raw(txid).await.found()?;
            }
        }
        self.send(ZmqTopic::HashTx, hash_body(txid)).await;
        match raw {
            Some(raw) => self.send(ZmqTopic::RawTx, raw).await,
            None => self.skip(&[ZmqTopic::RawTx]),
        }
        Ok(())
    }

    async fn publish_block(&mut self, hash: HashHex, is_new_tip: bool) -> Result<()> {
        let raw = self.node.block_raw(hash).await?;
        if self.has(ZmqTopic::HashTx) || self.has(ZmqTopic::RawTx) {
            for transaction in decode::<Block>(&raw)?.txdata {
                let txid = hash_hex(transaction.compute_txid());
                self.send(ZmqTopic::HashTx, hash_body(txid)).await;
                self.send(ZmqTopic::RawTx, serialize(&transaction).into())
                    .await;
            }
        }
        if is_new_tip {
            self.send_tip(hash, raw).await;
        }
        Ok(())
    }

    /// Publishes the blocks whose events the node no longer has, and at least its tip. The mempool's events are
    /// lost.
    async fn catch_up(&mut self) -> Result<()> {
        self.is_in_reorg = false;
        self.skip(&TRANSACTIONS);
        let tip = self.node.chain().await?.height;
        if !self.has_subscribers() {
            self.skip(&[ZmqTopic::HashBlock, ZmqTopic::RawBlock]);
            self.height = tip;
            return Ok(());
        }
        tracing::warn!("the node's events have a gap; ZMQ subscribers may miss transactions");
        for height in tip.min(self.height + 1)..=tip {
            if let Some(header) = self.node.headers(height, 1).await?.items.first() {
                self.publish_block(header.hash, true).await?;
                self.height = height;
            }
        }
        Ok(())
    }

    fn has_subscribers(&self) -> bool {
        self.sockets.iter().any(Socket::has_subscribers)
    }

    fn has(&self, topic: ZmqTopic) -> bool {
        self.sockets.iter().any(|it| it.has(topic))
    }

    async fn send_tip(&mut self, hash: HashHex, raw: Bytes) {
        self.send(ZmqTopic::HashBlock, hash_body(hash)).await;
        self.send(ZmqTopic::RawBlock, raw).await;
    }

    async fn send(&mut self, topic: ZmqTopic, body: Bytes) {
        for socket in &mut self.sockets {
            socket.send(topic, body.clone()).await;
        }
    }

    /// Leaves a gap in sequence numbers, from which subscribers learn that they missed a message.
    fn skip(&mut self, topics: &[ZmqTopic]) {
        for socket in &mut self.sockets {
            for topic in topics {
                socket.take_sequence(*topic);
            }
        }
    }
}

async fn position(node: &NodeClient) -> Result<(u64, u32)> {
    let event_id = node.newest_event().await?.id;
    Ok((event_id, node.chain().await?.height))
}

/// Hashes are sent in display order.
fn hash_body(hash: HashHex) -> Bytes {
    Bytes::copy_from_slice(&hash.to_bytes())
}
