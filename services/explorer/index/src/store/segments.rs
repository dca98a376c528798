//! Divides the chain into aligned segments, whose results can be cached.

use synod_primitives::BlockHash;

use super::{Reader, StoreError};

/// The hash of a segment's last block, and its first height.
pub(super) type SegmentKey = (BlockHash, u32);

/// Consecutive blocks of the active chain.
pub(super) struct Segment {
    pub(super) first: u32,
    pub(super) last: u32,
    /// `None` for a partial segment, which is not cached.
    pub(super) key: Option<SegmentKey>,
}

impl Reader {
    /// Splits the blocks from `first` to `last` into the longest segments that begin at a multiple of their length. Each of
    /// the `lengths` is a multiple of the next.
    pub(super) async fn segments(
        &mut self,
        first: u32,
        last: u32,
        lengths: &[u32],
    ) -> Result<Vec<Segment>, StoreError> {
        let shortest = lengths.last().copied().unwrap_or(1);
        let (mut segments, mut whole_ends) = (Vec::new(), Vec::new());
        let mut start = first;
        while start <= last {
            let fits = |length: &u32| start.is_multiple_of(*length) && last - start >= length - 1;
            let whole_end = lengths
                .iter()
                .copied()
                .find(fits)
                .map(|length| start + length - 1);
            let end = whole_end.unwrap_or(last.min(start - start % shortest + shortest - 1));
            whole_ends.extend(whole_end);
            segments.push(Segment {
                first: start,
                last: end,
                key: None,
            });
            start = end + 1;
        }
        let stamps = self.stamps(&whole_ends).await?;
        for segment in &mut segments {
            segment.key = stamps
                .get(&segment.last)
                .map(|(hash, _)| (*hash, segment.first));
        }
        Ok(segments)
    }
}
