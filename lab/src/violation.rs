//! The invariants that every run is checked against.

use synod_primitives::{BlockHash, Height};

use crate::queue::Micros;

/// A violated invariant.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Violation {
    /// Two nodes finalized different blocks at one height.
    #[error("nodes {nodes:?} finalized different blocks at height {height}: {hashes:?}")]
    TwoFinalBlocks {
        /// The height.
        height: Height,
        /// Two of the nodes.
        nodes: [u32; 2],
        /// Their blocks.
        hashes: [BlockHash; 2],
    },
    /// A node reverted a final block.
    #[error("node {node} reverted the final block at height {height}")]
    FinalBlockLeft {
        /// The node.
        node: u32,
        /// The height.
        height: Height,
    },
    /// An honest node was punished or accused of equivocation.
    #[error("node {by} accused an honest node")]
    HonestAccused {
        /// The accusing node.
        by: u32,
    },
    /// A node rejected the block of an honest node.
    #[error("node {by} rejected an honest block: {why}")]
    GoodBlockRefused {
        /// The rejecting node.
        by: u32,
        /// Its reason.
        why: String,
    },
    /// A node accepted the slashing of stake that did not back the offense.
    #[error("node {by} accepted the slashing of stake that did not back the offense")]
    InnocentSlashed {
        /// The accepting node.
        by: u32,
    },
    /// Under the stake amendment, a node would not slash stake that backed the offense.
    #[error("node {by} refused the slashing of stake that backed the offense")]
    LiableSpared {
        /// The refusing node.
        by: u32,
    },
    /// A block did not add exactly its subsidy to the sum of all outputs, burned ones included.
    #[error("the block at height {height} does not conserve the supply")]
    SupplyChanged {
        /// The height.
        height: Height,
    },
    /// Payments are not final long after the network has healed.
    #[error("{open} payments are not final {waited_s} s after the last fault")]
    Stuck {
        /// The number of payments that are not final.
        open: usize,
        /// The time waited for them.
        waited_s: u64,
    },
}

impl Violation {
    /// Returns the stable code of this kind of violation.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::TwoFinalBlocks { .. } => "two-final-blocks",
            Self::FinalBlockLeft { .. } => "final-block-left",
            Self::HonestAccused { .. } => "honest-accused",
            Self::GoodBlockRefused { .. } => "good-block-refused",
            Self::InnocentSlashed { .. } => "innocent-slashed",
            Self::LiableSpared { .. } => "liable-spared",
            Self::SupplyChanged { .. } => "supply-changed",
            Self::Stuck { .. } => "stuck",
        }
    }
}

/// A violation and its time.
pub type Broken = (Micros, Violation);
