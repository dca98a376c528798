//! The mempool in the order of arrival.

use std::sync::Arc;

use synod_primitives::Txid;

use super::derived::{Changes, Update};
use super::{PoolEntry, PoolView};

/// All transactions with their arrival numbers, the oldest first.
#[derive(Debug, Default)]
pub(super) struct ArrivalOrder(Vec<(u64, Txid)>);

impl Update for ArrivalOrder {
    fn updated(&self, _: &PoolView, changes: &Changes<'_>) -> Self {
        let mut removed = Vec::from_iter(changes.removed.iter().map(|entry| entry.arrival));
        removed.sort_unstable();
        let mut order = Vec::with_capacity(self.0.len() + changes.added.len());
        order.extend(
            self.0
                .iter()
                .filter(|it| removed.binary_search(&it.0).is_err())
                .copied(),
        );
        order.extend(
            changes
                .added
                .iter()
                .map(|it| (it.arrival, it.transaction.txid())),
        );
        order.sort_by_key(|it| it.0);
        Self(order)
    }
}

impl PoolView {
    /// Goes through the transactions that arrived before a number, the newest first.
    pub(crate) fn arrived_before(&self, arrival: u64) -> impl Iterator<Item = &Arc<PoolEntry>> {
        let order = &self.arrival_order.get(self).0;
        let earlier = &order[..order.partition_point(|it| it.0 < arrival)];
        earlier.iter().rev().filter_map(|it| self.get(&it.1))
    }
}
