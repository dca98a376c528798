//! Projects the mempool into future blocks.
//!
//! Transactions are selected as in a block template, by ancestor fee rate.

use std::cmp::Ordering;
use std::collections::{BinaryHeap, HashMap, HashSet};

use synod_primitives::Txid;

use super::entry::PoolEntry;
use super::view::PoolView;
use crate::statistics::{median, percentiles};

/// The space for transactions in a block, in vbytes: a million less the coinbase's thousand.
const BLOCK_VSIZE: u64 = 999_000;
/// Projected blocks; the last one holds all the rest.
const MAX_BLOCKS: usize = 8;
/// Packages that are passed over for lack of space before a block counts as full.
const MAX_DEFERRED: usize = 1000;
/// Width of a bin of the fee histogram, in vbytes.
const BIN_VSIZE: u64 = 50_000;

/// A block that the mempool would make.
#[derive(Clone, PartialEq, Debug)]
pub struct ProjectedBlock {
    /// How many transactions.
    pub tx_count: usize,
    /// Bytes.
    pub size: u64,
    /// Its virtual bytes.
    pub vsize: u64,
    /// The fees of all its transactions.
    pub fees_sat: i64,
    /// Fee rates of its packages in satoshis a vbyte, ascending.
    rates: Vec<f64>,
}

impl ProjectedBlock {
    fn empty() -> Self {
        Self {
            tx_count: 0,
            size: 0,
            vsize: 0,
            fees_sat: 0,
            rates: Vec::new(),
        }
    }

    /// The median fee rate in sat/vB.
    pub fn median_rate(&self) -> f64 {
        median(&self.rates)
    }

    /// Seven fee rates from the lowest to the highest.
    pub fn rate_range(&self) -> Vec<f64> {
        percentiles(&self.rates).to_vec()
    }
}

/// Everything that is derived from one view of the mempool.
#[derive(Clone, Debug)]
pub struct Projection {
    /// The next blocks, in their order.
    pub blocks: Vec<ProjectedBlock>,
    /// Fee rate and virtual size, the highest rate first.
    pub histogram: Vec<(f64, u64)>,
    /// All transactions as miners take them.
    pub order: Vec<Txid>,
    places: HashMap<Txid, ProjectedPosition>,
}

/// Where a transaction would be mined.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ProjectedPosition {
    /// The projected block, from 0.
    pub block: usize,
    /// The virtual bytes before it in that block.
    pub vsize_before: u64,
    /// The fee rate in satoshis a vbyte of the package that it would be mined with.
    pub rate: f64,
}

impl Projection {
    /// Projects the blocks of a view.
    pub(super) fn of(view: &PoolView) -> Self {
        let mut projection = Self {
            blocks: Vec::new(),
            histogram: histogram(view),
            order: Vec::with_capacity(view.len()),
            places: HashMap::with_capacity(view.len()),
        };
        let mut selection = Selection::new(view);
        while projection.order.len() < view.len() && projection.blocks.len() < MAX_BLOCKS {
            let is_last = projection.blocks.len() + 1 == MAX_BLOCKS;
            let capacity = if is_last { u64::MAX } else { BLOCK_VSIZE };
            projection.push_block(&selection.next_block(capacity));
        }
        projection
    }

    fn push_block(&mut self, transactions: &[(&PoolEntry, f64)]) {
        let mut block = ProjectedBlock::empty();
        for &(entry, rate) in transactions {
            let place = ProjectedPosition {
                block: self.blocks.len(),
                vsize_before: block.vsize,
                rate,
            };
            self.places.insert(entry.transaction.txid(), place);
            self.order.push(entry.transaction.txid());
            block.tx_count += 1;
            block.size += entry.transaction.size() as u64;
            block.vsize += entry.vsize();
            block.fees_sat += entry.fee_sat;
            block.rates.push(rate);
        }
        block.rates.sort_by(f64::total_cmp);
        self.blocks.push(block);
    }

    /// Goes through the transactions of a projected block, from 0, in the order in which miners take them, each with
    /// the fee rate of its package.
    pub fn of_block(&self, index: usize) -> impl Iterator<Item = (&Txid, f64)> {
        let counts = self.blocks.iter().map(|block| block.tx_count);
        let first = counts.take(index).sum();
        let count = self.blocks.get(index).map_or(0, |block| block.tx_count);
        let members = self.order.iter().skip(first).take(count);
        members.map(|txid| (txid, self.places.get(txid).map_or(0.0, |place| place.rate)))
    }

    /// The projected block that a transaction is in, from 0.
    pub fn block_of(&self, txid: &Txid) -> Option<usize> {
        self.place_of(txid).map(|place| place.block)
    }

    /// Where a transaction would be mined.
    pub fn place_of(&self, txid: &Txid) -> Option<ProjectedPosition> {
        self.places.get(txid).copied()
    }
}

fn histogram(view: &PoolView) -> Vec<(f64, u64)> {
    let mut rates: Vec<(f64, u64)> = view
        .entries()
        .map(|entry| (entry.fee_rate(), entry.vsize()))
        .collect();
    rates.sort_by(|a, b| b.0.total_cmp(&a.0));
    let mut histogram = Vec::new();
    let (mut bin, mut last) = (0, 0.0);
    for (rate, vsize) in rates {
        if bin > BIN_VSIZE && rate < last {
            histogram.push((last, bin));
            bin = 0;
        }
        bin += vsize;
        last = rate;
    }
    if bin > 0 {
        histogram.push((last, bin));
    }
    histogram
}

/// A transaction waiting for its turn, with the rate of its package when it was put in.
struct Candidate {
    rate: f64,
    arrival: u64,
    txid: Txid,
}

impl PartialEq for Candidate {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Candidate {}

impl PartialOrd for Candidate {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Candidate {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rate
            .total_cmp(&other.rate)
            .then(other.arrival.cmp(&self.arrival))
    }
}

/// Selects the transactions of one block after another.
struct Selection<'v> {
    view: &'v PoolView,
    /// Has every remaining transaction at its current rate, and may have it at earlier rates too.
    heap: BinaryHeap<Candidate>,
    chosen: HashSet<Txid>,
}

/// A transaction with its ancestors that are not chosen yet.
struct Package<'v> {
    /// Parents first.
    members: Vec<&'v PoolEntry>,
    vsize: u64,
    rate: f64,
}

impl<'v> Selection<'v> {
    fn new(view: &'v PoolView) -> Self {
        let mut selection = Self {
            view,
            heap: BinaryHeap::with_capacity(view.len()),
            chosen: HashSet::with_capacity(view.len()),
        };
        for entry in view.entries() {
            selection.enqueue(entry);
        }
        selection
    }

    fn enqueue(&mut self, entry: &PoolEntry) {
        let txid = entry.transaction.txid();
        let (rate, arrival) = (self.package(txid).rate, entry.arrival);
        self.heap.push(Candidate {
            rate,
            arrival,
            txid,
        });
    }

    /// Takes the best packages that fit into `capacity` vbytes; each transaction comes with the rate of its package.
    fn next_block(&mut self, mut capacity: u64) -> Vec<(&'v PoolEntry, f64)> {
        let (mut block, mut deferred) = (Vec::new(), Vec::new());
        while deferred.len() < MAX_DEFERRED
            && let Some(candidate) = self.heap.pop()
        {
            let Package {
                members,
                vsize,
                rate,
            } = self.package(candidate.txid);
            if members.is_empty() || rate.total_cmp(&candidate.rate).is_ne() {
                continue;
            }
            if vsize > capacity && !block.is_empty() {
                deferred.push(candidate);
                continue;
            }
            capacity = capacity.saturating_sub(vsize);
            self.choose(&members);
            block.extend(members.into_iter().map(|entry| (entry, rate)));
        }
        self.heap.extend(deferred);
        block
    }

    /// Marks a package as chosen, which changes the rates of all its descendants.
    fn choose(&mut self, members: &[&PoolEntry]) {
        let txids = members.iter().map(|entry| entry.transaction.txid());
        self.chosen.extend(txids.clone());
        let (view, mut seen) = (self.view, HashSet::new());
        for descendant in txids.flat_map(|txid| view.descendants(txid)) {
            let txid = descendant.transaction.txid();
            if !self.chosen.contains(&txid) && seen.insert(txid) {
                self.enqueue(&descendant);
            }
        }
    }

    fn package(&self, txid: Txid) -> Package<'v> {
        let mut members: Vec<&'v PoolEntry> = Vec::new();
        let mut seen = HashSet::new();
        // In depth-first postorder, because a reorganization returns parents after their children have arrived.
        let mut stack = vec![(txid, false)];
        while let Some((txid, is_expanded)) = stack.pop() {
            let Some(entry) = self.view.get(&txid) else {
                continue;
            };
            if is_expanded {
                members.push(entry);
            } else if !self.chosen.contains(&txid) && seen.insert(txid) {
                stack.push((txid, true));
                let inputs = entry.transaction.inputs().iter();
                stack.extend(inputs.map(|input| (input.prevout.txid, false)));
            }
        }
        let fees_sat: i64 = members.iter().map(|entry| entry.fee_sat).sum();
        let vsize: u64 = members.iter().map(|entry| entry.vsize()).sum();
        let rate = fees_sat as f64 / vsize.max(1) as f64;
        Package {
            members,
            vsize,
            rate,
        }
    }
}

#[cfg(test)]
mod tests;
