//! Finds transactions of the mempool by their references, timestamps, record keys and stakers.

use std::collections::BTreeSet;
use std::sync::Arc;

use synod_primitives::{Txid, sha256};

use super::entry::PoolEntry;
use super::sharded::SharedMap;
use crate::stake::Staker;
use crate::terms;

/// Arrival numbers and ids.
type Ids = BTreeSet<(u64, Txid)>;

/// Transactions by a key. Most transactions have no such key, so copies share the whole map.
#[derive(Clone, Debug, Default)]
struct ByKey(Arc<SharedMap<[u8; 32], Arc<Ids>>>);

impl ByKey {
    fn set(&mut self, key: [u8; 32], entry: &PoolEntry, is_present: bool) {
        let (map, id) = (
            Arc::make_mut(&mut self.0),
            (entry.arrival, entry.transaction.txid()),
        );
        let mut ids = map.remove(&key).unwrap_or_default();
        if is_present {
            Arc::make_mut(&mut ids).insert(id);
        } else {
            Arc::make_mut(&mut ids).remove(&id);
        }
        if !ids.is_empty() {
            map.insert(key, ids);
        }
    }

    fn newest_first(&self, key: [u8; 32]) -> impl Iterator<Item = &Txid> {
        let ids = self.0.get(&key).into_iter();
        ids.flat_map(|ids| ids.iter().rev()).map(|(_, txid)| txid)
    }
}

/// The lookups of one view of the mempool.
#[derive(Clone, Debug, Default)]
pub(crate) struct PoolLookup {
    references: ByKey,
    timestamps: ByKey,
    record_keys: ByKey,
    stakers: ByKey,
}

impl PoolLookup {
    /// Adds or removes a transaction.
    pub(super) fn set(&mut self, entry: &PoolEntry, is_present: bool) {
        for reference in terms::references(&entry.transaction).values() {
            let key = sha256(reference.as_str().as_bytes());
            self.references.set(key, entry, is_present);
        }
        if let Some((_, hash)) = terms::timestamp(&entry.transaction) {
            self.timestamps.set(hash, entry, is_present);
        }
        for change in entry.write.iter().flat_map(|write| write.changes()) {
            let key = sha256(change.key.as_bytes());
            self.record_keys.set(key, entry, is_present);
        }
        let spent = terms::stakers(&entry.prevouts);
        for staker in terms::stakers(entry.transaction.outputs())
            .into_iter()
            .chain(spent)
        {
            let key = terms::encode_staker(staker);
            self.stakers.set(key, entry, is_present);
        }
    }

    pub(crate) fn with_reference<'l>(
        &'l self,
        reference: &str,
    ) -> impl Iterator<Item = &'l Txid> + use<'l> {
        self.references.newest_first(sha256(reference.as_bytes()))
    }

    pub(crate) fn with_record_key<'l>(
        &'l self,
        key: &str,
    ) -> impl Iterator<Item = &'l Txid> + use<'l> {
        self.record_keys.newest_first(sha256(key.as_bytes()))
    }

    pub(crate) fn with_timestamp(&self, hash: [u8; 32]) -> impl Iterator<Item = &Txid> {
        self.timestamps.newest_first(hash)
    }

    pub(crate) fn with_staker(&self, staker: Staker) -> impl Iterator<Item = &Txid> {
        self.stakers.newest_first(terms::encode_staker(staker))
    }

    /// Lists the encoded stakers that begin with some bytes.
    pub(crate) fn stakers_beginning_with(&self, head: &[u8]) -> Vec<[u8; 32]> {
        let keys = self.stakers.0.keys_in_shard_of(head);
        keys.filter(|key| key.starts_with(head)).copied().collect()
    }
}
