//! How many heights a vote reaches back.

use synod_chainspec::{TermSchedule, Terms};

/// Returns the reach of the block at `height`: three turns of every delegate, whose number a handover can double.
///
/// Consensus: with more seats it grows by one block per block, so that no vote reaches a count that some node has pruned.
pub(crate) fn reach(terms: &TermSchedule, height: u32) -> u32 {
    let full = |terms: &Terms| {
        terms
            .cycle_slots
            .saturating_mul(if terms.has_handover { 6 } else { 3 })
    };
    let first = full(terms.founding());
    terms
        .changes()
        .map(|(from, terms)| full(terms).min(first.saturating_add(height.saturating_sub(from.0))))
        .fold(first, u32::max)
}
