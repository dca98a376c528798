//! Block templates: entries by ancestor fee rate, parents before children.
//!
//! Entries are indexed by ancestor fee rate, so selection costs time proportional to the block, not to the
//! mempool. The next block is cached and updated incrementally.

mod builder;
mod next;
mod packages;
mod projected;

pub(crate) use next::NextBlock;
pub(crate) use packages::PackageKey;

pub use projected::{FeeEstimates, HistogramBin, MAX_PROJECTED_BLOCKS, ProjectedBlock};

use std::sync::Arc;

use synod_ledger::MAX_BLOCK_SIGOP_COST;
use synod_primitives::{Amount, Height, Transaction, Weight};

use crate::fee_rate::FeeRate;
use crate::pool::Mempool;
use builder::Builder;

/// The limits of a template, and its position in the chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TemplateLimits {
    /// The maximum weight of the block.
    pub max_weight: u64,
    /// The weight reserved for the header, the transaction count and the coinbase.
    pub reserved_weight: u64,
    /// The maximum cost of the block's signature operations.
    pub max_sigop_cost: u64,
    /// The signature operation cost reserved for the coinbase.
    pub reserved_sigop_cost: u64,
    /// The minimum fee rate of a transaction with its ancestors.
    pub min_fee_rate: FeeRate,
    /// The block's height.
    pub height: Height,
    /// The parent's median time past (BIP113).
    pub median_time: u32,
}

impl TemplateLimits {
    /// Returns Bitcoin Core 28's limits, with all of a block's weight.
    #[must_use]
    pub const fn new(height: Height, median_time: u32) -> Self {
        Self {
            max_weight: Weight::MAX_BLOCK.0,
            reserved_weight: 4_000,
            max_sigop_cost: MAX_BLOCK_SIGOP_COST,
            reserved_sigop_cost: 400,
            min_fee_rate: FeeRate::from_sat_per_kvb(1_000),
            height,
            median_time,
        }
    }
}

/// The transactions of a block after its coinbase.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Template {
    /// The transactions, parents before children.
    pub transactions: Vec<TemplateTransaction>,
    /// Their fees.
    pub fees: Amount,
    /// Their weight, without what is reserved.
    pub weight: u64,
    /// The cost of their signature operations, without what is reserved.
    pub sigop_cost: u64,
}

/// A transaction of a template.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TemplateTransaction {
    /// The transaction.
    pub transaction: Arc<Transaction>,
    /// Its fee.
    pub fee: Amount,
    /// Its weight.
    pub weight: u64,
    /// The cost of its signature operations.
    pub sigop_cost: u64,
}

impl Mempool {
    /// Returns the limits of [`TemplateLimits::new`], with the policy's minimum fee rate for blocks.
    #[must_use]
    pub const fn template_limits(&self, height: Height, median_time: u32) -> TemplateLimits {
        TemplateLimits {
            min_fee_rate: self.policy.block_min_fee,
            ..TemplateLimits::new(height, median_time)
        }
    }

    /// Chooses the transactions of the next block as [`Mempool::build_template`] does, and keeps
    /// what it found for the next time.
    #[must_use]
    pub fn next_block(&mut self, limits: &TemplateLimits) -> Template {
        let touched = self.graph.take_touched();
        let kept = self.next_block.update(&self.graph, &touched, limits);
        kept.unwrap_or_else(|| self.build_template(limits))
    }

    /// Selects the next block's transactions greedily by ancestor fee rate, excluding ancestors already selected.
    #[must_use]
    pub fn build_template(&self, limits: &TemplateLimits) -> Template {
        let filled = Builder::new(&self.graph).fill(limits);
        let mut fees_sat: i64 = 0;
        let transactions = filled.placed.iter().map(|placed| {
            let entry = self.graph.entry(placed.slot);
            let cost = entry.cost();
            // Correctness: an entry's fee comes out of coins that exist, and no two entries
            // spend the same, so all fees together stay in the money range.
            fees_sat = fees_sat.saturating_add(cost.fee.sat());
            TemplateTransaction {
                transaction: Arc::clone(entry.transaction()),
                fee: cost.fee,
                weight: cost.weight,
                sigop_cost: cost.sigop_cost,
            }
        });
        Template {
            transactions: transactions.collect(),
            fees: Amount::from_sat(fees_sat),
            weight: filled.weight,
            sigop_cost: filled.sigop_cost,
        }
    }
}
