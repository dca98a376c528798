//! The change feed: the differences between the most recent views, in memory (ADR 23).

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use synod_primitives::{Block, Txid};

use crate::pool::{PoolEntry, PoolView};
use crate::store::Tip;

/// The sum of [`FeedEntry::size`] that is kept; beyond it the oldest entries are dropped.
const MAX_BYTES: usize = 8 * 1024 * 1024;
/// What each entry and each block counts in addition to its bytes.
const OVERHEAD_BYTES: usize = 256;
/// The entries that [`Feed::recently_removed`] searches.
const RECENT_ENTRIES: usize = 1024;

/// What distinguishes a view from the one that it was copied from.
#[derive(Clone, Debug, Default)]
pub struct Delta {
    /// In a reorganization, the height above which all blocks were disconnected.
    pub fork_height: Option<u32>,
    /// The connected blocks, lowest first; the last one is the tip.
    pub(crate) blocks: Vec<Block>,
    /// Transactions that entered the mempool, parents before children.
    pub added: Vec<Arc<PoolEntry>>,
    /// Transactions that left the mempool or a disconnected block, and are not in a connected one.
    pub removed: Vec<Txid>,
    /// Transactions that entered and left the node's mempool without appearing in a view.
    pub short_lived: Vec<Arc<PoolEntry>>,
    /// Whether the chain changed in ways that are not listed.
    pub(crate) is_incomplete: bool,
}

/// The difference between two consecutive views.
#[derive(Debug)]
pub struct FeedEntry {
    /// The sequence number of the later view.
    pub sequence: u64,
    /// The tip of the earlier view.
    pub previous_tip: Tip,
    /// The tip of the later view.
    pub tip: Tip,
    /// The height of the last final block.
    pub final_height: Option<u32>,
    /// What changed.
    pub delta: Delta,
}

impl FeedEntry {
    /// Returns `None` if the difference is not known completely.
    fn between(previous: &PoolView, view: &PoolView) -> Option<Self> {
        if view.delta.is_incomplete || view.sequence < previous.sequence {
            return None;
        }
        let mut delta = view.delta.clone();
        let is_gone = |entry: &mut Arc<PoolEntry>| view.get(&entry.transaction.txid()).is_none();
        delta
            .short_lived
            .extend(delta.added.extract_if(.., is_gone));
        delta.removed.retain(|txid| view.get(txid).is_none());
        Some(Self {
            sequence: view.sequence,
            previous_tip: previous.tip?,
            tip: view.tip?,
            final_height: view.final_height,
            delta,
        })
    }

    /// Returns the connected blocks with their heights, lowest first.
    pub fn blocks(&self) -> impl Iterator<Item = (u32, &Block)> {
        let base = self.delta.fork_height.unwrap_or(self.previous_tip.height);
        (base + 1..).zip(&self.delta.blocks)
    }

    /// Returns its approximate encoded size in bytes.
    pub fn size(&self) -> usize {
        let delta = &self.delta;
        let blocks = delta
            .blocks
            .iter()
            .map(|block| block.size() + OVERHEAD_BYTES);
        let entries = delta.added.iter().chain(&delta.short_lived);
        let transactions = entries.map(|entry| entry.transaction.raw().len());
        blocks.chain(transactions).sum::<usize>() + size_of_val(&delta.removed[..]) + OVERHEAD_BYTES
    }
}

/// The most recent entries, without a gap.
#[derive(Debug, Default)]
pub(crate) struct Feed {
    /// The sequence number of the view that precedes the first entry.
    start: u64,
    entries: VecDeque<Arc<FeedEntry>>,
    bytes: usize,
}

impl Feed {
    /// Records that `view` replaces `previous`.
    pub(crate) fn append(&mut self, previous: &PoolView, view: &PoolView) {
        if view.sequence == previous.sequence {
            return;
        }
        let Some(entry) = FeedEntry::between(previous, view) else {
            *self = Self {
                start: view.sequence,
                ..Self::default()
            };
            return;
        };
        self.bytes += entry.size();
        self.entries.push_back(Arc::new(entry));
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.entries.pop_front()
        {
            self.bytes -= oldest.size();
            self.start = oldest.sequence;
        }
    }

    /// Returns the entries after a view; `None` if some of them were dropped.
    pub(crate) fn after(&self, sequence: u64) -> Option<Vec<Arc<FeedEntry>>> {
        let first = self
            .entries
            .partition_point(|entry| entry.sequence <= sequence);
        (sequence >= self.start).then(|| self.entries.range(first..).cloned().collect())
    }

    /// Returns the transactions whose removal was reported recently.
    pub(crate) fn recently_removed(&self) -> HashSet<Txid> {
        let mut txids = HashSet::new();
        for entry in self.entries.iter().rev().take(RECENT_ENTRIES) {
            let short_lived = entry.delta.short_lived.iter();
            txids.extend(short_lived.map(|pooled| pooled.transaction.txid()));
            txids.extend(entry.delta.removed.iter().copied());
        }
        txids
    }
}

#[cfg(test)]
mod tests {
    use synod_primitives::BlockHash;

    use super::*;

    #[test]
    fn a_feed_position_expires_when_the_next_entry_is_evicted() {
        let tip = Tip {
            height: 0,
            hash: BlockHash::ZERO,
        };
        let (mut feed, mut previous) = (Feed::default(), PoolView::at(Some(tip)));
        let removed = (MAX_BYTES / 2 - OVERHEAD_BYTES) / size_of::<Txid>();
        for expected in [Some(1), Some(2), None] {
            let mut view = previous.clone();
            view.move_to(tip);
            view.delta.removed = vec![Txid::from_bytes([1; 32]); removed];
            feed.append(&previous, &view);
            previous = view;
            assert_eq!(feed.after(0).map(|entries| entries.len()), expected);
        }
        assert_eq!(feed.after(1).map(|entries| entries.len()), Some(2));
    }
}
