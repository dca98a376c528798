//! The transactions that entered the mempool last.
//!
//! An event names a transaction, which may be replaced or evicted before a reader fetches it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use synod_node_core::{Event, Node};
use synod_primitives::{Transaction, Txid};

use super::ChainHandle;
use crate::locks::{lock, read};

/// The most transactions that are kept, and the most bytes; the oldest are dropped.
const MAX_COUNT: usize = 5_000;
const MAX_BYTES: usize = 2 << 20;

/// The transactions, oldest first, and their size; clones share them.
#[derive(Clone, Default)]
pub(super) struct RecentTransactions(Arc<Mutex<(VecDeque<Arc<Transaction>>, usize)>>);

impl RecentTransactions {
    /// Keeps the transactions that these events announce.
    pub(super) fn record(&self, events: &[Event], node: &Node) {
        let mempool = node.mempool();
        let mempool = read(&mempool);
        let (kept, bytes) = &mut *lock(&self.0);
        let added = events.iter().filter_map(|event| match event {
            Event::TransactionAdded { txid, .. } => mempool.find(txid),
            _ => None,
        });
        for entry in added {
            *bytes += entry.transaction().size();
            kept.push_back(Arc::clone(entry.transaction()));
            while kept.len() > MAX_COUNT || *bytes > MAX_BYTES {
                *bytes -= kept.pop_front().map_or(0, |it| it.size());
            }
        }
    }
}

impl ChainHandle {
    /// Finds a transaction that entered the mempool recently, whether or not it is still there.
    #[must_use]
    pub fn recent_transaction(&self, txid: Txid) -> Option<Arc<Transaction>> {
        let (kept, _) = &*lock(&self.flags.recent.0);
        kept.iter().rfind(|it| it.txid() == txid).cloned()
    }
}
