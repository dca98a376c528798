//! Consensus messages: votes and evidence.

use bytes::Bytes;
use synod_primitives::{Height, PeerId};

use super::Relay;
use crate::backend::{NodeBackend, Verdict};
use crate::registry::penalty;
use crate::wire::MAX_MESSAGE_BYTES;

impl<N: NodeBackend> Relay<N> {
    /// Sends a message that contains no block to all peers, except those that it came from.
    pub fn announce_message(&self, message: &Bytes) {
        self.relay_message(&[], message, Height::GENESIS);
    }

    /// Sends a message to all peers, except these and those that it came from. It may contain blocks up to `height`.
    pub fn relay_message(&self, except: &[PeerId], message: &Bytes, height: Height) {
        for to in self.registry.message_targets(except) {
            self.queue_message(to, message, height);
        }
    }

    /// Sets the peers that are fellow members of a permissioned network.
    pub fn set_member_peers(&self, members: Vec<PeerId>) {
        self.registry.set_member_peers(members);
    }

    /// Sends a message to one peer. It may contain blocks up to `height`.
    pub fn send_message(&self, to: PeerId, message: &Bytes, height: Height) {
        self.queue_message(self.registry.fastest_connection(to), message, height);
    }

    fn queue_message(&self, to: PeerId, message: &Bytes, height: Height) {
        if self.is_cleared(to, height) {
            self.registry
                .announce_to(to, |outbox| outbox.messages.push(message));
        }
    }

    /// Penalizes a peer for a message that the consensus engine found invalid.
    pub fn penalize_invalid_message(&self, peer: PeerId) {
        self.registry
            .penalize(peer, penalty::INVALID_MESSAGE, "an invalid message");
    }

    /// Processes messages of a peer; returns how many the node could decode.
    pub async fn handle_messages(&self, peer: PeerId, messages: Vec<Bytes>) -> usize {
        if messages.iter().any(|it| it.len() > MAX_MESSAGE_BYTES) {
            self.registry
                .penalize(peer, penalty::MALFORMED, "an oversized message");
            return 0;
        }
        self.registry.mark_known(peer, |outbox| {
            for message in &messages {
                outbox.messages.mark_known(message);
            }
        });
        let verdicts = self.node.handle_messages(peer, messages).await;
        for verdict in &verdicts {
            if *verdict == Verdict::Misbehavior {
                self.registry
                    .penalize(peer, penalty::MALFORMED, "a malformed message");
            }
        }
        let is_accepted = |it: &&Verdict| **it == Verdict::Accepted;
        verdicts.iter().filter(is_accepted).count()
    }
}
