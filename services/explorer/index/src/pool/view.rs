//! An immutable state of the mempool, with the chain tip that it belongs to.

use std::sync::Arc;

use synod_primitives::{OutPoint, Transaction, Txid};

use super::arrival_order::ArrivalOrder;
use super::derived::Derived;
use super::entry::PoolEntry;
use super::histogram::FeeHistogram;
use super::lookup::PoolLookup;
use super::project::Projection;
use super::script_entries::{PoolSums, ScriptEntries};
use super::sharded::SharedMap;
use super::writes::PoolWrites;
use crate::feed::Delta;
use crate::store::Tip;

/// Transactions that [`PoolView::recent`] remembers.
const RECENT: usize = 16;

/// One state of the mempool. Copies are cheap; a change is a change of a copy.
#[derive(Debug, Default)]
pub struct PoolView {
    /// The last block of the index that this view belongs to.
    pub tip: Option<Tip>,
    /// The height of the last block up to that tip that is known to be final.
    pub final_height: Option<u32>,
    /// Grows with every change.
    pub sequence: u64,
    /// The changes since this view was copied.
    pub(crate) delta: Delta,
    pub(super) entries: SharedMap<Txid, Arc<PoolEntry>>,
    by_script: SharedMap<[u8; 32], Arc<ScriptEntries>>,
    spenders: SharedMap<OutPoint, (Txid, u32)>,
    pub(crate) writes: PoolWrites,
    pub(crate) lookup: PoolLookup,
    recent: Vec<Txid>,
    /// Those that left without a block since tracking was requested, the newest last.
    left: Vec<Arc<PoolEntry>>,
    arrivals: u64,
    vsize: u64,
    /// Virtual bytes of all that ever arrived.
    arrived_vsize: u64,
    fees_sat: i64,
    projection: Derived<Projection>,
    histogram: Derived<FeeHistogram>,
    pub(super) arrival_order: Derived<ArrivalOrder>,
}

impl Clone for PoolView {
    /// Copies the state; derived data is updated on demand.
    fn clone(&self) -> Self {
        Self {
            tip: self.tip,
            final_height: self.final_height,
            sequence: self.sequence,
            delta: Delta::default(),
            entries: self.entries.clone(),
            by_script: self.by_script.clone(),
            spenders: self.spenders.clone(),
            writes: self.writes.clone(),
            lookup: self.lookup.clone(),
            recent: self.recent.clone(),
            left: self.left.clone(),
            arrivals: self.arrivals,
            vsize: self.vsize,
            arrived_vsize: self.arrived_vsize,
            fees_sat: self.fees_sat,
            projection: self.projection.for_copy(),
            histogram: self.histogram.for_copy(),
            arrival_order: self.arrival_order.for_copy(),
        }
    }
}

impl PoolView {
    /// An empty mempool on a tip.
    pub fn at(tip: Option<Tip>) -> Self {
        Self {
            tip,
            ..Self::default()
        }
    }

    /// Returns an empty mempool on a tip, as the next view. The change feed has a gap before it.
    pub(crate) fn restart_at(&self, tip: Option<Tip>, final_height: Option<u32>) -> Self {
        let mut view = Self {
            tip,
            final_height,
            sequence: self.sequence + 1,
            arrived_vsize: self.arrived_vsize,
            ..Self::default()
        };
        view.delta.is_incomplete = true;
        view
    }

    /// The number of transactions.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether there is no transaction.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The sum of the virtual sizes.
    pub fn vsize(&self) -> u64 {
        self.vsize
    }

    /// The sum of the virtual sizes of all that arrived since the start.
    pub(crate) fn arrived_vsize(&self) -> u64 {
        self.arrived_vsize
    }

    /// The sum of the fees.
    pub fn fees_sat(&self) -> i64 {
        self.fees_sat
    }

    /// Finds a transaction.
    pub fn get(&self, txid: &Txid) -> Option<&Arc<PoolEntry>> {
        self.entries.get(txid)
    }

    /// Finds the input that spends an output.
    pub fn spender(&self, outpoint: &OutPoint) -> Option<(Txid, u32)> {
        self.spenders.get(outpoint).copied()
    }

    /// Goes through all transactions in no order.
    pub fn entries(&self) -> impl Iterator<Item = &Arc<PoolEntry>> {
        self.entries.values()
    }

    /// Goes through the transactions of a script in the order of arrival.
    pub fn of_script(&self, script: &[u8; 32]) -> impl DoubleEndedIterator<Item = &Arc<PoolEntry>> {
        let ids = self.by_script.get(script).map(|it| &it.ids);
        ids.into_iter()
            .flatten()
            .filter_map(|(_, txid)| self.entries.get(txid))
    }

    /// Sums up the transactions of a script.
    pub fn sums_of(&self, script: &[u8; 32]) -> PoolSums {
        self.by_script
            .get(script)
            .map(|it| it.sums)
            .unwrap_or_default()
    }

    /// Lists the transactions that another view lacks, in no order. It costs little if the views differ little.
    pub fn entries_not_in(&self, other: &Self) -> Vec<&Arc<PoolEntry>> {
        let mut entries = self.entries.values_not_in(&other.entries);
        entries.retain(|entry| other.get(&entry.transaction.txid()).is_none());
        entries
    }

    /// Lists the ids that are displayed with some bytes first.
    pub(crate) fn txids_beginning_with(&self, head: &[u8]) -> Vec<Txid> {
        let txids = self.entries.keys_in_shard_of(head).copied();
        txids
            .filter(|txid| crate::terms::reversed(txid.to_bytes()).starts_with(head))
            .collect()
    }

    /// Lists the hashes of scripts that begin with some bytes.
    pub(crate) fn scripts_beginning_with(&self, head: &[u8]) -> Vec<[u8; 32]> {
        let hashes = self.by_script.keys_in_shard_of(head).copied();
        hashes.filter(|hash| hash.starts_with(head)).collect()
    }

    /// Lists the transactions that arrived last, the newest first.
    pub fn recent(&self) -> impl Iterator<Item = &Arc<PoolEntry>> {
        self.recent
            .iter()
            .rev()
            .filter_map(|txid| self.entries.get(txid))
    }

    /// Takes out those that left without a block since the last call, the newest last.
    pub(crate) fn take_left(&mut self) -> Vec<Arc<PoolEntry>> {
        std::mem::take(&mut self.left)
    }

    /// Returns the blocks that the mempool would make, worked out once per view.
    pub fn projection(&self) -> &Arc<Projection> {
        self.projection.get(self)
    }

    /// Returns the virtual bytes at each fee rate, worked out once per view.
    pub fn histogram(&self) -> &FeeHistogram {
        self.histogram.get(self)
    }

    /// Adds a transaction; one that is there already stays as it is. Transactions that spend the
    /// same outputs leave: the node has replaced them.
    pub fn insert(&mut self, mut entry: PoolEntry) {
        let txid = entry.transaction.txid();
        if self.entries.get(&txid).is_some() {
            return;
        }
        self.remove_conflicts(&entry.transaction);
        self.arrivals += 1;
        entry.arrival = self.arrivals;
        for (vin, input) in (0..).zip(entry.transaction.inputs()) {
            self.spenders.insert(input.prevout, (txid, vin));
        }
        for (script, effect) in entry.scripts.iter().zip(self.effects(&entry)) {
            // Speed: taken out of the map, the set is copied once per view and not for each transaction.
            let mut shared = self.by_script.remove(script).unwrap_or_default();
            let entries = Arc::make_mut(&mut shared);
            entries.ids.insert((entry.arrival, txid));
            entries.sums.apply(effect, 1);
            self.by_script.insert(*script, shared);
        }
        self.lookup.set(&entry, true);
        if let Some(write) = &entry.write {
            self.writes.insert(entry.arrival, write);
        }
        self.vsize += entry.vsize();
        self.arrived_vsize += entry.vsize();
        self.fees_sat += entry.fee_sat;
        let entry = Arc::new(entry);
        self.delta.added.push(Arc::clone(&entry));
        self.entries.insert(txid, entry);
        self.recent.retain(|known| *known != txid);
        self.recent.push(txid);
        if self.recent.len() > RECENT {
            self.recent.remove(0);
        }
        self.changed();
    }

    /// Takes out a transaction that no block holds; those that spend its outputs stay until they are
    /// taken out too.
    pub fn remove(&mut self, txid: &Txid) -> bool {
        let Some(entry) = self.take_out(txid) else {
            return false;
        };
        self.left.push(entry);
        self.delta.removed.push(*txid);
        true
    }

    /// Records a transaction that has already left the node's mempool again.
    pub(crate) fn record_short_lived(&mut self, entry: PoolEntry) {
        let entry = Arc::new(entry);
        self.delta.short_lived.push(Arc::clone(&entry));
        self.left.push(entry);
        self.changed();
    }

    fn take_out(&mut self, txid: &Txid) -> Option<Arc<PoolEntry>> {
        let entry = self.entries.remove(txid)?;
        for input in entry.transaction.inputs() {
            if self
                .spenders
                .get(&input.prevout)
                .is_some_and(|(spender, _)| spender == txid)
            {
                self.spenders.remove(&input.prevout);
            }
        }
        for (script, effect) in entry.scripts.iter().zip(self.effects(&entry)) {
            self.forget_script(script, (entry.arrival, *txid), effect);
        }
        self.lookup.set(&entry, false);
        if let Some(write) = &entry.write {
            self.writes.remove(entry.arrival, write);
        }
        self.vsize -= entry.vsize();
        self.fees_sat -= entry.fee_sat;
        self.recent.retain(|known| known != txid);
        self.changed();
        Some(entry)
    }

    fn forget_script(&mut self, script: &[u8; 32], id: (u64, Txid), effect: PoolSums) {
        let Some(mut shared) = self.by_script.remove(script) else {
            return;
        };
        let entries = Arc::make_mut(&mut shared);
        entries.ids.remove(&id);
        entries.sums.apply(effect, -1);
        if !entries.ids.is_empty() {
            self.by_script.insert(*script, shared);
        }
    }

    /// Takes a confirmed transaction out, and what spends the same outputs as it does.
    pub(crate) fn confirm(&mut self, transaction: &Transaction) {
        self.take_out(&transaction.txid());
        self.remove_conflicts(transaction);
    }

    /// Takes out what spends an output that `transaction` spends, and all that builds on it.
    fn remove_conflicts(&mut self, transaction: &Transaction) {
        for input in transaction.inputs() {
            if let Some((spender, _)) = self.spender(&input.prevout)
                && spender != transaction.txid()
            {
                self.remove_with_descendants(spender);
            }
        }
    }

    fn remove_with_descendants(&mut self, txid: Txid) {
        let mut waiting = vec![txid];
        while let Some(txid) = waiting.pop() {
            if let Some(entry) = self.entries.get(&txid) {
                let outputs = u32::try_from(entry.transaction.outputs().len()).unwrap_or(u32::MAX);
                let children =
                    (0..outputs).filter_map(|vout| self.spender(&OutPoint::new(txid, vout)));
                waiting.extend(children.map(|(child, _)| child));
            }
            self.remove(&txid);
        }
    }

    fn changed(&mut self) {
        self.sequence += 1;
        self.projection.reset();
        self.histogram.reset();
        self.arrival_order.reset();
    }

    /// Sets the height of the last final block.
    pub(crate) fn finalize(&mut self, height: Option<u32>) {
        self.final_height = height;
        self.changed();
    }

    /// Puts the view on another tip.
    pub(crate) fn move_to(&mut self, tip: Tip) {
        self.tip = Some(tip);
        self.changed();
        self.projection.trim(self);
        self.histogram.trim(self);
        self.arrival_order.trim(self);
    }
}

#[cfg(test)]
mod tests;
