//! Watermarks for keys whose signing history is lost: upper bounds on everything that they can have
//! signed.
//!
//! The bounds do not use the keys' signatures on the chain, because the last signatures may be in
//! no block. ADR 32 has the proof.

mod wait;

pub(crate) use self::wait::{FinalityWait, Observation, Outcome};
use crate::protection::Marks;

/// By how many slots the lost machine may have signed ahead of the node's clock.
const CLOCK_MARGIN_SLOTS: u64 = 2;

/// The last slot, and its epoch, that a machine which is now shut down can have signed for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cutoff {
    pub(crate) slot: u64,
    pub(crate) epoch: u64,
}

impl Cutoff {
    /// Returns the cutoff of a machine that was shut down by `current_slot`: that slot plus
    /// [`CLOCK_MARGIN_SLOTS`].
    pub(crate) fn after(current_slot: u64, epoch_slots: u64) -> Self {
        let slot = current_slot.saturating_add(CLOCK_MARGIN_SLOTS);
        Self {
            slot,
            epoch: (slot - 1) / epoch_slots.max(1),
        }
    }

    /// Returns the watermarks under `pos`: as if the key had cast the latest possible vote.
    pub(crate) fn pos_marks(self) -> Marks {
        Marks {
            sealed: Some((self.slot, 0)),
            voted: self.epoch.checked_sub(1).map(|source| (source, self.epoch)),
            ..Marks::default()
        }
    }

    /// Returns the watermarks under `dpos`; `None` if the height overflows. `signed_height` is the
    /// minimum that recoveries require seals to declare. `final_height` is the height of a final
    /// block after the cutoff, if there is one.
    pub(crate) fn dpos_marks(
        self,
        bootstrap_height: u32,
        signed_height: u32,
        final_height: Option<u32>,
    ) -> Option<Marks> {
        // No branch has more than one block per slot.
        let gapless = bootstrap_height.checked_add(self.slot.try_into().ok()?)?;
        let sealed_height = gapless.max(signed_height);
        let prevoted = final_height.unwrap_or(sealed_height);
        Some(Marks {
            sealed: Some((self.slot, 0)),
            sealed_height,
            prevoted,
            prevoted_height: prevoted,
            ..Marks::default()
        })
    }
}
