//! How long a peer is believed when it claims to be ahead.
//!
//! Security: validators do not sign while their node is behind. So a claim expires unless verified headers or blocks
//! keep arriving, and after a claim that expired or was not met, only such data makes the peer credible again.

use synod_primitives::Height;

use crate::{Ranking, Tip};

/// How long a sync may be without verified progress before it counts as stalled, in milliseconds.
const STALL_MS: u64 = 30_000;
/// How many blocks a node may lack before it is far behind.
const MAX_MISSING_BLOCKS: u32 = 144;

/// What verified headers show of a chain that a node is behind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// Grows as the node comes closer to that chain.
    pub steps: u64,
    /// The height of its last header.
    pub height: Height,
}

/// The state of one peer's claim to be ahead. Times are milliseconds of a clock that never goes back.
#[derive(Clone, Copy, Debug, Default)]
pub struct Claim {
    open: Option<OpenClaim>,
    is_refuted: bool,
}

#[derive(Clone, Copy, Debug)]
struct OpenClaim {
    ranking: Ranking,
    /// The tip of the last handshake.
    latest: Tip,
    /// The best tip since the claim was made.
    best: Tip,
    /// When it was made, or last led to progress.
    since_ms: u64,
    progress: Progress,
}

impl Claim {
    /// Records a handshake. Neither a repeated nor a higher claim gains time.
    pub fn update(&mut self, ranking: Ranking, theirs: Tip, own: &Tip, now_ms: u64) {
        let is_ahead = ranking.is_ahead(&theirs, own);
        let is_met = self.open.is_none_or(|it| !ranking.is_ahead(&it.best, own));
        if is_met || !is_ahead {
            self.is_refuted |= !is_met || self.is_stalled(now_ms);
            self.open = None;
        }
        if is_ahead {
            let open = self.open.get_or_insert(OpenClaim {
                ranking,
                latest: theirs,
                best: theirs,
                since_ms: now_ms,
                progress: Progress::default(),
            });
            open.latest = theirs;
            if ranking.is_ahead(&theirs, &open.best) {
                open.best = theirs;
            }
        }
    }

    /// Records verified progress.
    pub fn advance(&mut self, progress: Progress, now_ms: u64) {
        if let Some(open) = &mut self.open
            && progress.steps > open.progress.steps
        {
            (open.progress, open.since_ms, self.is_refuted) = (progress, now_ms, false);
        }
    }

    /// Records the end of a sync with the peer. A long chain takes several, each of which moves the node's tip; one
    /// that does not shows that the node cannot adopt the chain.
    pub fn conclude(&mut self, own: &Tip, has_moved: bool) {
        self.is_refuted |= !has_moved && self.is_ahead(own);
    }

    /// Returns whether the peer was ahead at its last handshake.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Returns whether the peer claims to be ahead of this tip, credibly or not.
    #[must_use]
    pub fn is_ahead(&self, own: &Tip) -> bool {
        self.open
            .is_some_and(|it| it.ranking.is_ahead(&it.latest, own))
    }

    /// Returns whether the peer has failed to deliver a chain that the node can adopt.
    #[must_use]
    pub fn is_refuted(&self) -> bool {
        self.is_refuted
    }

    /// Returns whether the claim has led to no progress for 30 seconds.
    #[must_use]
    pub fn is_stalled(&self, now_ms: u64) -> bool {
        self.open
            .is_some_and(|it| now_ms.saturating_sub(it.since_ms) >= STALL_MS)
    }

    /// Returns whether a node with this tip is behind the peer.
    #[must_use]
    pub fn is_credible(&self, own: &Tip, now_ms: u64) -> bool {
        let can_expire = self.open.is_some_and(|it| it.ranking == Ranking::Votes);
        self.is_ahead(own) && !(self.is_refuted || (can_expire && self.is_stalled(now_ms)))
    }

    /// Returns whether a node with this tip is behind the peer, and has not stopped catching up.
    #[must_use]
    pub fn is_being_met(&self, own: &Tip, now_ms: u64) -> bool {
        self.is_credible(own, now_ms) && !self.is_stalled(now_ms)
    }

    /// Returns whether the peer claims that a node with this tip is far behind.
    #[must_use]
    pub fn is_far(&self, own: &Tip) -> bool {
        let claimed = self.open.map_or(0, |it| it.latest.height.0);
        claimed.saturating_sub(own.height.0) > MAX_MISSING_BLOCKS
    }

    /// Returns whether verified headers show that a node with this tip is far behind the peer.
    #[must_use]
    pub fn is_far_ahead(&self, own: &Tip, now_ms: u64) -> bool {
        let verified = self.open.map_or(0, |it| it.progress.height.0);
        self.is_credible(own, now_ms) && verified.saturating_sub(own.height.0) > MAX_MISSING_BLOCKS
    }
}

#[cfg(test)]
mod tests {
    use synod_primitives::{BlockHash, Work};

    use super::*;

    fn tip(height: u8) -> Tip {
        Tip {
            hash: BlockHash::ZERO,
            height: Height(height.into()),
            chainwork: Work::from_be_bytes([height; 32]),
        }
    }

    fn progress(height: u32) -> Progress {
        Progress {
            steps: height.into(),
            height: Height(height),
        }
    }

    #[test]
    fn only_new_verified_progress_extends_a_claim() {
        let mut claim = Claim::default();
        claim.update(Ranking::Votes, tip(5), &tip(1), 0);
        claim.update(Ranking::Votes, tip(9), &tip(2), 20_000);
        assert!(!claim.is_stalled(29_999) && claim.is_stalled(30_000));
        claim.advance(progress(7), 40_000);
        claim.advance(progress(7), 60_000);
        assert!(!claim.is_stalled(69_999) && claim.is_stalled(70_000));
    }

    #[test]
    fn after_a_withdrawn_or_expired_claim_a_peer_is_believed_only_with_proof() {
        for (own, at_ms, is_refuted) in [(2, 29_999, false), (2, 30_000, true), (1, 1, true)] {
            let mut claim = Claim::default();
            claim.update(Ranking::Votes, tip(2), &tip(1), 0);
            claim.update(Ranking::Votes, tip(own), &tip(own), at_ms);
            claim.update(Ranking::Votes, tip(9), &tip(own), at_ms);
            assert_eq!(claim.is_refuted, is_refuted, "{own} at {at_ms}");
            claim.advance(progress(1), at_ms);
            assert!(!claim.is_refuted);
        }
    }

    #[test]
    fn claimed_work_counts_only_where_work_decides() {
        let heavier = Tip {
            height: Height(1),
            ..tip(9)
        };
        for ranking in [Ranking::Work, Ranking::Height, Ranking::Votes] {
            let mut claim = Claim::default();
            claim.update(ranking, heavier, &tip(2), 0);
            assert_eq!(claim.is_credible(&tip(2), 0), ranking == Ranking::Work);
        }
    }

    #[test]
    fn only_headers_of_more_than_144_missing_blocks_show_that_a_node_is_far_behind() {
        let mut claim = Claim::default();
        claim.update(Ranking::Work, tip(200), &tip(1), 0);
        assert!(!claim.is_far_ahead(&tip(1), 0));
        claim.advance(progress(146), 0);
        assert!(claim.is_far_ahead(&tip(1), 0) && !claim.is_far_ahead(&tip(2), 0));
    }
}
