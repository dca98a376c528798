//! The signing history of the local keys, which is persisted so that a crash cannot make them
//! equivocate.
//!
//! Slot and height are persisted before a block is requested, and the prevoted height before the
//! block leaves the node. An unanswered request may have been signed, so the next seal includes its
//! height in `previously_sealed`. Declaring too high a value only withholds votes, whereas the
//! signer refuses too low a value.

use std::collections::BTreeMap;

use bytes::Bytes;
use synod_engine::{Record, RecordKey, RequestId};
use synod_primitives::Height;
use synod_seal::{DelegateHash, Seal, SealKey, Slot};

/// The maximum number of local keys; further keys get no duties.
pub const MAX_OWN_KEYS: usize = 128;
/// The storage key of the local keys' signing history.
pub(crate) const RECORD_KEY: RecordKey = RecordKey(1);
/// A recorded request more than this many slots ahead is attributed to a wrong clock, and does not
/// block the key. If it was signed, the validator's slashing protection still does.
const MAX_SLOTS_AHEAD: u64 = 16;
/// The encoded size of one key's history: key, slot, and three heights.
const HISTORY_SIZE: usize = 32 + 8 + 3 * 4;

/// The signing history of one key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct KeyHistory {
    /// The last slot for which a block was requested.
    pub(crate) slot: Slot,
    /// The greatest height of a block that was requested from the signer or released to the
    /// network.
    pub(crate) height: Height,
    /// The greatest prevoted height that a released block has declared.
    pub(crate) prevoted: Height,
    /// The greatest height of a block that declared `prevoted`.
    pub(crate) height_at_prevoted: Height,
}

/// A block that was requested and has not arrived yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Pending {
    request: RequestId,
    key: SealKey,
    previously_sealed: Height,
    prevoted: Height,
}

/// The local keys and their signing history.
#[derive(Clone, Debug, Default)]
pub(crate) struct Duties {
    keys: BTreeMap<DelegateHash, SealKey>,
    histories: BTreeMap<SealKey, KeyHistory>,
    pending: Option<Pending>,
}

impl Duties {
    /// Replaces the set of local keys.
    pub(crate) fn set_keys(&mut self, keys: Vec<SealKey>) {
        let keys = keys.into_iter().take(MAX_OWN_KEYS);
        self.keys = keys.map(|key| (key.delegate_hash(), key)).collect();
    }

    /// Returns whether no key signs for this node.
    pub(crate) fn is_idle(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the local key with this delegate hash.
    pub(crate) fn key_of(&self, delegate: &DelegateHash) -> Option<SealKey> {
        self.keys.get(delegate).copied()
    }

    pub(crate) fn history(&self, key: &SealKey) -> KeyHistory {
        self.histories.get(key).copied().unwrap_or_default()
    }

    pub(crate) fn len(&self) -> usize {
        self.histories.len()
    }

    /// Returns whether a key may seal a block with this height and prevoted height without
    /// contradicting a block that it has released (see `contradicts_by_height`).
    pub(crate) fn may_seal(&self, key: &SealKey, height: Height, prevoted: Height) -> bool {
        let history = self.history(key);
        let has_sealed = history.height > Height::GENESIS;
        !has_sealed || (prevoted, height) > (history.prevoted, history.height_at_prevoted)
    }

    /// Among the local keys that [`Self::may_seal`] refuses, returns the one with the greatest
    /// sealed or prevoted height, and that height.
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

    /// Records a block request, and returns the record to persist. `None` if the key has already
    /// used this slot or a slightly later one, or if the limit on key histories is reached.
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
        let is_requested = seal.key == pending.key
            && RequestId(seal.slot.0) == request
            && seal.previously_sealed == pending.previously_sealed
            && seal.prevoted == pending.prevoted;
        if !is_requested || !self.may_seal(&seal.key, height, seal.prevoted) {
            return None;
        }
        self.pending = None;
        self.update(seal, height).then(|| self.record())
    }

    /// Records a block sealed by a local key, on this node or another. Returns the record to
    /// persist if the history changed.
    pub(crate) fn observe(&mut self, seal: &Seal, height: Height) -> Option<Record> {
        // Cancel a pending request whose `previously_sealed` does not cover this block.
        self.pending
            .take_if(|it| it.key == seal.key && it.previously_sealed < height);
        let is_own = self.histories.contains_key(&seal.key)
            || self.keys.values().any(|key| *key == seal.key);
        (is_own && self.update(seal, height)).then(|| self.record())
    }

    /// Raises a local key's sealed height to that of its last block on the chain.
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
        let (prevoted, height_at_prevoted) =
            (before.prevoted, before.height_at_prevoted).max((seal.prevoted, height));
        let after = KeyHistory {
            slot: before.slot.max(seal.slot),
            height: before.height.max(height),
            prevoted,
            height_at_prevoted,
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
            for height in [history.height, history.prevoted, history.height_at_prevoted] {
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
                height_at_prevoted: Height(number(48)),
            };
            self.histories.insert(key, history);
        }
        rest.is_empty()
    }
}
