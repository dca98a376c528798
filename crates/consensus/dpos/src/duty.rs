//! The duties of the keys that sign for this node: what they sealed, what they are requested to
//! seal, and the records that keep both across a crash.
//!
//! Two things are persisted, each before it can do harm: slot and height before a block is
//! requested, the prevoted height before the block leaves the node. A request without a response
//! may have been signed, so the next seal states its height as sealed: stating too much only
//! withholds votes, while the signer refuses a seal that states too little.

use std::collections::BTreeMap;

use bytes::Bytes;
use synod_engine::{Record, RecordKey, RequestId};
use synod_primitives::Height;
use synod_seal::{DelegateHash, Seal, SealKey, Slot};

/// The most keys that sign for one node; further ones have no duties.
pub const MAX_OWN_KEYS: usize = 128;
/// The record of what own keys have sealed.
pub(crate) const RECORD_KEY: RecordKey = RecordKey(1);
/// A request further ahead of the current slot was made under a wrong clock. It no longer holds the key back; if it
/// was signed, slashing protection does.
const MAX_SLOTS_AHEAD: u64 = 16;
/// The bytes of one key's history: key, slot, and three heights.
const HISTORY_SIZE: usize = 32 + 8 + 3 * 4;

/// What a key has sealed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct KeyHistory {
    /// The last slot for which a block was requested.
    pub(crate) slot: Slot,
    /// The greatest height of a block that was requested or released.
    pub(crate) height: Height,
    /// The greatest prevoted height that a block that was let out has stated.
    pub(crate) prevoted: Height,
    /// The greatest height of a block that stated it.
    pub(crate) above: Height,
}

/// A block that was requested and has not arrived yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Pending {
    request: RequestId,
    key: SealKey,
    previously_sealed: Height,
    prevoted: Height,
}

/// Own keys and what they have done.
#[derive(Clone, Debug, Default)]
pub(crate) struct Duties {
    keys: BTreeMap<DelegateHash, SealKey>,
    histories: BTreeMap<SealKey, KeyHistory>,
    pending: Option<Pending>,
}

impl Duties {
    /// Takes the keys that sign from now on.
    pub(crate) fn set_keys(&mut self, keys: Vec<SealKey>) {
        let keys = keys.into_iter().take(MAX_OWN_KEYS);
        self.keys = keys.map(|key| (key.delegate_hash(), key)).collect();
    }

    /// Returns whether no key signs for this node.
    pub(crate) fn is_idle(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the own key of a delegate.
    pub(crate) fn key_of(&self, delegate: &DelegateHash) -> Option<SealKey> {
        self.keys.get(delegate).copied()
    }

    pub(crate) fn history(&self, key: &SealKey) -> KeyHistory {
        self.histories.get(key).copied().unwrap_or_default()
    }

    pub(crate) fn len(&self) -> usize {
        self.histories.len()
    }

    /// Returns whether a key may seal at this height, above this prevoted height, without
    /// contradicting what it has let out (the predicate of `contradicts_by_height`).
    pub(crate) fn may_seal(&self, key: &SealKey, height: Height, prevoted: Height) -> bool {
        let history = self.history(key);
        let has_sealed = history.height > Height::GENESIS;
        !has_sealed || (prevoted, height) > (history.prevoted, history.above)
    }

    /// Of the own keys that may not seal such a block, returns the one that has stated the greatest height, with that height.
    pub(crate) fn blocked_key(
        &self,
        height: Height,
        prevoted: Height,
    ) -> Option<(SealKey, Height)> {
        self.keys
            .values()
            .filter(|key| !self.may_seal(key, height, prevoted))
            .map(|key| {
                let history = self.history(key);
                (*key, history.height.max(history.prevoted))
            })
            .max_by_key(|(_, stated)| *stated)
    }

    /// Records that a block is requested; `None` where the slot was used, or the limit on key
    /// histories is reached.
    pub(crate) fn record_request(
        &mut self,
        request: RequestId,
        seal: &Seal,
        height: Height,
    ) -> Option<Record> {
        let mut history = self.history(&seal.key);
        let is_full =
            self.histories.len() >= MAX_OWN_KEYS && !self.histories.contains_key(&seal.key);
        let is_used = history
            .slot
            .0
            .checked_sub(seal.slot.0)
            .is_some_and(|it| it <= MAX_SLOTS_AHEAD);
        if is_used || is_full {
            return None;
        }
        history.slot = seal.slot;
        history.height = history.height.max(height);
        self.histories.insert(seal.key, history);
        self.pending = Some(Pending {
            request,
            key: seal.key,
            previously_sealed: seal.previously_sealed,
            prevoted: seal.prevoted,
        });
        Some(self.record())
    }

    /// Accepts the most recently requested sealed block; returns the record to persist before it
    /// may leave the node. `None` for a block that was not requested or is too late.
    pub(crate) fn accept_sealed(
        &mut self,
        request: RequestId,
        seal: &Seal,
        height: Height,
    ) -> Option<Record> {
        let pending = self.pending.filter(|it| it.request == request)?;
        let is_asked_for = seal.key == pending.key
            && RequestId(seal.slot.0) == request
            && seal.previously_sealed == pending.previously_sealed
            && seal.prevoted == pending.prevoted;
        if !is_asked_for || !self.may_seal(&seal.key, height, seal.prevoted) {
            return None;
        }
        self.pending = None;
        self.update(seal, height).then(|| self.record())
    }

    /// Records a block of an own key, whichever node released it; returns what to write down when it
    /// changes something.
    pub(crate) fn observe(&mut self, seal: &Seal, height: Height) -> Option<Record> {
        // The requested seal does not state this block.
        self.pending
            .take_if(|it| it.key == seal.key && it.previously_sealed < height);
        let is_own = self.histories.contains_key(&seal.key)
            || self.keys.values().any(|key| *key == seal.key);
        (is_own && self.update(seal, height)).then(|| self.record())
    }

    /// Records the height of the last block of an own key on the chain.
    pub(crate) fn raise_height(&mut self, key: &SealKey, height: Height) {
        let mut history = self.history(key);
        if history.height < height && self.histories.len() < MAX_OWN_KEYS {
            history.height = height;
            self.histories.insert(*key, history);
        }
    }

    fn update(&mut self, seal: &Seal, height: Height) -> bool {
        let before = self.history(&seal.key);
        let is_full =
            self.histories.len() >= MAX_OWN_KEYS && !self.histories.contains_key(&seal.key);
        let (prevoted, above) = (before.prevoted, before.above).max((seal.prevoted, height));
        let after = KeyHistory {
            slot: before.slot.max(seal.slot),
            height: before.height.max(height),
            prevoted,
            above,
        };
        if is_full || after == before {
            return false;
        }
        self.histories.insert(seal.key, after);
        true
    }

    fn record(&self) -> Record {
        let mut value = Vec::with_capacity(self.histories.len() * HISTORY_SIZE);
        for (key, history) in &self.histories {
            value.extend_from_slice(&key.0);
            value.extend_from_slice(&history.slot.0.to_le_bytes());
            for height in [history.height, history.prevoted, history.above] {
                value.extend_from_slice(&height.0.to_le_bytes());
            }
        }
        Record {
            key: RECORD_KEY,
            value: Bytes::from(value),
        }
    }

    /// Restores a persisted record; returns whether it could be decoded.
    pub(crate) fn restore(&mut self, value: &[u8]) -> bool {
        let (histories, rest) = value.as_chunks::<HISTORY_SIZE>();
        for history in histories.iter().take(MAX_OWN_KEYS) {
            let key = SealKey(std::array::from_fn(|i| history[i]));
            let number = |at: usize| u32::from_le_bytes(std::array::from_fn(|i| history[at + i]));
            let slot = u64::from_le_bytes(std::array::from_fn(|i| history[32 + i]));
            let history = KeyHistory {
                slot: Slot(slot),
                height: Height(number(40)),
                prevoted: Height(number(44)),
                above: Height(number(48)),
            };
            self.histories.insert(key, history);
        }
        rest.is_empty()
    }
}
