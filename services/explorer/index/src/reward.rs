//! What each output of a coinbase is, what its block earned, and for whom.
//!
//! All statements, totals, rankings and pages follow this module. SQL and wallets get its result as an [`Allocation`].

use std::cmp::Reverse;
use std::ops::Range;

use synod_api::node::{Allocation, Issuance};
use synod_primitives::{Amount, Transaction, TxOut};
use synod_seal::PoolRecord;

/// What a coinbase output is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// A first balance or a founder's allocation, which is not income.
    FirstBalance,
    /// Subsidy and fees of its own block.
    BlockReward,
    /// Rewards that have accrued in earlier blocks.
    PoolPayment,
}

/// Locates the first balances and the allocation. `first_coinbase` has the outputs of block 1, which a miner arranges freely;
/// they are not needed where the founders have made that block.
pub(crate) fn locate(issuance: &Issuance, first_coinbase: &[TxOut]) -> Option<Allocation> {
    let (mut allocation, count) = (Allocation::default(), issuance.balances.len());
    allocation.last_height = issuance.allocation_height;
    if allocation.last_height == 0 && count > 0 {
        let first = first_coinbase.windows(count).position(|outputs| {
            outputs
                .iter()
                .zip(&issuance.balances)
                .all(|(output, balance)| {
                    output.value.to_sat_unsigned() == balance.amount_sat.to_sat()
                        && output.script_pubkey.as_bytes() == balance.script.0.as_slice()
                })
        })?;
        allocation.last_height = 1;
        allocation.first_vout = u32::try_from(first).ok()?;
        allocation.end_vout = u32::try_from(first + count).ok();
    }
    Some(allocation)
}

/// The first height whose reward accrues (ADR 36); `u32::MAX` if the index has not reached one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PoolStart(pub(crate) u32);

impl Default for PoolStart {
    fn default() -> Self {
        Self(u32::MAX)
    }
}

/// How the coinbases of a chain are read.
#[derive(Clone, Copy, Debug, Default)]
pub struct CoinbaseRules {
    pub(crate) pool: PoolStart,
    pub(crate) allocation: Allocation,
}

impl CoinbaseRules {
    /// Returns the layout of the coinbase at a height.
    pub fn at(self, height: u32) -> CoinbaseLayout {
        CoinbaseLayout {
            allocated: self.allocation.vouts(height),
            has_pool: height >= self.pool.0,
        }
    }
}

/// How one coinbase is read. By default all of it is a block reward.
#[derive(Clone, Default, Debug)]
pub struct CoinbaseLayout {
    allocated: Range<u32>,
    has_pool: bool,
}

impl CoinbaseLayout {
    /// Classifies the outputs of the coinbase.
    ///
    /// Security: the ledger does not check a pool record before the pool starts, so that one may state anything.
    pub fn reward<'c>(&self, coinbase: &'c Transaction) -> Reward<'c> {
        let record = PoolRecord::find(coinbase.outputs()).filter(|_| self.has_pool);
        // The pool's payments precede its record, which has no value.
        let mut is_from_pool = record.is_some();
        let outputs = (0_u32..).zip(coinbase.outputs()).map(|(vout, output)| {
            is_from_pool &= output.value > Amount::ZERO;
            let origin = if self.allocated.contains(&vout) {
                Origin::FirstBalance
            } else if is_from_pool {
                Origin::PoolPayment
            } else {
                Origin::BlockReward
            };
            (origin, output)
        });
        Reward {
            outputs: outputs.collect(),
            record,
        }
    }
}

/// The reward of a block, and what else its coinbase pays.
#[derive(Debug)]
pub struct Reward<'c> {
    outputs: Vec<(Origin, &'c TxOut)>,
    pub(crate) record: Option<PoolRecord>,
}

impl<'c> Reward<'c> {
    /// Lists the outputs of one origin.
    pub fn paid(&self, origin: Origin) -> Vec<&'c TxOut> {
        let outputs = self.outputs.iter().filter(|(it, _)| *it == origin);
        outputs.map(|(_, output)| *output).collect()
    }

    /// Sums up the outputs of one origin.
    pub fn paid_sat(&self, origin: Origin) -> i64 {
        self.paid(origin)
            .iter()
            .map(|output| output.value.sat())
            .sum()
    }

    /// Returns the subsidy and fees that the block earned, whether they are paid at once or accrue.
    pub fn sat(&self) -> i64 {
        match &self.record {
            Some(record) => record.reward().sat(),
            None => self.paid_sat(Origin::BlockReward),
        }
    }

    /// Returns what the coinbase pays or credits of it.
    pub fn outputs(&self) -> Vec<TxOut> {
        let credit = self.record.as_ref().map(|record| TxOut {
            value: Amount::from_sat(record.own_sat.cast_signed()),
            script_pubkey: record.payout.clone(),
        });
        let paid = self.paid(Origin::BlockReward);
        paid.into_iter().cloned().chain(credit).collect()
    }

    /// Returns the greatest of [`Reward::outputs`]; `None` for a founding block.
    pub fn payee(&self) -> Option<TxOut> {
        let outputs = self.outputs().into_iter();
        // A tie goes to the credit, or else to the first output, as in the ranking of miners.
        match self.record {
            Some(_) => outputs.max_by_key(|output| output.value),
            None => outputs.min_by_key(|output| Reverse(output.value)),
        }
    }
}
