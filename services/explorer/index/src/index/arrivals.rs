//! Keeps the order and first-seen times of the mempool's transactions over a restart.

use std::collections::HashMap;

use synod_primitives::{Transaction, Txid};

use super::advance::insert_all;
use crate::pool::PoolView;
use crate::store::{StoreError, WriteTx, Writer};

/// The most transactions that are saved; newer ones count as first seen at the next start.
const MAX_SAVED: usize = 10_000;

/// The position and the time of each transaction that was in the mempool at the last shutdown.
#[derive(Debug, Default)]
pub(super) struct Arrivals(HashMap<Txid, (usize, i64)>);

impl Arrivals {
    pub(super) fn load(writer: &mut Writer) -> Result<Self, StoreError> {
        let saved = writer.begin()?.arrivals()?.into_iter().enumerate();
        Ok(Self(
            saved
                .map(|(position, (txid, seen_at))| (txid, (position, seen_at)))
                .collect(),
        ))
    }

    pub(super) fn save(writer: &mut Writer, view: &PoolView) -> Result<(), StoreError> {
        let mut entries: Vec<_> = view.entries().collect();
        entries.sort_unstable_by_key(|entry| entry.arrival);
        entries.truncate(MAX_SAVED);
        let tx = writer.begin()?;
        tx.set_arrivals(entries.iter().map(|it| (it.transaction.txid(), it.seen_at)))?;
        tx.commit()
    }

    /// Inserts the saved ones among `added` as they first arrived. One that preceded its parent, as after a
    /// reorganization, follows that parent.
    pub(super) fn restore(
        &self,
        tx: &WriteTx<'_>,
        view: &mut PoolView,
        added: &[Transaction],
    ) -> Result<(), StoreError> {
        let mut saved = Vec::new();
        let mut positions: HashMap<Txid, usize> = HashMap::new();
        for transaction in added {
            if let Some(&(own, seen_at)) = self.0.get(&transaction.txid()) {
                let inputs = transaction.inputs().iter();
                let parents =
                    inputs.filter_map(|input| positions.get(&input.prevout.txid).copied());
                let position = parents.fold(own, usize::max);
                positions.insert(transaction.txid(), position);
                saved.push((position, seen_at, transaction));
            }
        }
        // Correctness: the sort is stable, and `added` has parents first.
        saved.sort_by_key(|(position, ..)| *position);
        for (_, seen_at, transaction) in saved {
            insert_all(tx, view, std::slice::from_ref(transaction), seen_at)?;
        }
        Ok(())
    }
}
