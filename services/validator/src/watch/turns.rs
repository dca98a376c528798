//! Shortens a `dpos` key's doppelganger watch to two *turns*: slots that the key leads, but skips
//! in order to see whether another process signs a block in them.
//!
//! With fewer delegates than seats, a delegate has many turns per round, and staying silent for two
//! rounds would jail it. A doppelganger can only appear in the key's own slots, so watching the
//! others adds nothing.
//!
//! Correctness: under `pos`, a doppelganger without a payout address makes no blocks and only
//! votes, once per epoch. So proposals do not shorten the watch there, and that engine has no jail.

use synod_api::node::SealDuty;
use synod_seal::{Mode, Seal};

/// The number of its own turns that a key skips while watching. A doppelganger may miss one.
const WATCHED_TURNS: u8 = 2;
/// The slots watched from the start of the last skipped turn: that slot, and two more in which a
/// late block can arrive.
const LAST_TURN_SLOTS: u64 = 3;

/// The turns of one key that were watched.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WatchedTurns {
    count: u8,
    last_slot: Option<u64>,
    /// How long the doppelganger watch had run when the node announced the last skipped slot.
    last_ms: u64,
}

impl WatchedTurns {
    /// Counts a `dpos` block duty that the key skips while it watches for a doppelganger. `signed`
    /// is the last slot that this signer may have signed. Slots up to it do not count, because a
    /// doppelganger's block there would be taken for our own.
    pub(super) fn count(&mut self, duty: &SealDuty, signed: Option<u64>, watched_ms: u64) {
        if self.count < WATCHED_TURNS
            && Some(duty.slot) > self.last_slot.max(signed)
            && Seal::decode(duty.seal.as_bytes()).is_ok_and(|seal| seal.mode == Mode::Dpos)
        {
            self.count += 1;
            self.last_slot = Some(duty.slot);
            self.last_ms = watched_ms;
        }
    }

    /// Returns the slots still to be watched; `None` until the key has skipped [`WATCHED_TURNS`] of
    /// its slots.
    pub(super) fn slots_left(self, watched_ms: u64, slot_ms: u64) -> Option<u64> {
        let slots = watched_ms.saturating_sub(self.last_ms) / slot_ms.max(1);
        (self.count == WATCHED_TURNS).then(|| LAST_TURN_SLOTS.saturating_sub(slots))
    }
}
