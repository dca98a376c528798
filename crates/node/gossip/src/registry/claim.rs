//! How long a peer is believed when it claims to be ahead.
//!
//! Security: validators do not sign while their node is behind. So a claim expires unless verified headers or blocks
//! keep arriving, and after a claim that expired or was not met, only such data makes the peer credible again.

use synod_primitives::Work;

use super::{PeerRegistry, PeerState};

/// How long a sync may be without verified progress before it counts as stalled, in milliseconds.
const STALL_MS: u64 = 30_000;

/// The state of a peer's claim of more work than this node has.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Claim {
    /// When the open claim was made, or last led to progress.
    since_ms: Option<u64>,
    /// The most work that was claimed since it was opened.
    work: Option<Work>,
    /// The greatest progress towards it.
    progress: u64,
    pub(super) is_refuted: bool,
}

impl Claim {
    /// Records a handshake. Neither a repeated nor a higher claim gains time.
    pub(crate) fn update(&mut self, theirs: Work, own: Work, now_ms: u64) {
        let is_met = self.work <= Some(own);
        if is_met || theirs <= own {
            *self = Self {
                is_refuted: self.is_refuted || !is_met || self.is_stalled(now_ms),
                ..Self::default()
            };
        }
        if theirs > own {
            self.since_ms.get_or_insert(now_ms);
            self.work = self.work.max(Some(theirs));
        }
    }

    /// Records verified progress.
    pub(crate) fn advance(&mut self, progress: u64, now_ms: u64) {
        if self.is_open() && progress > self.progress {
            (self.progress, self.since_ms, self.is_refuted) = (progress, Some(now_ms), false);
        }
    }

    /// Records that the peer had nothing that this node could adopt.
    pub(crate) fn refute(&mut self) {
        self.is_refuted |= self.is_open();
    }

    pub(crate) fn is_open(&self) -> bool {
        self.since_ms.is_some()
    }

    fn is_stalled(&self, now_ms: u64) -> bool {
        self.since_ms
            .is_some_and(|since| now_ms.saturating_sub(since) >= STALL_MS)
    }
}

/// A connected outbound peer that claims more work than this node has.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PeerAhead {
    /// The peer.
    pub state: PeerState,
    /// The height that it claims.
    pub height: u32,
    /// Whether it has failed to deliver a chain that this node can adopt.
    pub is_refuted: bool,
    /// Whether the claim has led to no progress for 30 seconds.
    pub is_stalled: bool,
}

impl<S> PeerRegistry<S> {
    /// Returns the peers that claim more than this work. Inbound peers, which anyone can be, do not count.
    #[must_use]
    pub fn peers_ahead(&self, own: Work) -> Vec<PeerAhead> {
        let (now_ms, peers) = (self.clock.now_ms(), self.lock());
        let chosen = peers
            .states()
            .filter(|state| state.is_connected && !state.is_inbound());
        let ahead = chosen.filter_map(|state| {
            let theirs = state.handshake.as_ref()?;
            (Work::from_be_bytes(theirs.chainwork.to_bytes()) > own).then(|| PeerAhead {
                state: state.clone(),
                height: theirs.height,
                is_refuted: state.claim.is_refuted,
                is_stalled: state.claim.is_stalled(now_ms),
            })
        });
        ahead.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn work(byte: u8) -> Work {
        Work::from_be_bytes([byte; 32])
    }

    #[test]
    fn only_new_verified_progress_extends_a_claim() {
        let mut claim = Claim::default();
        claim.update(work(5), work(1), 0);
        claim.update(work(9), work(2), 20_000);
        assert!(!claim.is_stalled(29_999) && claim.is_stalled(30_000));
        claim.advance(7, 40_000);
        claim.advance(7, 60_000);
        assert!(!claim.is_stalled(69_999) && claim.is_stalled(70_000));
    }

    #[test]
    fn after_a_withdrawn_or_expired_claim_a_peer_is_believed_only_with_proof() {
        for (own, at_ms, is_refuted) in [(2, 29_999, false), (2, 30_000, true), (1, 1, true)] {
            let mut claim = Claim::default();
            claim.update(work(2), work(1), 0);
            claim.update(work(own), work(own), at_ms);
            claim.update(work(9), work(own), at_ms);
            assert_eq!(claim.is_refuted, is_refuted, "{own} at {at_ms}");
            claim.advance(1, at_ms);
            assert!(!claim.is_refuted);
        }
    }
}
