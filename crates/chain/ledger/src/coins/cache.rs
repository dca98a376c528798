//! The cache entries and their dirty state.

use indexmap::IndexMap;
use indexmap::map::Entry as Slot;
use synod_primitives::OutPoint;

use crate::coin::Coin;
use crate::sip::HashKey;

/// Coins in memory over a table that the caller reads and writes.
///
/// Entries are stored contiguously in insertion order, except those that reuse a freed slot; the
/// hash table holds only their indexes. So the coins that a block creates are adjacent, in the
/// slots recently freed by the coins that it spent, and a lookup costs one random memory access.
#[derive(Clone, Debug)]
pub struct CoinsCache {
    pub(super) entries: IndexMap<OutPoint, Entry, HashKey>,
    /// Outpoints that were found to have no coin, to be forgotten after the next block.
    pub(super) absent: Vec<OutPoint>,
    /// The total size of heap-allocated scripts, in bytes.
    pub(super) heap_bytes: usize,
}

/// What the cache knows of an outpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Entry {
    /// The coin; `None` if it is spent or never existed.
    pub(super) coin: Option<Coin>,
    pub(super) state: State,
}

/// How an entry relates to the database table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    /// It matches the table.
    Clean,
    /// It may differ from the table, and must be flushed.
    Dirty,
    /// The table does not have it, so spending it before a flush needs no write.
    Fresh,
}

/// The result of a cache lookup.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lookup<'a> {
    /// The coin is unspent.
    Coin(&'a Coin),
    /// The coin is spent or never existed.
    Absent,
    /// Not cached: the table has to be queried.
    Unknown,
}

/// Changes to write to the table, each part sorted by outpoint.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Flush {
    /// Coins to insert, or to replace where the table has the outpoint.
    pub inserts: Vec<(OutPoint, Coin)>,
    /// Coins to delete; the table may lack some.
    pub deletes: Vec<OutPoint>,
}

impl Flush {
    /// Returns whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.inserts.is_empty() && self.deletes.is_empty()
    }
}

impl CoinsCache {
    /// Creates an empty cache. The secret `key` protects its hash table against collision attacks.
    #[must_use]
    pub fn new(key: HashKey) -> Self {
        Self {
            entries: IndexMap::with_hasher(key),
            absent: Vec::new(),
            heap_bytes: 0,
        }
    }

    /// Reserves capacity for more coins at once, when they are known to be coming: a table that
    /// grows by doubling takes twice the memory, and time to move.
    pub fn reserve(&mut self, coins: usize) {
        self.entries.reserve(coins);
    }

    /// Returns the number of cached outpoints, including those known to have no coin.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the cache has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Looks up an outpoint in the cache.
    #[must_use]
    pub fn lookup(&self, outpoint: &OutPoint) -> Lookup<'_> {
        match self.entries.get(outpoint) {
            None => Lookup::Unknown,
            Some(Entry { coin: None, .. }) => Lookup::Absent,
            Some(Entry {
                coin: Some(coin), ..
            }) => Lookup::Coin(coin),
        }
    }

    /// Caches the result of a database lookup: a coin or its absence.
    ///
    /// An existing entry is kept, since it may be newer. Absences are forgotten once the next block has been
    /// connected or rejected.
    ///
    /// Correctness: the result must be that of the table after the last
    /// [`CoinsCache::take_flush`] was written, and no block may have been connected since it
    /// was read.
    pub fn insert_fetched(&mut self, outpoint: OutPoint, coin: Option<Coin>) {
        if let Slot::Vacant(slot) = self.entries.entry(outpoint) {
            match &coin {
                Some(coin) => self.heap_bytes += coin.script_pubkey.heap_bytes(),
                None => self.absent.push(outpoint),
            }
            slot.insert(Entry {
                coin,
                state: State::Clean,
            });
        }
    }

    /// Returns all changes since the last flush, to be written in one transaction.
    ///
    /// The coins stay cached and are marked clean. If the write fails, the cache is ahead of the table and
    /// must be discarded.
    #[must_use]
    pub fn take_flush(&mut self) -> Flush {
        let mut flush = Flush::default();
        self.entries.retain(|outpoint, entry| {
            let state = std::mem::replace(&mut entry.state, State::Clean);
            match (&entry.coin, state) {
                (_, State::Clean) => true,
                (Some(coin), _) => {
                    flush.inserts.push((*outpoint, coin.clone()));
                    true
                }
                (None, _) => {
                    flush.deletes.push(*outpoint);
                    false
                }
            }
        });
        // Sort, so that the result does not depend on the cache's internal order.
        flush
            .inserts
            .sort_unstable_by_key(|(outpoint, _)| *outpoint);
        flush.deletes.sort_unstable();
        flush
    }

    /// Forgets the outpoints that are known to have no coin.
    pub(crate) fn forget_absent(&mut self) {
        for outpoint in std::mem::take(&mut self.absent) {
            if let Slot::Occupied(slot) = self.entries.entry(outpoint)
                && slot.get().coin.is_none()
                && slot.get().state == State::Clean
            {
                slot.swap_remove();
            }
        }
    }
}
