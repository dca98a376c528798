//! A validator's recent blocks and missed slots, and the yield that follows from them.
//!
//! They are counted in the index, because a restart makes a node forget most slots.

use synod_api::node::validator::COUNTED_SLOTS;
use synod_api::node::{ValidatorDetails, ValidatorHistory};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::PastTurn;
use synod_explorer_index::store::StoreError;

/// The slots over which `sealed` and `missed` are counted, the oldest first.
pub(super) struct Attendance(Vec<PastTurn>);

impl Attendance {
    pub(super) async fn read(snapshot: &mut Snapshot) -> Result<Self, StoreError> {
        let count = u32::try_from(COUNTED_SLOTS).unwrap_or(u32::MAX);
        snapshot.reader.recent_turns(count).await.map(Self)
    }

    /// Returns how many slots are counted; `None` before the first block of a validator.
    pub(super) fn slots(&self) -> Option<u64> {
        Some(self.0.last()?.slot - self.0.first()?.slot + 1)
    }

    /// Replaces what the node remembers of a validator. An offline one gets no yield.
    pub(super) fn apply(&self, details: &mut ValidatorDetails, history: &ValidatorHistory) {
        let delegate = details.delegate;
        let count = |turns: &[PastTurn], is_sealed: bool| {
            let own = turns.iter().filter(|it| it.delegate == delegate);
            own.filter(|it| it.is_sealed == is_sealed).count() as u64
        };
        // The slots in which a new network waited for its first block are nobody's fault.
        if let Some(start) = self.0.iter().position(|it| it.is_sealed) {
            (details.sealed, details.missed) = (count(&self.0, true), count(&self.0, false));
            details.last_slot = history.last_slot;
            if let Some(max_percent) = details.max_yield_percent {
                let slots = details.sealed + count(&self.0[start..], false);
                let percent = max_percent * details.sealed as f64 / slots as f64;
                details.yield_percent = (slots > 0).then(|| (percent * 100.0).round() / 100.0);
            }
        }
        if history.is_online == Some(false) {
            details.yield_percent = None;
        }
    }
}
