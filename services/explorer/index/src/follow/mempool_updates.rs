//! Changes of the node's mempool that the view does not show yet.

use std::collections::{HashMap, HashSet};

use synod_primitives::{Block, Transaction, Txid};

use crate::index::PoolUpdate;
use crate::node::{Node, NodeError};
use crate::pool::PoolView;

/// Changes that wait at most; past it the whole mempool is compared.
const MAX_UPDATES: usize = 100_000;

/// What the last event says of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum MempoolChange {
    /// It is in the mempool.
    Added,
    /// A block has it.
    Mined,
    /// It is neither in the mempool nor in a block.
    Removed,
}

/// Changes in the order of their events.
#[derive(Default, Debug)]
pub(super) struct MempoolUpdates(Vec<(Txid, MempoolChange)>);

/// What makes the view equal to the mempool after the events.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct PendingChanges {
    /// Parents before their children.
    pub(super) added: Vec<Txid>,
    pub(super) removed: Vec<Txid>,
    /// Those that were added and then removed, in the order of arrival.
    pub(super) short_lived: Vec<Txid>,
}

impl PendingChanges {
    /// Leaves out the changes that a view already reflects.
    pub(super) fn skip_applied(&mut self, pool: &PoolView) {
        self.added.retain(|txid| pool.get(txid).is_none());
        if !self.added.is_empty() {
            // Speed: the index is often ahead of the events, by the blocks that led to this view.
            let mined = pool.delta.blocks.iter().flat_map(Block::transactions);
            let mined: HashSet<Txid> = mined.map(Transaction::txid).collect();
            self.added.retain(|txid| !mined.contains(txid));
        }
        self.short_lived.retain(|txid| pool.get(txid).is_none());
        self.removed.retain(|txid| pool.get(txid).is_some());
    }

    /// Fetches the transactions that are not in `known`, one by one; `None` if there are no changes.
    pub(super) async fn fetch(
        mut self,
        node: &Node,
        mut known: HashMap<Txid, Transaction>,
    ) -> Result<Option<PoolUpdate>, NodeError> {
        if self == Self::default() {
            return Ok(None);
        }
        let mut missing = self.added.clone();
        missing.retain(|txid| !known.contains_key(txid));
        let fetched = node.transactions(&missing).await?;
        known.extend(fetched.into_iter().map(|it| (it.txid(), it)));
        // The others have left the node's mempool since their event.
        missing.retain(|txid| !known.contains_key(txid));
        self.short_lived.extend(missing);
        let added = self
            .added
            .iter()
            .filter_map(|txid| known.remove(txid))
            .collect();
        Ok(Some(PoolUpdate {
            added,
            removed: self.removed,
            short_lived: node.recent_transactions(&self.short_lived).await?,
        }))
    }
}

impl MempoolUpdates {
    /// Notes what an event says; false when too many wait, which are forgotten then.
    pub(super) fn push(&mut self, txid: Txid, change: MempoolChange) -> bool {
        if self.0.len() >= MAX_UPDATES {
            self.0.clear();
            return false;
        }
        self.0.push((txid, change));
        true
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes out what is to be done, for each transaction by its last event.
    pub(super) fn take(&mut self) -> PendingChanges {
        let updates = std::mem::take(&mut self.0);
        let last: HashMap<Txid, usize> = (0..)
            .zip(&updates)
            .map(|(index, (txid, _))| (*txid, index))
            .collect();
        let mut changes = PendingChanges::default();
        let mut arrived = HashSet::new();
        for (index, &(txid, change)) in updates.iter().enumerate() {
            let is_gone = updates[last[&txid]].1 == MempoolChange::Removed;
            if change == MempoolChange::Added && is_gone && arrived.insert(txid) {
                changes.short_lived.push(txid);
            }
            match change {
                _ if last.get(&txid) != Some(&index) => {}
                MempoolChange::Added => changes.added.push(txid),
                MempoolChange::Removed => changes.removed.push(txid),
                MempoolChange::Mined => {}
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_event_of_a_transaction_supersedes_earlier_ones() {
        let [back, mined, new, gone] = [1, 2, 3, 4].map(|tag| Txid::from_bytes([tag; 32]));
        let mut updates = MempoolUpdates::default();
        for (txid, change) in [
            (gone, MempoolChange::Added),
            (mined, MempoolChange::Added),
            (back, MempoolChange::Removed),
            (new, MempoolChange::Added),
            (back, MempoolChange::Added),
            (mined, MempoolChange::Mined),
            (gone, MempoolChange::Removed),
        ] {
            assert!(updates.push(txid, change));
        }
        let changes = PendingChanges {
            added: vec![new, back],
            removed: vec![gone],
            short_lived: vec![gone],
        };
        assert_eq!(updates.take(), changes);
        assert!(updates.is_empty());
    }
}
