//! A validator's recent blocks and missed slots, and the yield that follows from them.
//!
//! They are counted in the index, because a restart makes a node forget most slots.

use synod_api::AmountSat;
use synod_api::node::validator::COUNTED_SLOTS;
use synod_api::node::{ValidatorDetails, ValidatorHistory};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::{PastTurn, Window};
use synod_explorer_index::store::StoreError;

pub(super) struct Attendance {
    /// The slots over which `sealed` and `missed` are counted, the oldest first.
    turns: Vec<PastTurn>,
    /// That of the last block.
    subsidy_sat: u64,
}

impl Attendance {
    pub(super) async fn read(snapshot: &mut Snapshot) -> Result<Self, StoreError> {
        let count = u32::try_from(COUNTED_SLOTS).unwrap_or(u32::MAX);
        let turns = snapshot.reader.recent_turns(count).await?;
        let mut subsidy_sat = 0;
        if let Some(last) = turns.iter().rfind(|it| it.is_sealed) {
            let newest = Window::new(None, 1);
            let blocks = snapshot
                .reader
                .validator_blocks(last.delegate, newest)
                .await?;
            let block = blocks.items.first();
            subsidy_sat = block.map_or(0, |it| it.reward_sat.saturating_sub(it.fees_sat));
        }
        Ok(Self { turns, subsidy_sat })
    }

    /// Returns how many slots are counted; `None` before the first block of a validator.
    pub(super) fn slots(&self) -> Option<u64> {
        Some(self.turns.last()?.slot - self.turns.first()?.slot + 1)
    }

    /// Replaces what the node remembers of a validator. An offline one gets no yield.
    pub(super) fn apply(&self, details: &mut ValidatorDetails, history: &ValidatorHistory) {
        let delegate = details.delegate;
        let count = |turns: &[PastTurn], is_sealed: bool| {
            let own = turns.iter().filter(|it| it.delegate == delegate);
            own.filter(|it| it.is_sealed == is_sealed).count() as u64
        };
        // The slots in which a new network waited for its first block are nobody's fault.
        if let Some(start) = self.turns.iter().position(|it| it.is_sealed) {
            (details.sealed, details.missed) =
                (count(&self.turns, true), count(&self.turns, false));
            let rewards_sat = self.subsidy_sat.saturating_mul(details.sealed);
            details.rewards_sat = AmountSat::new(rewards_sat).ok();
            details.last_slot = history.last_slot;
            if let Some(max_percent) = details.max_yield_percent {
                let slots = details.sealed + count(&self.turns[start..], false);
                let percent = max_percent * details.sealed as f64 / slots as f64;
                details.yield_percent = (slots > 0).then(|| (percent * 100.0).round() / 100.0);
            }
        }
        if history.is_online == Some(false) {
            details.yield_percent = None;
        }
    }
}
