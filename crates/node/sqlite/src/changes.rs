//! Data that the store keeps in addition to the node core's: the transaction index and metadata.

use bytes::Bytes;
use synod_primitives::{BlockHash, Height, Txid};

/// The position of a transaction in a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionLocation {
    /// The block.
    pub block: BlockHash,
    /// The position of its first byte in the raw block.
    pub offset: u32,
    /// Its length in bytes, with witness.
    pub length: u32,
}

/// Changes to the transaction index, after which it is up to date with `tip`.
///
/// Deletes are applied first, so a transaction that is in both branches of a reorganization may be
/// in both lists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionsFlush {
    /// The last block whose transactions are in the index.
    pub tip: BlockHash,
    /// Transactions to insert or replace, sorted by id.
    pub inserts: Vec<(Txid, TransactionLocation)>,
    /// Transactions to delete, sorted by id; an absent one is no error.
    pub deletes: Vec<Txid>,
}

/// Changes of the store's own data, written in one transaction with a
/// [`Batch`](synod_storage::Batch).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StoreChanges {
    /// Rows of the transaction index to write.
    pub transactions: Option<TransactionsFlush>,
    /// Records to set, or with `None` to delete, by name.
    pub records: Vec<(&'static str, Option<Bytes>)>,
    /// Records that blocks and undo data below this height are pruned.
    pub pruned_below: Option<Height>,
}

impl StoreChanges {
    /// Returns whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.transactions.is_none() && self.records.is_empty() && self.pruned_below.is_none()
    }
}
