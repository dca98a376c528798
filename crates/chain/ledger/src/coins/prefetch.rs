//! Prefetches cache entries into the CPU cache.
//!
//! Most lookups miss the CPU cache. Issuing many at once overlaps their memory latency.

use std::hash::BuildHasher as _;
use std::hint::black_box;

use indexmap::map::RawEntryApiV1 as _;
use synod_primitives::{Height, OutPoint, Transaction};
use synod_script::is_unspendable;

use super::update::CoinsUpdate;
use crate::coin::Coin;

/// An outpoint with its hash in the table of a cache.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CoinKey {
    pub(crate) outpoint: OutPoint,
    pub(super) hash: u64,
}

/// The coins that a run of transactions spends and creates, in order.
#[derive(Default)]
pub(crate) struct PrefetchedCoins {
    /// The prevouts of the inputs.
    pub(crate) spends: Vec<CoinKey>,
    /// The key of each output, with its coin unless it is unspendable (Core: `AddCoin`).
    pub(crate) adds: Vec<(CoinKey, Option<Coin>)>,
}

impl CoinsUpdate<'_> {
    /// Returns the key of an outpoint.
    pub(crate) fn key(&self, outpoint: OutPoint) -> CoinKey {
        let hash = self.cache.entries.hasher().hash_one(outpoint);
        CoinKey { outpoint, hash }
    }

    /// Prefetches the coins that these transactions spend, and builds those that they create. The first
    /// transaction is at `index` in a block at `height`.
    pub(crate) fn prefetch(
        &self,
        (transactions, index): (&[Transaction], u32),
        height: Height,
        prefetched: &mut PrefetchedCoins,
    ) {
        let PrefetchedCoins { spends, adds } = prefetched;
        spends.clear();
        adds.clear();
        for (index, transaction) in (index..).zip(transactions) {
            let inputs = transaction.inputs().iter();
            spends.extend(inputs.map(|input| self.key(input.prevout)));
            let outputs = (0..).zip(transaction.outputs());
            adds.extend(outputs.map(|(vout, output)| {
                let is_coin = !is_unspendable(output.script_pubkey.as_bytes());
                let coin = is_coin.then(|| Coin::new(output, height, index == 0));
                (self.key(transaction.outpoint(vout)), coin)
            }));
        }
        let is_there = |key: &&CoinKey| {
            let entries = self.cache.entries.raw_entry_v1();
            let found = entries.from_key_hashed_nocheck(key.hash, &key.outpoint);
            found.is_some()
        };
        black_box(spends.iter().filter(is_there).count());
    }
}
