//! The queue of consensus messages for one peer; they are opaque bytes to this crate.
//!
//! They may get lost, and are never requested again: the engines repeat what is still needed.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use synod_primitives::sha256;

use crate::wire::MAX_MESSAGE_BYTES;

/// The most messages of one request.
pub const MAX_MESSAGES: usize = 64;
/// The most messages in the queue; the oldest are dropped first.
pub const MAX_QUEUED_MESSAGES: usize = 512;
/// The most bytes of messages in the queue; the oldest are dropped first.
///
/// The parts of the longest message between members fit twice, so a retransmission does not evict them.
pub const MAX_QUEUED_MESSAGE_BYTES: usize = 16 << 20;
/// How many messages that the peer has are remembered, in each of two generations.
const MAX_KNOWN_MESSAGES: usize = 1024;

/// The consensus messages that are still to be sent to one peer, in order.
#[derive(Debug, Default)]
pub struct MessageQueue {
    queued: VecDeque<Bytes>,
    bytes: usize,
    known: BTreeSet<[u8; 32]>,
    known_before: BTreeSet<[u8; 32]>,
}

impl MessageQueue {
    /// Queues a message; one that is too long is never sent.
    ///
    /// A message is sent as often as the node requests, but never back to the peer that it came
    /// from.
    pub fn push(&mut self, message: &Bytes) {
        let digest = sha256(message);
        let is_known = self.known.contains(&digest) || self.known_before.contains(&digest);
        let is_queued = self.queued.contains(message);
        if is_known || is_queued || message.len() > MAX_MESSAGE_BYTES {
            return;
        }
        self.bytes += message.len();
        self.queued.push_back(message.clone());
        while self.queued.len() > MAX_QUEUED_MESSAGES || self.bytes > MAX_QUEUED_MESSAGE_BYTES {
            self.pop();
        }
    }

    /// Remembers that a message came from the peer.
    pub fn mark_known(&mut self, message: &Bytes) {
        if self.known.len() >= MAX_KNOWN_MESSAGES {
            self.known_before = std::mem::take(&mut self.known);
        }
        self.known.insert(sha256(message));
    }

    /// Forgets which messages came from the peer, which may have restarted without them.
    pub(crate) fn forget_known(&mut self) {
        self.known.clear();
        self.known_before.clear();
    }

    /// Takes the next message.
    pub fn pop(&mut self) -> Option<Bytes> {
        let message = self.queued.pop_front()?;
        self.bytes -= message.len();
        Some(message)
    }

    /// Takes the next messages, at most [`MAX_MESSAGES`].
    pub fn take(&mut self) -> Vec<Bytes> {
        std::iter::from_fn(|| self.pop())
            .take(MAX_MESSAGES)
            .collect()
    }

    /// Returns the number of queued messages.
    #[must_use]
    pub fn len(&self) -> usize {
        self.queued.len()
    }

    /// Returns whether the queue is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.queued.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(number: u32, length: usize) -> Bytes {
        let mut bytes = vec![0; length.max(4)];
        bytes[..4].copy_from_slice(&number.to_le_bytes());
        bytes.into()
    }

    #[test]
    fn a_message_flood_stays_within_count_and_byte_limits_by_evicting_the_oldest() {
        let mut messages = MessageQueue::default();
        for number in 0..10_000 {
            messages.push(&message(number, 200));
        }
        assert_eq!(messages.len(), MAX_QUEUED_MESSAGES);
        assert_eq!(messages.take().len(), MAX_MESSAGES);
        for number in 0..328 {
            messages.push(&message(number, MAX_MESSAGE_BYTES));
        }
        assert!(messages.bytes <= MAX_QUEUED_MESSAGE_BYTES);
        assert_eq!(messages.len(), 256);
        assert_eq!(messages.pop(), Some(message(72, MAX_MESSAGE_BYTES)));
        messages.push(&message(1, MAX_MESSAGE_BYTES + 1));
        assert_eq!(messages.len(), 255, "one byte too long");
    }

    #[test]
    fn messages_are_not_echoed_to_their_sender_or_queued_twice() {
        let mut messages = MessageQueue::default();
        messages.mark_known(&message(1, 10));
        messages.push(&message(1, 10));
        assert!(messages.is_empty());
        messages.push(&message(2, 10));
        messages.push(&message(2, 10));
        assert_eq!(messages.take(), [message(2, 10)]);
        messages.push(&message(2, 10));
        assert_eq!(messages.len(), 1, "what is sent again is queued again");
        for number in 0..10_000 {
            messages.mark_known(&message(number, 10));
        }
        assert!(messages.known.len() + messages.known_before.len() <= 2 * MAX_KNOWN_MESSAGES);
    }
}
