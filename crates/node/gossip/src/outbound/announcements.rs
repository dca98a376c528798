//! Sending announcements to a peer, and processing those of its stream.

use bytes::Bytes;
use synod_api::p2p::CompactStatus;
use synod_primitives::{BlockHash, Header};

use super::error::SessionError;
use super::session::Session;
use crate::backend::NodeBackend;
use crate::client::BlockStreamItem;
use crate::compact::CompactBlock;
use crate::outbox::{MAX_QUEUED_BLOCKS, NewBlock, Outbox};
use crate::relay::BlockOutcome;
use crate::wire::StreamMessage;

impl<N: NodeBackend> Session<N> {
    /// Sends forwarded transactions, the queued blocks, one batch of consensus messages and one of transactions.
    ///
    /// Correctness: on a slow link another heartbeat is queued before each response arrives, so waiting for an
    /// empty queue would starve the transactions.
    pub(super) async fn send_announcements(&self) -> Result<(), SessionError> {
        let (id, registry) = (self.peer.id, &self.context.registry);
        let forwarded = registry.with_outbox(id, Outbox::take_forwarded);
        // What the peer does not accept now is announced later.
        self.send_transactions(&forwarded.unwrap_or_default())
            .await?;
        let now = self.context.clock.now_ms();
        if registry.with_outbox(id, |outbox| outbox.resume_announcements(now)) == Some(false) {
            return self.send_messages().await;
        }
        for _ in 0..MAX_QUEUED_BLOCKS {
            let Some(block) = self.context.relay.take_block(id) else {
                break;
            };
            self.announce_block(&block).await?;
        }
        self.send_messages().await?;
        self.context.relay.queue_mempool_page(id);
        let now = self.context.clock.now_ms();
        let wtxids = registry.with_outbox(id, |outbox| outbox.take_transactions(now));
        let mut wtxids = wtxids.unwrap_or_default();
        // Some may be in a block by now.
        wtxids.retain(|wtxid| self.context.node.knows_transaction(*wtxid));
        if wtxids.is_empty() {
            return Ok(());
        }
        self.announce_transactions(&wtxids).await
    }

    async fn send_messages(&self) -> Result<(), SessionError> {
        let registry = &self.context.registry;
        let messages = registry.with_outbox(self.peer.id, |outbox| outbox.messages.take());
        if let Some(messages) = messages.filter(|messages| !messages.is_empty()) {
            self.client.send_messages(&messages).await?;
        }
        Ok(())
    }

    async fn announce_block(&self, block: &NewBlock) -> Result<(), SessionError> {
        let compact = block.compact.clone();
        let mut reply = self.client.send_compact_block(compact).await?;
        if reply.status == CompactStatus::Missing {
            let Some(transactions) = block.transactions(&reply.missing) else {
                let why = "it requests transactions that are not in the block";
                return Err(SessionError::Misbehavior(why));
            };
            reply = self
                .client
                .send_missing_transactions(block.hash, &transactions)
                .await?;
        }
        if reply.status == CompactStatus::Whole {
            let raw = block.raw.clone();
            reply = self.client.send_full_block(block.hash, raw).await?;
        }
        if reply.status == CompactStatus::Behind {
            self.push_chain().await?;
        }
        Ok(())
    }

    /// Processes a message of the peer's stream.
    pub(super) async fn handle_message(
        &mut self,
        message: StreamMessage,
    ) -> Result<(), SessionError> {
        match message {
            StreamMessage::Heartbeat => Ok(()),
            StreamMessage::Block(body) => self.handle_block(body).await,
            StreamMessage::Transactions(wtxids) => {
                self.wait_for_announcement_limit().await;
                self.request_transactions(&wtxids, 0).await
            }
            StreamMessage::Consensus(message) => {
                let relay = &self.context.relay;
                relay.handle_messages(self.peer.id, vec![message]).await;
                Ok(())
            }
        }
    }

    async fn handle_block(&mut self, body: Bytes) -> Result<(), SessionError> {
        let Ok(compact) = CompactBlock::decode(body.clone()) else {
            return Err(SessionError::Misbehavior("a malformed compact block"));
        };
        let (id, hash, nonce) = (self.peer.id, compact.hash(), compact.nonce);
        let relay = &self.context.relay;
        let mut outcome = relay.handle_compact_block(id, body).await;
        if let BlockOutcome::MissingTransactions(ranks) = &outcome {
            let raws = self.client.block_transactions(hash, nonce, ranks).await?;
            outcome = relay.handle_missing_transactions(id, hash, raws).await;
        }
        if outcome == BlockOutcome::NeedsFullBlock {
            outcome = match self.download_block(hash).await? {
                Some(raw) => relay.handle_full_block(id, raw).await,
                None => BlockOutcome::Declined,
            };
        }
        match outcome {
            BlockOutcome::MissingAncestors => {
                self.wait_for_announcement_limit().await;
                self.sync().await.map(drop)
            }
            BlockOutcome::Busy => Err(SessionError::Busy),
            _ => Ok(()),
        }
    }

    /// Downloads one block; returns `None` when the peer does not have it.
    async fn download_block(&self, hash: BlockHash) -> Result<Option<Bytes>, SessionError> {
        let mut stream = self.client.blocks(&[hash]).await?;
        while let Some(item) = stream.next().await? {
            if let BlockStreamItem::Block(raw) = item {
                let header = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode);
                if header.is_none_or(|it| it.block_hash() != hash) {
                    return Err(SessionError::Misbehavior("a block that was not requested"));
                }
                return Ok(Some(raw));
            }
        }
        Ok(None)
    }
}
