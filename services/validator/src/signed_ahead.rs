//! Keys that have signed for a time in the future, because their clock was fast.
//!
//! Slashing protection refuses their duties until that time has come. This module only explains the refusals.

use std::collections::BTreeMap;

use synod_api::HashHex;
use synod_api::validator::ValidatorKey;

use crate::restore::Cutoff;

/// The current slot by a node's clock, with the slot and epoch lengths.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SlotTime {
    pub(crate) slot: u64,
    pub(crate) slot_s: u32,
    pub(crate) epoch_slots: u64,
}

/// The keys whose last signature is ahead of the clock.
#[derive(Clone, Debug, Default)]
pub(crate) struct SignedAhead {
    /// Each key's last signed slot and target epoch. An entry is kept after the wait ends, because
    /// duties for exactly that slot and epoch are still refused.
    marks: BTreeMap<HashHex, (Option<u64>, Option<u64>)>,
    /// For each key that has signed for a slot or epoch that is still in the future, the seconds
    /// until it can sign again.
    waits: BTreeMap<HashHex, u64>,
}

impl SignedAhead {
    /// Finds the keys whose last signature is for a future slot or epoch. `now` must have been read
    /// after `keys`, or a new signature could seem to be in the future.
    pub(crate) fn update(&mut self, keys: &[ValidatorKey], now: SlotTime) {
        // `key restore` sets watermarks slightly ahead of the clock, up to this slot and epoch.
        // Only later ones indicate a fast clock.
        let normal = Cutoff::after(now.slot, now.epoch_slots);
        self.waits.clear();
        for key in keys {
            let slot = key.last_slot.filter(|slot| *slot > normal.slot);
            let epoch = key.last_target.filter(|epoch| *epoch > normal.epoch);
            let epoch_end = epoch.map(|it| it.saturating_add(1).saturating_mul(now.epoch_slots));
            if let Some(last) = slot.max(epoch_end) {
                let slots = last.saturating_add(1).saturating_sub(now.slot);
                let wait_s = slots.saturating_mul(now.slot_s.into());
                self.waits.insert(key.key, wait_s);
                self.marks.insert(key.key, (key.last_slot, key.last_target));
            }
        }
    }

    pub(crate) fn is_waiting(&self, key: &HashHex) -> bool {
        self.waits.contains_key(key)
    }

    /// Returns whether a signature from the future is why a key may not seal this slot.
    pub(crate) fn explains_seal(&self, key: &HashHex, slot: u64) -> bool {
        self.marks.get(key).is_some_and(|it| Some(slot) <= it.0)
    }

    /// Returns whether a signature from the future is why a key may not vote for this epoch.
    pub(crate) fn explains_vote(&self, key: &HashHex, epoch: u64) -> bool {
        self.marks.get(key).is_some_and(|it| Some(epoch) <= it.1)
    }

    /// Describes the key with the longest wait.
    pub(crate) fn problem(&self) -> Option<String> {
        let (key, wait_s) = self.waits.iter().max_by_key(|(_, wait_s)| **wait_s)?;
        // Round to minutes, because each change of this text is logged.
        let minutes = wait_s.div_ceil(60);
        let wait = match minutes / 60 {
            0 => format!("{minutes} min"),
            hours => format!("{hours} h {} min", minutes % 60),
        };
        Some(format!(
            "the key {key} has signed for a time in the future, as happens when a clock is fast, so slashing protection \
             refuses its duties for up to {wait}; if the node's clock is slow now, correct it; otherwise wait for that \
             long or bond a new key, and do not reset the protection"
        ))
    }
}

#[cfg(test)]
mod tests {
    use synod_seal::Mode;

    use super::*;
    use crate::protection::rules::{check_seal, check_vote};
    use crate::protection::{Marks, SealRecord, VoteRecord};

    fn id() -> HashHex {
        HashHex::from_bytes([1; 32])
    }

    fn key(last_slot: Option<u64>, last_target: Option<u64>) -> [ValidatorKey; 1] {
        [ValidatorKey {
            key: id(),
            delegate: String::new(),
            anchor: id(),
            last_slot,
            last_target,
        }]
    }

    fn at(slot: u64, epoch_slots: u64) -> SlotTime {
        SlotTime {
            slot,
            slot_s: 10,
            epoch_slots,
        }
    }

    /// Returns whether slashing protection refuses the seal and the vote of a slot.
    fn refusals(key: &ValidatorKey, now: SlotTime) -> (bool, bool) {
        let marks = Marks {
            sealed: key.last_slot.map(|slot| (slot, 0)),
            voted: key.last_target.map(|target| (0, target)),
            ..Marks::default()
        };
        let seal = SealRecord {
            mode: Mode::Pos,
            slot: now.slot,
            round: 0,
            height: 1,
            previously_sealed: 0,
            prevoted: 0,
            digest: [0; 32],
        };
        let vote = VoteRecord {
            source: 0,
            target: (now.slot - 1) / now.epoch_slots,
            digest: [0; 32],
        };
        (
            check_seal(&marks, None, &seal).is_err(),
            check_vote(&marks, None, None, &vote).is_err(),
        )
    }

    #[test]
    fn the_reported_wait_is_that_of_the_slashing_protection() {
        let marks = |last| (1..=last).map(Some).chain([None]);
        for (epoch_slots, start) in (1..=4).flat_map(|it| (5..=9).map(move |slot| (it, slot))) {
            for (slot, target) in marks(20).flat_map(|it| marks(12).map(move |vote| (it, vote))) {
                let (keys, mut ahead) = (key(slot, target), SignedAhead::default());
                let case = format!("slot {start} of epochs of {epoch_slots}, {keys:?}");
                let refused = |slot| refusals(&keys[0], at(slot, epoch_slots));
                ahead.update(&keys, at(start, epoch_slots));
                // A correct clock, or a restore, puts the watermarks at most two slots ahead.
                let is_ahead = slot > Some(start + 2) || target > Some((start + 1) / epoch_slots);
                assert_eq!(ahead.is_waiting(&id()), is_ahead, "{case}");
                let Some(wait_s) = ahead.waits.get(&id()) else {
                    continue;
                };
                let end = start + wait_s / 10;
                assert!(refused(end - 1) != (false, false), "too long: {case}");
                // After the wait, the only refusal left is a second vote for the current epoch, as
                // for any key.
                let is_voted = target == Some((end - 1) / epoch_slots);
                assert_eq!(refused(end), (false, is_voted), "too short: {case}");
                for now in start..=end {
                    ahead.update(&keys, at(now, epoch_slots));
                    let explained = (
                        ahead.explains_seal(&id(), now),
                        ahead.explains_vote(&id(), (now - 1) / epoch_slots),
                    );
                    assert_eq!(explained, refused(now), "slot {now}: {case}");
                }
                assert_eq!(ahead.problem(), None, "{case}");
            }
        }
    }

    #[test]
    fn a_slow_clock_is_named_too_and_its_correction_ends_the_wait() {
        let (keys, mut ahead) = (key(Some(3_000), None), SignedAhead::default());
        ahead.update(&keys, at(120, 4));
        let problem = ahead.problem().expect("a wait");
        assert!(problem.contains("clock is slow now, correct"), "{problem}");
        ahead.update(&keys, at(3_001, 4));
        assert_eq!(ahead.problem(), None);
    }

    #[test]
    fn the_wait_is_rounded_up_to_minutes() {
        for (last_slot, wait) in [
            (105, "1 min;"),
            (106, "2 min;"),
            (459, "1 h 0 min;"),
            (2_980, "8 h 1 min;"),
        ] {
            let mut ahead = SignedAhead::default();
            ahead.update(&key(Some(last_slot), None), at(100, 4));
            let problem = ahead.problem().expect("a wait");
            assert!(problem.contains(&format!("up to {wait}")), "{problem}");
        }
    }
}
