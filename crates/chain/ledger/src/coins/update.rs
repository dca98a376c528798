//! Applies one block's changes atomically.

use indexmap::map::RawEntryApiV1 as _;
use indexmap::map::raw_entry_v1::RawEntryMut as Slot;
use synod_primitives::OutPoint;

use super::cache::{CoinsCache, Entry, State};
use super::prefetch::CoinKey;
use crate::coin::Coin;

/// Changes in progress. Unless they are committed, dropping them restores the cache, also
/// while a panic unwinds.
pub(crate) struct CoinsUpdate<'a> {
    pub(super) cache: &'a mut CoinsCache,
    /// What was at each outpoint before it was changed, in order.
    journal: Vec<(OutPoint, PreviousEntry)>,
    /// The coins that were spent, in order.
    spent: Vec<Coin>,
}

/// The state of a cache entry before a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum PreviousEntry {
    /// It was not cached.
    Unknown,
    /// It was cached as absent.
    NoCoin(State),
    /// It held a coin, which is now in `spent`.
    Coin(State),
}

/// Why a coin could not be spent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SpendError {
    /// It is already spent or never existed.
    Absent,
    /// The cache does not know, so the caller has not fetched it.
    Unknown,
}

impl<'a> CoinsUpdate<'a> {
    /// Starts an update, reserving capacity for the expected numbers of spent and added coins.
    pub(crate) fn new(cache: &'a mut CoinsCache, spends: usize, adds: usize) -> Self {
        Self {
            cache,
            journal: Vec::with_capacity(spends + adds),
            spent: Vec::with_capacity(spends),
        }
    }

    /// Borrows the coins that were spent, in order.
    pub(crate) fn spent(&self) -> &[Coin] {
        &self.spent
    }

    /// Returns whether there is a coin, without changing anything.
    pub(crate) fn has_coin(&self, outpoint: &OutPoint) -> Result<bool, SpendError> {
        let entry = self
            .cache
            .entries
            .get(outpoint)
            .ok_or(SpendError::Unknown)?;
        Ok(entry.coin.is_some())
    }

    /// Spends a coin and appends it to [`CoinsUpdate::spent`].
    pub(crate) fn spend(&mut self, key: &CoinKey) -> Result<(), SpendError> {
        let CoinKey { outpoint, hash } = *key;
        let entries = self.cache.entries.raw_entry_mut_v1();
        let Slot::Occupied(mut slot) = entries.from_key_hashed_nocheck(hash, &outpoint) else {
            return Err(self.spend_error(&outpoint));
        };
        let entry = slot.get_mut();
        let state = entry.state;
        let coin = entry.coin.take().ok_or(SpendError::Absent)?;
        if state == State::Fresh {
            // The coin never reached the database, so no deletion needs to be recorded.
            slot.swap_remove();
        } else {
            entry.state = State::Dirty;
        }
        self.cache.heap_bytes -= coin.script_pubkey.heap_bytes();
        self.journal.push((outpoint, PreviousEntry::Coin(state)));
        self.spent.push(coin);
        Ok(())
    }

    /// Distinguishes a coin that this block has spent from one that the cache knows nothing of.
    ///
    /// Security: the linear scan cannot be abused, because a match rejects the block.
    fn spend_error(&self, outpoint: &OutPoint) -> SpendError {
        let mut changes = self.journal.iter();
        if changes.any(|(at, before)| at == outpoint && *before != PreviousEntry::Unknown) {
            SpendError::Absent
        } else {
            SpendError::Unknown
        }
    }

    /// Adds a coin.
    ///
    /// # Errors
    /// The outpoint already has a coin.
    pub(crate) fn add(&mut self, key: &CoinKey, coin: Coin) -> Result<(), ()> {
        let CoinKey { outpoint, hash } = *key;
        let heap_bytes = coin.script_pubkey.heap_bytes();
        let entries = self.cache.entries.raw_entry_mut_v1();
        let before = match entries.from_key_hashed_nocheck(hash, &outpoint) {
            Slot::Vacant(slot) => {
                let entry = Entry {
                    coin: Some(coin),
                    state: State::Fresh,
                };
                slot.insert_hashed_nocheck(hash, outpoint, entry);
                PreviousEntry::Unknown
            }
            Slot::Occupied(mut slot) => {
                let entry = slot.get_mut();
                if entry.coin.is_some() {
                    return Err(());
                }
                let before = PreviousEntry::NoCoin(entry.state);
                entry.coin = Some(coin);
                // A dirty entry without a coin is one that the table may still have.
                entry.state = match entry.state {
                    State::Dirty => State::Dirty,
                    State::Clean | State::Fresh => State::Fresh,
                };
                before
            }
        };
        self.journal.push((outpoint, before));
        self.cache.heap_bytes += heap_bytes;
        Ok(())
    }

    /// Keeps the changes; returns the coins that were spent, in order.
    pub(crate) fn commit(mut self) -> Vec<Coin> {
        self.journal.clear();
        std::mem::take(&mut self.spent)
    }
}

impl Drop for CoinsUpdate<'_> {
    fn drop(&mut self) {
        let heap = |coin: &Option<Coin>| {
            let coin = coin.as_ref();
            coin.map_or(0, |coin| coin.script_pubkey.heap_bytes())
        };
        for (outpoint, before) in self.journal.drain(..).rev() {
            let (coin, state) = match before {
                PreviousEntry::Unknown => {
                    let after = self.cache.entries.swap_remove(&outpoint);
                    self.cache.heap_bytes -= after.map_or(0, |entry| heap(&entry.coin));
                    continue;
                }
                PreviousEntry::NoCoin(state) => (None, state),
                PreviousEntry::Coin(state) => (self.spent.pop(), state),
            };
            self.cache.heap_bytes += heap(&coin);
            let after = self.cache.entries.insert(outpoint, Entry { coin, state });
            self.cache.heap_bytes -= after.map_or(0, |entry| heap(&entry.coin));
        }
        self.cache.forget_absent();
    }
}
