//! Whether a node is behind its peers. The peer protocol and the simulator both decide it here.
//!
//! Depends on primitives only; knows nothing of connections, clocks or the block tree.

mod claim;

use synod_primitives::{BlockHash, Height, Work};

pub use claim::{Claim, Progress};

/// The tip of a node's active chain. Nothing in a peer's tip is verified.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tip {
    /// Its hash.
    pub hash: BlockHash,
    /// Its height.
    pub height: Height,
    /// The work of the chain.
    pub chainwork: Work,
}

/// How a consensus engine ranks a chain of which only the tip is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ranking {
    /// The most work wins.
    Work,
    /// Only decided blocks are connected, so the greatest height wins.
    Height,
    /// Votes decide, which a tip does not show. A greater height counts only while the node comes closer to it.
    Votes,
}

impl Ranking {
    /// Returns whether one tip claims to be ahead of another.
    #[must_use]
    pub fn is_ahead(self, tip: &Tip, other: &Tip) -> bool {
        match self {
            Self::Work => tip.chainwork > other.chainwork,
            Self::Height | Self::Votes => tip.height > other.height,
        }
    }
}
