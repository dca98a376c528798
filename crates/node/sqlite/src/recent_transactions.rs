//! The newest part of the transaction index, in memory.
//!
//! Ids are random, so each block would rewrite pages all over the index in a commit of its own.
//! Buffering many blocks writes each page once. What a crash loses is indexed again at the next
//! start.

use std::collections::HashMap;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use synod_primitives::{BlockHash, Txid};

use crate::changes::{TransactionLocation, TransactionsFlush};

/// The maximum number of buffered transactions; the chain thread waits while they are written.
const MAX_TRANSACTIONS: usize = 8192;
/// The maximum number of buffered changes, each of one or a few blocks; a start after a crash
/// indexes them again.
const MAX_CHANGES: usize = 200;
/// The maximum number of buffered transactions while the index catches up: about 10 MB.
const MAX_BACKLOG: usize = 57_000;

/// The locations of transactions in blocks above the tip of the stored index.
#[derive(Debug, Default)]
pub(crate) struct RecentTransactions(RwLock<Unwritten>);

#[derive(Debug, Default)]
struct Unwritten {
    tip: Option<BlockHash>,
    changes: usize,
    locations: HashMap<Txid, TransactionLocation>,
}

impl RecentTransactions {
    /// Returns the last block whose transactions are here; `None` when all are in the database.
    pub(crate) fn tip(&self) -> Option<BlockHash> {
        self.read().tip
    }

    pub(crate) fn location(&self, txid: Txid) -> Option<TransactionLocation> {
        self.read().locations.get(&txid).copied()
    }

    /// Buffers a change that only inserts, if it fits; returns whether it did. `has_more` means that the next
    /// one follows at once.
    pub(crate) fn try_add(&self, flush: &TransactionsFlush, has_more: bool) -> bool {
        let mut unwritten = self.write();
        let count = unwritten.locations.len() + flush.inserts.len();
        let has_room = if has_more {
            count <= MAX_BACKLOG
        } else {
            unwritten.changes < MAX_CHANGES && count <= MAX_TRANSACTIONS
        };
        if !has_room || !flush.deletes.is_empty() {
            return false;
        }
        unwritten.tip = Some(flush.tip);
        unwritten.changes += 1;
        unwritten.locations.extend(flush.inserts.iter().copied());
        true
    }

    /// Returns the buffer as a single change.
    pub(crate) fn to_flush(&self) -> Option<TransactionsFlush> {
        let unwritten = self.read();
        let mut inserts: Vec<_> = unwritten.locations.iter().map(|(k, v)| (*k, *v)).collect();
        inserts.sort_unstable_by_key(|(txid, _)| *txid);
        Some(TransactionsFlush {
            tip: unwritten.tip?,
            inserts,
            deletes: Vec::new(),
        })
    }

    /// Clears the buffer.
    ///
    /// Correctness: it is committed before, and readers look here first, so none of them misses a transaction.
    pub(crate) fn clear(&self) {
        *self.write() = Unwritten::default();
    }

    fn read(&self) -> RwLockReadGuard<'_, Unwritten> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Unwritten> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}
