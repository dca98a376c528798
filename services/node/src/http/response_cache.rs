//! Caches of raw blocks, of the coins that blocks spent, and of finished responses in JSON.
//!
//! Each cache has a limit in bytes and evicts what was not requested lately. A response that
//! depends on the tip has the tip in its key, so nothing has to be invalidated.

use std::hash::Hash;

use bytes::Bytes;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use synod_ledger::BlockUndo;
use synod_primitives::{BlockHash, Txid};

/// The most bytes of raw blocks.
pub const MAX_RAW_BLOCK_BYTES: u64 = 64 << 20;
/// The most bytes of blocks in JSON.
pub const MAX_BLOCK_RESPONSE_BYTES: u64 = 64 << 20;
/// The most bytes of decoded undo data.
pub const MAX_SPENT_BYTES: u64 = 32 << 20;
/// The most bytes of transactions in JSON.
pub const MAX_TRANSACTION_RESPONSE_BYTES: u64 = 16 << 20;
/// What an entry takes besides its content, in bytes.
const ENTRY_BYTES: u64 = 128;
/// What a decoded coin takes, in bytes, with its script.
const COIN_BYTES: u64 = 96;

/// Returns how much memory a value takes.
pub(crate) trait MemorySize {
    /// Bytes in memory.
    fn bytes(&self) -> u64;
}

impl MemorySize for Bytes {
    fn bytes(&self) -> u64 {
        self.len() as u64
    }
}

/// Offsets of a block's transactions, and the coins that they spent.
#[derive(Clone, Debug)]
pub(crate) struct SpentIndex(pub(crate) std::sync::Arc<BlockSpent>);

/// Offsets of a block's transactions, and the coins that they spent.
#[derive(Debug)]
pub(crate) struct BlockSpent {
    /// For each transaction the offset of its first byte in the block.
    pub(crate) offsets: Vec<u32>,
    /// For each transaction the number of inputs before it, without the coinbase.
    pub(crate) first_inputs: Vec<u32>,
    /// The spent coins.
    pub(crate) undo: BlockUndo,
}

impl MemorySize for SpentIndex {
    fn bytes(&self) -> u64 {
        8 * self.0.offsets.len() as u64 + COIN_BYTES * self.0.undo.coins().len() as u64
    }
}

/// Weighs entries by their size in memory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ByMemorySize {
    min_bytes: u64,
}

impl<K, V: MemorySize> Weighter<K, V> for ByMemorySize {
    fn weight(&self, _: &K, value: &V) -> u64 {
        (ENTRY_BYTES + value.bytes()).max(self.min_bytes)
    }
}

/// A cache with a limit in bytes.
pub(crate) type ByteCache<K, V> = Cache<K, V, ByMemorySize>;

/// The key of a block in JSON: its hash, the tip, and whether it has full transactions.
pub(crate) type BlockResponseKey = (BlockHash, BlockHash, bool);
/// The key of a transaction in JSON: its id and the tip.
pub(crate) type TransactionResponseKey = (Txid, BlockHash);

/// All caches.
pub struct ResponseCaches {
    /// Raw blocks.
    pub(crate) raw_blocks: ByteCache<BlockHash, Bytes>,
    /// Blocks of the active chain in JSON.
    pub(crate) block_responses: ByteCache<BlockResponseKey, Bytes>,
    /// The coins that blocks spent.
    pub(crate) spent: ByteCache<BlockHash, SpentIndex>,
    /// Confirmed transactions in JSON.
    pub(crate) transaction_responses: ByteCache<TransactionResponseKey, Bytes>,
}

impl Default for ResponseCaches {
    fn default() -> Self {
        Self {
            raw_blocks: limited_to(MAX_RAW_BLOCK_BYTES, 64 << 10),
            block_responses: limited_to(MAX_BLOCK_RESPONSE_BYTES, 256 << 10),
            spent: limited_to(MAX_SPENT_BYTES, 64 << 10),
            transaction_responses: limited_to(MAX_TRANSACTION_RESPONSE_BYTES, 2 << 10),
        }
    }
}

/// Makes a cache of at most `max_bytes`, whose entries take about `entry_bytes` each.
///
/// An entry counts at least a quarter of that. Small blocks are cheap to read again, and would
/// otherwise keep the memory rising for 100,000 blocks.
///
/// There is one shard: a block may take a large part of the limit, and an entry has to fit into its
/// shard.
fn limited_to<K: Hash + Eq, V: MemorySize + Clone>(
    max_bytes: u64,
    entry_bytes: u64,
) -> ByteCache<K, V> {
    let entries = usize::try_from(max_bytes / entry_bytes).unwrap_or(1024);
    let options = OptionsBuilder::new()
        .estimated_items_capacity(entries)
        .weight_capacity(max_bytes)
        .shards(1)
        .build()
        .expect("both capacities are set");
    Cache::with_options(
        options,
        ByMemorySize {
            min_bytes: entry_bytes / 4,
        },
        DefaultHashBuilder::default(),
        DefaultLifecycle::default(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cache_stays_below_its_limit_whatever_comes() {
        let cache: ByteCache<u32, Bytes> = limited_to(1 << 20, 1 << 10);
        for key in 0..5_000 {
            cache.insert(key, Bytes::from(vec![0; 1000 + key as usize % 3000]));
            assert!(cache.weight() <= 1 << 20, "{key}");
        }
        assert!(cache.weight() > 1 << 19, "{}", cache.weight());
    }

    #[test]
    fn small_blocks_are_limited_by_their_number() {
        let cache: ByteCache<u32, Bytes> = limited_to(MAX_RAW_BLOCK_BYTES, 64 << 10);
        for height in 0..20_000 {
            cache.insert(height, Bytes::from_static(&[0; 250]));
        }
        assert!((1000..=4096).contains(&cache.len()), "{}", cache.len());
    }

    #[test]
    fn what_is_larger_than_the_limit_is_not_kept() {
        let cache: ByteCache<u32, Bytes> = limited_to(1 << 20, 1 << 10);
        cache.insert(1, Bytes::from(vec![0; 1 << 20]));
        assert!(cache.get(&1).is_none());
        cache.insert(2, Bytes::from(vec![0; 1 << 19]));
        assert!(cache.get(&2).is_some());
    }
}
