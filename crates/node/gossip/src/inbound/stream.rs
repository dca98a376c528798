//! The announcement stream of an inbound peer.

use std::time::Duration;

use bytes::Bytes;
use synod_primitives::PeerId;

use super::Inbound;
use crate::backend::NodeBackend;
use crate::outbox::Outbox;
use crate::registry::PeerHandle;
use crate::wire::StreamMessage;

impl<N: NodeBackend> Inbound<N> {
    /// Opens the announcement stream of a peer; returns `None` when it has one already.
    pub fn open_stream(&self, id: PeerId) -> Option<PeerHandle> {
        let handle = self.context.registry.open_stream(id)?;
        if self.context.has_manual_peers {
            // No second connection brings the peer a block that was mined since its handshake.
            self.context.relay.announce_tip(id);
        }
        self.context.relay.start_mempool_announcements();
        Some(handle)
    }

    /// Ends the announcement stream of a peer.
    pub fn close_stream(&self, id: PeerId) {
        if self.context.has_manual_peers {
            self.context.registry.drop_peer(id);
        } else {
            self.context.registry.close_stream(id);
        }
    }

    /// Returns the message that keeps a stream alive. It proves nothing about the peer: writes to a dead host succeed.
    pub fn heartbeat(&self, peer: &PeerHandle) -> Bytes {
        encode(peer, &StreamMessage::Heartbeat)
    }

    /// Takes the next message, if there is one.
    pub fn next_message(&self, peer: &PeerHandle) -> Option<Bytes> {
        self.context.relay.queue_mempool_page(peer.id);
        if let Some(block) = self.context.relay.take_block(peer.id) {
            return Some(encode(peer, &StreamMessage::Block(block.compact.clone())));
        }
        let now = self.context.clock.now_ms();
        let next = |outbox: &mut Outbox| {
            if let Some(message) = outbox.messages.pop() {
                return Some(StreamMessage::Consensus(message));
            }
            let wtxids = outbox.take_transactions(now);
            (!wtxids.is_empty()).then_some(StreamMessage::Transactions(wtxids))
        };
        let message = self.context.registry.with_outbox(peer.id, next).flatten()?;
        Some(encode(peer, &message))
    }

    /// Returns how long until a queued message is due; `None` when there is none.
    pub fn next_message_in(&self, peer: &PeerHandle) -> Option<Duration> {
        let due = self
            .context
            .registry
            .with_outbox(peer.id, |outbox| outbox.next_due())
            .flatten()?;
        let wait_ms = due.saturating_sub(self.context.clock.now_ms()).max(1);
        Some(Duration::from_millis(wait_ms))
    }
}

fn encode(peer: &PeerHandle, message: &StreamMessage) -> Bytes {
    let bytes = message.encode();
    peer.traffic.send(bytes.len());
    bytes.into()
}
