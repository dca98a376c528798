//! The data of one storage transaction, and the data that a node loads at startup.

use bytes::Bytes;
use synod_primitives::{BlockHash, Header, Height, OutPoint, Work};

use crate::Coin;

/// The validation status of a block, in the order of validation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BlockStatus {
    /// Only the header is stored; it is valid at its height.
    HeaderOnly,
    /// The block is stored and has passed every check that needs no coins.
    Stored,
    /// The block was connected once, so its scripts and amounts are valid, and its undo data is
    /// stored (except at height 0).
    Valid,
    /// The block or an ancestor is invalid.
    Failed {
        /// Core's reject string.
        code: String,
        /// The block that breaks the rule: this one or an ancestor.
        at: BlockHash,
    },
}

impl BlockStatus {
    /// Returns whether the block or an ancestor breaks a rule.
    #[must_use]
    #[inline]
    pub fn is_failed(&self) -> bool {
        matches!(self, Self::Failed { .. })
    }

    /// Returns whether the block's transactions are stored and no rule is known to be broken.
    #[must_use]
    #[inline]
    pub fn has_block(&self) -> bool {
        matches!(self, Self::Stored | Self::Valid)
    }
}

/// A header with its position in the block tree and its validation status.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeaderRecord {
    /// The block's hash.
    pub hash: BlockHash,
    /// The header.
    pub header: Header,
    /// Its height.
    pub height: Height,
    /// The work of all blocks up to it.
    pub chainwork: Work,
    /// The validation status.
    pub status: BlockStatus,
    /// The number of blocks that this node received before it.
    pub arrival: u64,
    /// The number of transactions; zero while only the header is there.
    pub transaction_count: u32,
}

/// A change of the active chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChainChange {
    /// The last block that both chains have; `None` when the chain is written from height 0.
    pub fork: Option<(Height, BlockHash)>,
    /// The hashes of the blocks above the fork on the new chain, lowest first.
    pub connected: Vec<BlockHash>,
}

/// Changes to the coins table, after which it is up to date with `tip`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CoinsFlush {
    /// The block whose coins these are.
    pub tip: BlockHash,
    /// Coins to insert or replace, sorted by outpoint.
    pub inserts: Vec<(OutPoint, Coin)>,
    /// Coins to delete, sorted by outpoint; deleting an absent one is no error.
    pub deletes: Vec<OutPoint>,
}

/// Whether a commit must survive a power cut before it returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Durability {
    /// On the disk when the call returns.
    #[default]
    Synced,
    /// Ordered and safe against a process crash at once; on disk with the next synced commit at the
    /// latest.
    Deferred,
}

/// Changes that become visible together or not at all.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batch {
    /// Headers to insert or update, parents before children.
    pub headers: Vec<HeaderRecord>,
    /// The engine's proofs of those headers that have one, in the order of the headers; a header
    /// that is updated without its proof loses it.
    pub proofs: Vec<(BlockHash, Bytes)>,
    /// Blocks to insert, raw; their headers are stored or in this batch.
    pub blocks: Vec<(BlockHash, Bytes)>,
    /// Undo data to insert.
    pub undo: Vec<(BlockHash, Bytes)>,
    /// A change of the active chain.
    pub chain: Option<ChainChange>,
    /// Coins to write.
    pub coins: Option<CoinsFlush>,
    /// The engine's records, which replace the previous ones.
    pub engine_records: Option<Bytes>,
    /// The engine's state at a final block, which replaces the previous one.
    pub engine_state: Option<Bytes>,
    /// When the call may return.
    pub durability: Durability,
}

impl Batch {
    /// Returns whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.headers.is_empty()
            && self.blocks.is_empty()
            && self.undo.is_empty()
            && self.chain.is_none()
            && self.coins.is_none()
            && self.engine_records.is_none()
            && self.engine_state.is_none()
    }
}

/// What a node loads at startup.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StoredChain {
    /// The last block of the active chain; `None` in a new store.
    pub tip: Option<(Height, BlockHash)>,
    /// The block that the coins table is up to date with; `None` in a new store.
    pub coins_tip: Option<BlockHash>,
    /// The engine's records, as they were written last.
    pub engine_records: Option<Bytes>,
    /// The engine's state at a final block, as it was written last.
    pub engine_state: Option<Bytes>,
    /// Blocks and undo data below this height may have been removed.
    pub pruned_below: Height,
}
