//! Decides from the index whether a validator is online, where its node does not say so. A
//! restart makes a node forget most missed slots.

use synod_api::node::{KeyState, ValidatorDetails, ValidatorHistory};

use super::ValidatorPage;
use crate::views::Views;

/// A validator is offline after missing this many slots in a row; one may be a late block.
const MISSED_SLOTS: u64 = 2;
/// It is also offline after this many whole epochs without a signature.
const SILENT_EPOCHS: u64 = 2;

/// Returns the slots in which every online validator signs: an epoch, or under `dpos` at least one for each seat.
fn cycle_slots(page: &ValidatorPage) -> u64 {
    let seats = if page.engine == "dpos" {
        page.seats.into()
    } else {
        1
    };
    page.epoch_slots.max(seats).max(1)
}

/// Returns whether a key was jailed, and has been registered anew since.
pub(crate) fn has_renewed_since_jail(details: &ValidatorDetails) -> bool {
    details.last_jailed_height.is_some() && details.since_height > details.last_jailed_height
}

/// How far the network has come.
pub(super) struct Observation {
    /// The tip's slot; the clock's while the chain is halted, when no block records missed slots.
    slot: u64,
    epoch_slots: u64,
    is_halted: bool,
}

impl Observation {
    pub(super) fn new(explorer: &Views, page: &ValidatorPage, tip_slot: u64) -> Self {
        let is_halted = explorer.consensus_health().is_halted();
        Self {
            slot: if is_halted { page.slot } else { tip_slot },
            epoch_slots: cycle_slots(page),
            is_halted,
        }
    }

    fn epoch(&self, slot: u64) -> u64 {
        slot.saturating_sub(1) / self.epoch_slots
    }

    /// Returns `None` for a validator without duties, or with no recent sign of either state.
    pub(super) fn is_online(
        &self,
        details: &ValidatorDetails,
        history: &ValidatorHistory,
    ) -> Option<bool> {
        if details.is_online.is_some()
            || !matches!(details.state, KeyState::Active | KeyState::Unbonding)
        {
            return details.is_online;
        }
        // The slots that it missed before its jail term say nothing about a key that has come back.
        let last_turn = history.last_slot.max(history.last_missed_slot);
        if has_renewed_since_jail(details)
            && !self.is_halted
            && last_turn.is_none_or(|slot| self.epoch(self.slot + 1) > self.epoch(slot) + 1)
        {
            return None;
        }
        let voted = details.last_vote_epoch;
        let missed = history.last_missed_slot.map(|slot| self.epoch(slot));
        if history.missed_in_a_row >= MISSED_SLOTS && voted <= missed {
            return Some(false);
        }
        let signed = voted.max(history.last_slot.map(|slot| self.epoch(slot)))?;
        // Without votes, silence on a running chain may mean that it had no slot.
        let is_expected = voted.is_some() || self.is_halted;
        let is_recent = self.epoch(self.slot).saturating_sub(signed) <= SILENT_EPOCHS;
        (is_recent || is_expected).then_some(is_recent)
    }
}
