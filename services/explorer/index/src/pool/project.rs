//! Projects the mempool into future blocks, by filling them from its ranking.

use std::ops::Range;

use synod_primitives::Txid;

use super::derived::{Changes, Update};
use super::ranking::Ranking;
use super::view::PoolView;
use crate::statistics::{median, percentiles};

/// The space for transactions in a block, in vbytes: a million less the coinbase's thousand.
const BLOCK_VSIZE: u64 = 999_000;
/// Projected blocks; the last one holds all the rest.
const MAX_BLOCKS: u8 = 8;
/// Packages that are passed over for lack of space before a block counts as full.
const MAX_DEFERRED: usize = 1000;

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

/// The blocks that one view of the mempool would make.
#[derive(Debug, Default)]
pub struct Projection {
    /// The next blocks, in their order.
    pub blocks: Vec<ProjectedBlock>,
    /// All transactions as miners take them.
    pub order: Vec<Txid>,
    ranking: Ranking,
    /// For each transaction of the ranking, its block and the virtual bytes before it there.
    places: Vec<Option<(u8, u64)>>,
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

impl Update for Projection {
    fn updated(&self, view: &PoolView, changes: &Changes<'_>) -> Self {
        let ranking = self.ranking.updated(view, changes);
        let mut projection = Self {
            blocks: Vec::new(),
            order: Vec::with_capacity(view.len()),
            places: vec![None; view.len()],
            ranking,
        };
        let (mut next, mut deferred) = (0, Vec::new());
        for number in 0..MAX_BLOCKS {
            if projection.order.len() < view.len() {
                deferred = projection.push_block(view, number, deferred, &mut next);
            }
        }
        projection
    }
}

impl Projection {
    /// Fills a block with packages, which are ranges of the ranking: first those that the last block passed over, then
    /// those from `next` on. Returns the ones that this block passes over.
    fn push_block(
        &mut self,
        view: &PoolView,
        number: u8,
        waiting: Vec<Range<usize>>,
        next: &mut usize,
    ) -> Vec<Range<usize>> {
        let is_last = number + 1 == MAX_BLOCKS;
        let (mut block, mut deferred) = (ProjectedBlock::empty(), Vec::new());
        let mut waiting = waiting.into_iter();
        while deferred.len() < MAX_DEFERRED
            && let Some(package) = waiting.next().or_else(|| self.next_package(next))
        {
            let members = &self.ranking.transactions[package.clone()];
            let vsize: u64 = members.iter().map(|it| u64::from(it.vsize)).sum();
            let fits = is_last || block.tx_count == 0 || block.vsize + vsize <= BLOCK_VSIZE;
            if !fits || (!deferred.is_empty() && self.lacks_parent(view, &package)) {
                deferred.push(package);
                continue;
            }
            for (index, member) in package.zip(members) {
                self.places[index] = Some((number, block.vsize));
                self.order.push(member.txid);
                block.tx_count += 1;
                block.size += u64::from(member.size);
                block.vsize += u64::from(member.vsize);
                block.fees_sat += member.fee_sat;
                block.rates.push(member.rate);
            }
        }
        // Speed: reversed, the rates are nearly sorted.
        block.rates.reverse();
        block.rates.sort_by(f64::total_cmp);
        self.blocks.push(block);
        deferred.extend(waiting);
        deferred
    }

    /// Returns the package that begins at `next`, and moves that past it.
    fn next_package(&self, next: &mut usize) -> Option<Range<usize>> {
        let start = *next;
        let others = self.ranking.transactions.get(start + 1..)?.iter();
        *next += 1 + others.take_while(|it| it.continues_package).count();
        Some(start..*next)
    }

    /// Returns whether a package spends from one that was passed over.
    fn lacks_parent(&self, view: &PoolView, package: &Range<usize>) -> bool {
        let members = self.ranking.transactions[package.clone()].iter();
        let entries = members.filter_map(|it| view.get(&it.txid));
        entries
            .flat_map(|entry| entry.transaction.inputs())
            .filter_map(|input| self.ranking.index_of(&input.prevout.txid))
            .any(|index| index < package.start && self.places[index].is_none())
    }

    /// Goes through the transactions of a projected block, from 0, in the order in which miners take them, each with
    /// the fee rate of its package.
    pub fn of_block(&self, index: usize) -> impl Iterator<Item = (&Txid, f64)> {
        let counts = self.blocks.iter().map(|block| block.tx_count);
        let first = counts.take(index).sum();
        let count = self.blocks.get(index).map_or(0, |block| block.tx_count);
        let members = self.order.iter().skip(first).take(count);
        members.map(|txid| (txid, self.place_of(txid).map_or(0.0, |place| place.rate)))
    }

    /// The projected block that a transaction is in, from 0.
    pub fn block_of(&self, txid: &Txid) -> Option<usize> {
        self.place_of(txid).map(|place| place.block)
    }

    /// Where a transaction would be mined.
    pub fn place_of(&self, txid: &Txid) -> Option<ProjectedPosition> {
        let index = self.ranking.index_of(txid)?;
        let (block, vsize_before) = self.places[index]?;
        Some(ProjectedPosition {
            block: block.into(),
            vsize_before,
            rate: self.ranking.transactions[index].rate,
        })
    }
}

#[cfg(test)]
mod tests;
