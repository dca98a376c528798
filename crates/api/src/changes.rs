//! The explorer's change feed: `GET /api/changes`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::node::BlockRef;
use crate::sync::SyncBlock;
use crate::{HashHex, HexBytes};

/// Consecutive changes of the explorer's chain and mempool.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ChainChanges {
    /// The changes, oldest first.
    pub changes: Vec<ChainChange>,
    /// The state after them, and the value of `after` in the next request.
    pub state: String,
    /// Whether later changes did not fit into this response.
    pub has_more: bool,
    /// With `fees=true`: the fee rate for confirmation within six blocks, in sat/vB. Absent while there is no estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<f64>)]
    pub fee_rate_sat_vb: Option<serde_json::Number>,
}

/// The difference between two consecutive states of the explorer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ChainChange {
    /// The state after it, as in `GET /api/state`.
    pub state: String,
    /// The tip before it.
    pub previous_tip: BlockRef,
    /// The tip after it.
    pub tip: BlockRef,
    /// In a reorganization, the height above which all blocks were disconnected.
    pub fork_height: Option<u32>,
    /// The height of the last final block, if there is one.
    pub final_height: Option<u32>,
    /// The connected blocks, lowest first.
    pub blocks: Vec<ChangeBlock>,
    /// Transactions that entered the mempool, also from disconnected blocks, parents before children.
    pub added: Vec<HexBytes>,
    /// Transactions that left the mempool or a disconnected block, and are not in `blocks`.
    pub removed: Vec<HashHex>,
    /// Transactions that entered and left the node's mempool before the explorer could show them.
    pub short_lived: Vec<HexBytes>,
}

impl ChainChange {
    /// Creates a change without blocks and transactions.
    pub fn new(state: String, previous_tip: BlockRef, tip: BlockRef) -> Self {
        Self {
            state,
            previous_tip,
            tip,
            fork_height: None,
            final_height: None,
            blocks: Vec::new(),
            added: Vec::new(),
            removed: Vec::new(),
            short_lived: Vec::new(),
        }
    }
}

/// A block that joined the active chain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ChangeBlock {
    /// The block.
    pub block: SyncBlock,
    /// All its transactions.
    pub transactions: Vec<HexBytes>,
}

impl ChangeBlock {
    /// Creates a block with its transactions.
    pub fn new(block: SyncBlock, transactions: Vec<HexBytes>) -> Self {
        Self {
            block,
            transactions,
        }
    }
}
