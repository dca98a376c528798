//! What readers have computed from many rows, for the next reader.
//!
//! Correctness: each entry names the hash of the last block that it covers, which commits to the others. So a
//! reorganization invalidates nothing, and readers of different snapshots can share the entries.

use miniscript::bitcoin::hashes::sha256::HashEngine;

use super::read_balances::StepKey;
use super::segments::SegmentKey;
use super::{MinerShare, Tip};
use crate::cache::Cache;

/// The caches that all readers of an index share.
#[derive(Debug, Default)]
pub(crate) struct Caches {
    /// By segment and by the height from which rewards accrue.
    pub(super) miners: Cache<(SegmentKey, u32), Vec<MinerShare>, 1024>,
    /// The Merkle roots of the block hashes of segments.
    pub(super) roots: Cache<SegmentKey, [u8; 32], 1024>,
    /// The lowest and the highest balance in a step of a chart.
    pub(super) extremes: Cache<StepKey, (i64, i64), 16_384>,
    /// By script: a block, and the length and the hash state of the history up to it.
    pub(crate) histories: Cache<[u8; 32], (Tip, usize, HashEngine), 4096>,
}
