//! Detects an invalid chain with much more work than the active one (Core: `CheckForkWarningConditions`).
//!
//! Where much more work went into a chain that breaks a rule here, either its miners or this node
//! are out of date, or this node's database is damaged. The node can only warn.

use std::iter::successors;

use synod_primitives::{BlockHash, Height, Work};
use synod_storage::{BlockStatus, HeaderRecord};

use super::Chain;

/// The lead of an invalid chain above which the node warns, in blocks at the tip's difficulty (as in Core).
pub const FORK_WARNING_BLOCKS: u32 = 6;

/// A chain of much more work than the active one that breaks a rule here.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeavierInvalidChain {
    /// Its last block, as far as headers show it.
    pub hash: BlockHash,
    /// The height of that block.
    pub height: Height,
    /// The block that breaks the rule.
    pub at: BlockHash,
    /// Core's reject string.
    pub code: String,
}

impl Chain {
    /// Returns the invalid chain with the most work if its lead warrants a warning. Always `None` without
    /// proof of work.
    ///
    /// Security: where a header costs a signature, any peer could trigger the warning.
    #[must_use]
    pub fn heavier_invalid(&self) -> Option<HeavierInvalidChain> {
        if self.engine().has_proofs() {
            return None;
        }
        let tip = self.tree.entry(self.tree.tip());
        let lead = (0..FORK_WARNING_BLOCKS).fold(tip.record.chainwork, |sum, _| {
            Work::saturating_add(sum, tip.block_work)
        });
        let record = &self.tree.entry(self.tree.heaviest_failed()?).record;
        if record.chainwork <= lead {
            return None;
        }
        // An operator may have invalidated several blocks of the chain; the lowest one is reported.
        let causes = successors(failure(record), |(_, at)| {
            let parent = self.tree.entry(self.tree.find(*at)?).parent?;
            failure(&self.tree.entry(parent).record)
        });
        let (code, at) = causes.last()?;
        Some(HeavierInvalidChain {
            hash: record.hash,
            height: record.height,
            at,
            code: code.to_owned(),
        })
    }
}

/// Returns the code of a failed block, and the block that caused the failure.
fn failure(record: &HeaderRecord) -> Option<(&str, BlockHash)> {
    match &record.status {
        BlockStatus::Failed { code, at } => Some((code, *at)),
        _ => None,
    }
}
