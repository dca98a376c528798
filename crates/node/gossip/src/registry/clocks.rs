//! Comparing this node's clock with those of its peers.
//!
//! The node never adjusts its clock to peers (attack P20): it only warns the operator.

use std::collections::BTreeMap;

use synod_api::hex::NodeIdHex;
use synod_primitives::PeerId;

use super::PeerRegistry;

/// The fewest peers that the median is taken of: one of three cannot move it far alone (Core 28 takes
/// five, and has eight outbound connections).
pub const MIN_CLOCKS: usize = 3;

/// Returns the median of the offsets of peers' clocks, in seconds; `None` of fewer than
/// [`MIN_CLOCKS`].
#[must_use]
pub fn median_offset(mut offsets: Vec<i64>) -> Option<i64> {
    if offsets.len() < MIN_CLOCKS {
        return None;
    }
    offsets.sort_unstable();
    offsets.get(offsets.len() / 2).copied()
}

/// Returns how far a peer's clock is ahead of this node's, in seconds.
fn offset(theirs: u64, ours: u64) -> i64 {
    let difference = i128::from(theirs) - i128::from(ours);
    let bound = if difference < 0 { i64::MIN } else { i64::MAX };
    i64::try_from(difference).unwrap_or(bound)
}

impl<S> PeerRegistry<S> {
    /// Records the clock of a peer's latest handshake.
    pub(crate) fn record_clock(&self, id: PeerId) {
        let now = self.clock.unix_s();
        self.update(id, |state| {
            let theirs = state.handshake.as_ref().map(|it| it.time);
            state.clock_offset_s = theirs.map(|it| offset(it, now));
        });
    }

    /// Returns how far the clocks of the peers that this node chose are ahead of its own: their median,
    /// in seconds; `None` of too few.
    ///
    /// Security: inbound peers do not count, and a node counts once.
    #[must_use]
    pub fn clock_offset_s(&self) -> Option<i64> {
        let peers = self.lock();
        let chosen = peers
            .states()
            .filter(|it| it.is_connected && !it.is_inbound());
        let by_node: BTreeMap<NodeIdHex, i64> = chosen
            .filter_map(|it| Some((it.handshake.as_ref()?.node_id, it.clock_offset_s?)))
            .collect();
        drop(peers);
        median_offset(by_node.into_values().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_three_is_not_moved_by_one_that_lies() {
        assert_eq!(median_offset(vec![4200, 4200]), None);
        assert_eq!(median_offset(vec![1, i64::MAX, 3]), Some(3));
        assert_eq!(median_offset(vec![i64::MIN, -700, -601]), Some(-700));
        assert_eq!(median_offset(vec![0, 600, 601, 4200]), Some(601));
    }

    #[test]
    fn p20_no_two_clocks_overflow_their_difference() {
        assert_eq!(offset(5, 3), 2);
        assert_eq!(offset(3, 5), -2);
        assert_eq!(offset(u64::MAX, 0), i64::MAX);
        assert_eq!(offset(0, u64::MAX), i64::MIN);
    }
}
