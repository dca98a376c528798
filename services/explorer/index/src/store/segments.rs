//! Caches totals per segment of the chain, so that charts and rankings count every block without reading each again.
//!
//! Correctness: an entry's key is the hash of the segment's last block, which commits to the others. So a reorganization
//! invalidates nothing, and readers of different snapshots can share the entries.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use synod_primitives::BlockHash;

use super::{BlockSums, MinerShare, Reader, RewardSums, StoreError};

/// Consecutive blocks of the active chain.
pub(super) struct Segment {
    pub(super) first: u32,
    pub(super) last: u32,
    /// `None` for a partial segment, which is not cached.
    key: Option<BlockHash>,
}

/// One value for each whole segment of one length.
#[derive(Debug, Default)]
pub(super) struct SegmentCache<T>(Mutex<HashMap<BlockHash, T>>);

impl<T: Clone> SegmentCache<T> {
    pub(super) fn get(&self, segment: &Segment) -> Option<T> {
        let entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.get(&segment.key?).cloned()
    }

    pub(super) fn insert(&self, segment: &Segment, value: &T) {
        if let Some(key) = segment.key {
            let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            entries.insert(key, value.clone());
        }
    }
}

/// The caches that all readers of an index share.
#[derive(Debug, Default)]
pub(super) struct Totals {
    pub(super) blocks: SegmentCache<BlockSums>,
    pub(super) rewards: SegmentCache<RewardSums>,
    pub(super) miners: SegmentCache<Vec<MinerShare>>,
}

impl Reader {
    /// Splits the blocks from `first` to `last` at the multiples of `length`.
    pub(super) async fn segments(
        &mut self,
        first: u32,
        last: u32,
        length: u32,
    ) -> Result<Vec<Segment>, StoreError> {
        let (mut segments, mut whole_ends) = (Vec::new(), Vec::new());
        let mut start = first;
        while start <= last {
            let end = last.min(start - start % length + length - 1);
            if end - start + 1 == length {
                whole_ends.push(end);
            }
            segments.push(Segment {
                first: start,
                last: end,
                key: None,
            });
            start = end + 1;
        }
        if !whole_ends.is_empty() {
            let stamps = self.stamps(&whole_ends).await?;
            for segment in &mut segments {
                segment.key = stamps.get(&segment.last).map(|(hash, _)| *hash);
            }
        }
        Ok(segments)
    }
}
