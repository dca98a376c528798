//! A snapshot of the chain's state for readers.

use synod_engine::FinalBlock;
use synod_primitives::{BlockHash, CompactTarget, Header, Height, Work};
use synod_sync::{Ranking, Tip};

use super::{Chain, EntryId, HeavierInvalidChain, NeedsTrust, UnknownRules};

/// Where the active chain ends, and what an operator should know of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChainView {
    /// The height of the tip.
    pub height: Height,
    /// The tip.
    pub hash: BlockHash,
    /// Its header.
    pub header: Header,
    /// The work of the chain.
    pub chainwork: Work,
    /// The median time of the last 11 blocks.
    pub median_time: u32,
    /// The target of the tip.
    pub bits: CompactTarget,
    /// Rules that others follow and this node does not know.
    pub unknown_rules: UnknownRules,
    /// A chain of much more work that breaks a rule here.
    pub heavier_invalid: Option<HeavierInvalidChain>,
    /// The last final block.
    pub finalized: Option<FinalBlock>,
    /// Why the node does not sync, if it does not.
    pub needs_trust: Option<NeedsTrust>,
    /// How the engine ranks the tips that peers claim.
    pub ranking: Ranking,
}

impl ChainView {
    /// Returns the tip as peers compare it.
    #[must_use]
    pub fn tip(&self) -> Tip {
        Tip {
            hash: self.hash,
            height: self.height,
            chainwork: self.chainwork,
        }
    }
}

impl Chain {
    /// Returns what readers may see of the chain.
    #[must_use]
    pub fn view(&self) -> ChainView {
        self.view_at(self.tree.tip())
    }

    /// Returns what readers may see of the chain as storage has it.
    pub(crate) fn stored_view(&self) -> ChainView {
        self.view_at(self.storage.tip())
    }

    fn view_at(&self, tip: EntryId) -> ChainView {
        let record = &self.tree.entry(tip).record;
        ChainView {
            height: record.height,
            hash: record.hash,
            header: record.header,
            chainwork: record.chainwork,
            median_time: self.tree.median_time_past(tip),
            bits: record.header.bits,
            unknown_rules: self.signals.unknown_rules(),
            heavier_invalid: self.heavier_invalid(),
            finalized: self.finality().map(|(block, _)| *block),
            needs_trust: self.needs_trust(),
            ranking: self.ranking(),
        }
    }
}
