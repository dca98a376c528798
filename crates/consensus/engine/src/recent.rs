//! Statistics of sealed and missed slots and of active keys. No block's validity or finality depends on them.

use std::collections::{BTreeMap, VecDeque};

use synod_seal::{DelegateHash, Epoch, SealKey, Slot};

use crate::validators::Turn;

/// The number of recent slots that the statistics cover.
pub const COUNTED_SLOTS: u64 = 1024;
/// Extra turns kept beyond the counted ones, so that the window stays full when blocks are
/// disconnected.
const SPARE_TURNS: usize = 1024;
/// The maximum number of remembered keys. At the limit, those without a recent turn are evicted.
const MAX_KEYS: usize = 1024;

/// The leaders of the active chain's recent slots, and whether each made its block.
#[derive(Clone, Debug, Default)]
pub struct RecentTurns {
    turns: VecDeque<PastTurn>,
    keys: BTreeMap<DelegateHash, SeenKey>,
}

#[derive(Clone, Copy, Debug)]
struct PastTurn {
    slot: Slot,
    delegate: DelegateHash,
    has_block: bool,
}

/// A key that has signed something.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SeenKey {
    /// The key.
    pub key: SealKey,
    /// The target epoch of the key's latest vote.
    pub vote: Option<Epoch>,
}

/// How many of its slots a validator sealed and missed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TurnCount {
    /// The slots in which the validator made a block.
    pub sealed: u64,
    /// The slots that the validator led but left empty.
    pub missed: u64,
    /// The slot of the validator's last block.
    pub last_slot: Option<Slot>,
    /// The slots that the validator has left empty since that block.
    pub missed_in_a_row: u64,
    /// The last slot that the validator left empty.
    pub last_missed_slot: Option<Slot>,
}

impl RecentTurns {
    /// Records a block in `slot` whose parent is in `before`; `leader` returns the leaders of the
    /// slots between.
    pub fn connect(
        &mut self,
        before: Slot,
        slot: Slot,
        key: SealKey,
        leader: impl Fn(Slot) -> Option<DelegateHash>,
    ) {
        let first = before.0.saturating_add(1);
        let first = first.max(slot.0.saturating_sub(COUNTED_SLOTS));
        for empty in (first..slot.0).map(Slot) {
            if let Some(delegate) = leader(empty) {
                self.push(empty, delegate, false);
            }
        }
        self.push(slot, key.delegate_hash(), true);
        self.note_key(key, None);
    }

    /// Drops the turns after `tip`, the slot of the new tip.
    pub fn disconnect(&mut self, tip: Slot) {
        while self.turns.pop_back_if(|it| it.slot > tip).is_some() {}
    }

    /// Records a key that has made a valid signature, and the target epoch if that was a vote.
    pub fn note_key(&mut self, key: SealKey, vote: Option<Epoch>) {
        let delegate = key.delegate_hash();
        if !self.keys.contains_key(&delegate) && self.keys.len() >= MAX_KEYS {
            let turns = &self.turns;
            self.keys
                .retain(|it, _| turns.iter().any(|turn| turn.delegate == *it));
            if self.keys.len() >= MAX_KEYS {
                return;
            }
        }
        let seen_key = self.keys.entry(delegate).or_insert(SeenKey { key, vote });
        seen_key.vote = seen_key.vote.max(vote);
    }

    /// Returns the key of a delegate, once it has signed something.
    #[must_use]
    pub fn seen_key(&self, delegate: &DelegateHash) -> Option<&SeenKey> {
        self.keys.get(delegate)
    }

    /// Returns how many slots up to `tip` are counted.
    #[must_use]
    pub fn counted(&self, tip: Slot) -> u64 {
        let first = self.counted_turns(tip).next();
        first.map_or(0, |it| tip.0.saturating_sub(it.slot.0).saturating_add(1))
    }

    /// Counts the turns of the last slots up to `tip`.
    #[must_use]
    pub fn count(&self, tip: Slot) -> BTreeMap<DelegateHash, TurnCount> {
        let mut counts: BTreeMap<_, TurnCount> = BTreeMap::new();
        for turn in self.counted_turns(tip) {
            let count = counts.entry(turn.delegate).or_default();
            if turn.has_block {
                count.sealed = count.sealed.saturating_add(1);
                count.last_slot = Some(turn.slot);
                count.missed_in_a_row = 0;
            } else {
                count.missed = count.missed.saturating_add(1);
                count.missed_in_a_row = count.missed_in_a_row.saturating_add(1);
                count.last_missed_slot = Some(turn.slot);
            }
        }
        counts
    }

    /// Returns how many of its last `turns` slots a key has missed.
    #[must_use]
    pub fn missed_of_last(&self, delegate: &DelegateHash, turns: usize) -> usize {
        let own = self
            .turns
            .iter()
            .rev()
            .filter(|it| it.delegate == *delegate);
        own.take(turns).filter(|it| !it.has_block).count()
    }

    /// Lists the remembered slots without a block, the oldest first.
    #[must_use]
    pub fn missed(&self) -> Vec<Turn> {
        let missed = self.turns.iter().filter(|turn| !turn.has_block);
        missed
            .map(|turn| Turn {
                slot: turn.slot,
                delegate: turn.delegate,
            })
            .collect()
    }

    /// Returns the number of items in memory.
    #[must_use]
    pub fn len(&self) -> usize {
        self.turns.len() + self.keys.len()
    }

    /// Returns whether no turn and no key is recorded.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn counted_turns(&self, tip: Slot) -> impl Iterator<Item = &PastTurn> {
        let after = Slot(tip.0.saturating_sub(COUNTED_SLOTS));
        self.turns.iter().filter(move |it| it.slot > after)
    }

    fn push(&mut self, slot: Slot, delegate: DelegateHash, has_block: bool) {
        let limit = usize::try_from(COUNTED_SLOTS).unwrap_or(usize::MAX);
        if self.turns.len() >= limit.saturating_add(SPARE_TURNS) {
            self.turns.pop_front();
        }
        self.turns.push_back(PastTurn {
            slot,
            delegate,
            has_block,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u8) -> SealKey {
        SealKey([number; 32])
    }

    fn leader(slot: Slot) -> Option<DelegateHash> {
        Some(key(u8::try_from(slot.0 % 2).expect("small")).delegate_hash())
    }

    #[test]
    fn empty_slots_are_missed_by_whose_they_were_and_a_left_branch_is_forgotten() {
        let mut turns = RecentTurns::default();
        turns.connect(Slot(0), Slot(1), key(1), leader);
        turns.connect(Slot(1), Slot(4), key(0), leader);
        let counts = turns.count(Slot(4));
        let one = counts[&key(1).delegate_hash()];
        assert_eq!((one.sealed, one.missed), (1, 1), "slots 1 and 3");
        let zero = counts[&key(0).delegate_hash()];
        assert_eq!((zero.sealed, zero.missed), (1, 1), "slots 4 and 2");
        assert_eq!(zero.last_slot, Some(Slot(4)));
        assert_eq!(turns.counted(Slot(4)), 4);
        turns.disconnect(Slot(1));
        assert_eq!(turns.counted(Slot(1)), 1);
        assert_eq!(turns.count(Slot(1)).len(), 1);
    }

    #[test]
    fn only_the_last_slots_count_and_memory_is_bounded() {
        let mut turns = RecentTurns::default();
        for slot in 1..=5000 {
            turns.connect(Slot(slot - 1), Slot(slot), key(1), leader);
        }
        assert_eq!(turns.counted(Slot(5000)), COUNTED_SLOTS);
        let counts = turns.count(Slot(5000));
        assert_eq!(counts[&key(1).delegate_hash()].sealed, COUNTED_SLOTS);
        assert_eq!(turns.turns.len(), 2048);
        // A long gap records no more turns than the window covers.
        turns.connect(Slot(5000), Slot(u64::MAX), key(1), leader);
        assert_eq!(turns.turns.len(), 2048);
    }

    #[test]
    fn the_latest_vote_stays_and_keys_without_turns_make_room() {
        let mut turns = RecentTurns::default();
        turns.connect(Slot(0), Slot(1), key(1), leader);
        turns.note_key(key(1), Some(Epoch(5)));
        turns.note_key(key(1), Some(Epoch(3)));
        let seen_key = turns.seen_key(&key(1).delegate_hash()).expect("seen");
        assert_eq!((seen_key.key, seen_key.vote), (key(1), Some(Epoch(5))));
        for number in 0..3000_u16 {
            let mut bytes = [7; 32];
            bytes[..2].copy_from_slice(&number.to_le_bytes());
            turns.note_key(SealKey(bytes), None);
        }
        assert!(turns.keys.len() <= MAX_KEYS);
        assert!(turns.seen_key(&key(1).delegate_hash()).is_some());
    }
}
