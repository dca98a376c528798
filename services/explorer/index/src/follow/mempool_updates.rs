//! Changes of the node's mempool that the view does not show yet.

use std::collections::HashMap;

use synod_primitives::Txid;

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

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Takes out what is to be done, of each transaction by its last event alone.
    pub(super) fn take(&mut self) -> PendingChanges {
        let updates = std::mem::take(&mut self.0);
        let last: HashMap<Txid, usize> = (0..)
            .zip(&updates)
            .map(|(index, (txid, _))| (*txid, index))
            .collect();
        let mut changes = PendingChanges::default();
        for (index, (txid, change)) in updates.into_iter().enumerate() {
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
    fn the_last_event_of_a_transaction_counts() {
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
        };
        assert_eq!(updates.take(), changes);
        assert!(updates.is_empty());
    }
}
