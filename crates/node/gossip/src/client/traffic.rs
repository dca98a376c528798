//! Counting the bytes exchanged with a peer.

use std::sync::atomic::{AtomicU64, Ordering};

/// The bytes of all bodies exchanged with one peer.
#[derive(Debug, Default)]
pub struct Traffic {
    received: AtomicU64,
    sent: AtomicU64,
}

impl Traffic {
    /// Counts received bytes.
    pub fn receive(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Counts sent bytes.
    pub fn send(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Adds the bytes exchanged with another peer.
    pub(crate) fn include(&self, other: &Self) {
        self.received.fetch_add(other.received(), Ordering::Relaxed);
        self.sent.fetch_add(other.sent(), Ordering::Relaxed);
    }

    /// Returns the received bytes.
    #[must_use]
    pub fn received(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }

    /// Returns the sent bytes.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }
}
