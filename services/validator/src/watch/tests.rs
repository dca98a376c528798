use synod_api::HexBytes;
use synod_api::node::{DutiesTip, SealDuty};
use synod_primitives::Height;
use synod_seal::{SealKey, Sections, Slot};

use super::*;

const SLOT_MS: u64 = 1_000;
/// The slots over which all schedules are tried.
const SLOTS: u64 = 10;

#[test]
fn only_time_with_a_node_counts_as_watched() {
    let mut watch = DoppelgangerWatch::default();
    watch.add_watched_time(1_000);
    assert_eq!(watch.slots_left(4, 1_000), 4);
    watch.add_watched_time(2_999);
    assert_eq!(watch.slots_left(4, 1_000), 3);
    watch.interrupt();
    watch.add_watched_time(100_000);
    assert_eq!(watch.slots_left(4, 1_000), 3);
    watch.add_watched_time(102_001);
    assert_eq!(watch.slots_left(4, 1_000), 0);
    assert_eq!(DoppelgangerWatch::default().slots_left(0, 1_000), 0);
}

fn duty(key: HashHex, mode: Mode, slot: u64) -> SealDuty {
    let seal = Seal {
        mode,
        slot: Slot(slot),
        round: 0,
        previously_sealed: Height(0),
        prevoted: Height(0),
        reveal: [0; 32],
        key: SealKey(key.to_bytes()),
        signature: [0; 64],
        sections: Sections::default(),
    };
    SealDuty {
        key,
        height: 1,
        slot,
        expires_ms: 0,
        seal: HexBytes(seal.encode()),
        block: HexBytes(Vec::new()),
    }
}

/// A validator that starts in slot 1.
#[derive(Clone, Copy, Debug)]
struct Start {
    mode: Mode,
    epoch_slots: u64,
    configured: Option<u64>,
    /// The last slot in the protection database.
    signed: Option<u64>,
    unrecorded: Unrecorded,
}

impl Start {
    fn new(mode: Mode, epoch_slots: u64) -> Self {
        Self {
            mode,
            epoch_slots,
            configured: None,
            signed: None,
            unrecorded: Unrecorded::Nothing,
        }
    }

    /// Returns the first slot in which a key with these turns may sign. A second key has all other turns.
    fn first_signing_slot(self, turns: &[u64]) -> u64 {
        let keys = [1, 2].map(|byte| ValidatorKey {
            key: HashHex::from_bytes([byte; 32]),
            delegate: String::new(),
            anchor: HashHex::from_bytes([0; 32]),
            last_slot: self.signed,
            last_target: None,
        });
        let mut watch = DoppelgangerWatch::new(self.unrecorded);
        let may_sign = |slot: &u64| {
            let leader = &keys[usize::from(!turns.contains(slot))];
            let duties = Duties {
                chain_id: HashHex::from_bytes([0; 32]),
                now_ms: 0,
                slot_ms: SLOT_MS,
                epoch_slots: self.epoch_slots,
                cursor: 0,
                seals: vec![duty(leader.key, self.mode, *slot)],
                votes: Vec::new(),
                tip: DutiesTip {
                    height: 0,
                    hash: HashHex::from_bytes([0; 32]),
                    initial_sync: false,
                },
            };
            // Every response repeats the open duties.
            for offset_ms in [0, SLOT_MS / 2] {
                watch.add_watched_time(slot * SLOT_MS + offset_ms);
                watch.count_turns(&keys, &duties);
            }
            watch.slots_left_for(keys[0].key, self.configured, &duties) == 0
        };
        (1..1000).find(may_sign).expect("every watch ends")
    }
}

/// Iterates over all sets of turns.
fn schedules() -> impl Iterator<Item = Vec<u64>> {
    (0..1_u64 << SLOTS).map(|bits| {
        (1..=SLOTS)
            .filter(|slot| bits >> (slot - 1) & 1 == 1)
            .collect()
    })
}

#[test]
fn a_watch_costs_a_delegate_at_most_four_turns_and_never_more_than_two_rounds() {
    for turns in schedules() {
        for seats in [1, 2, 3, 4, 5, 25] {
            let first = Start::new(Mode::Dpos, seats).first_signing_slot(&turns);
            let missed = turns.iter().filter(|slot| **slot < first).count();
            assert!(
                missed <= 4 && first <= 2 * seats + 1,
                "{seats} seats, turns {turns:?}: signs from slot {first}"
            );
        }
    }
}

#[test]
fn a_shortened_watch_shows_a_doppelganger_that_misses_a_turn_and_is_two_slots_late() {
    let cutoff = |slot| Unrecorded::Until(Cutoff { slot, epoch: 0 });
    for turns in schedules() {
        for (signed, unrecorded, hidden) in [
            (None, Unrecorded::Nothing, 0),
            (Some(1), Unrecorded::Nothing, 1),
            (Some(3), cutoff(2), 3),
            (Some(1), cutoff(3), 3),
        ] {
            let start = Start {
                signed,
                unrecorded,
                ..Start::new(Mode::Dpos, 7)
            };
            let first = start.first_signing_slot(&turns);
            let shown = turns
                .iter()
                .filter(|slot| **slot > hidden && **slot + 2 < first);
            assert!(
                first == 15 || shown.count() >= 2,
                "{start:?}, turns {turns:?}: signs from slot {first}"
            );
        }
    }
}

#[test]
fn turns_shorten_neither_a_configured_watch_nor_that_of_pos() {
    for turns in schedules() {
        assert_eq!(Start::new(Mode::Pos, 4).first_signing_slot(&turns), 9);
        for slots in [0, 1, 9] {
            let start = Start {
                configured: Some(slots),
                ..Start::new(Mode::Dpos, 4)
            };
            assert_eq!(start.first_signing_slot(&turns), slots + 1);
        }
    }
}
