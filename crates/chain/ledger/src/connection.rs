//! Applies a block to the UTXO set, checking every rule except scripts.

use std::borrow::Borrow;

use synod_primitives::{Amount, Block, Height, OutPoint, Transaction};
use synod_script::{Flags, transaction_sigop_cost};
use synod_seal::PoolRecord;

use crate::check_block::MAX_BLOCK_SIGOP_COST;
use crate::check_context::ContextualBlock;
use crate::check_inputs::{check_inputs, total_output};
use crate::coin::{Coin, SpentCoins};
use crate::coins::{CoinKey, CoinsCache, CoinsUpdate, PrefetchedCoins, SpendError};
use crate::connect::Connected;
use crate::error::{BlockError, ConnectError, TransactionError};
use crate::lock_time::{MedianTimes, sequence_locks};
use crate::rules::Rules;
use crate::scripts::Job;
use crate::stake::{check_liability, check_stake_inputs, stake_sigop_cost};
use crate::undo::BlockUndo;

/// The coins of so many transactions are looked for at once: enough that none is waited for alone,
/// few enough that the first is still near when the last has come.
const PREFETCHED_TRANSACTIONS: usize = 32;

/// A block that is being connected.
pub(crate) struct Connection<'a, 'c> {
    height: Height,
    parent_median_time: u32,
    pub(crate) flags: Flags,
    rules: &'a Rules,
    times: &'a dyn MedianTimes,
    coins: CoinsUpdate<'c>,
    fees: Amount,
    sigop_cost: u64,
}

/// A block that follows all rules, with the change of the coins that it makes.
pub(crate) struct ConnectableBlock<'c> {
    coins: CoinsUpdate<'c>,
    totals: Totals,
}

/// What was added up over a block.
struct Totals {
    fees: Amount,
    sigop_cost: u64,
    verified_inputs: usize,
}

impl ConnectableBlock<'_> {
    /// Keeps the change of the coins.
    pub(crate) fn commit(self) -> Connected {
        let spent = self.coins.commit();
        self.totals.of(spent)
    }

    /// Leaves the coins as they were.
    pub(crate) fn discard(self) -> Connected {
        let spent = self.coins.spent().to_vec();
        self.totals.of(spent)
    }
}

impl Totals {
    /// Puts the totals of a block beside the coins that it spent.
    fn of(self, spent: Vec<Coin>) -> Connected {
        Connected {
            undo: BlockUndo::new(spent),
            fees: self.fees,
            sigop_cost: self.sigop_cost,
            verified_inputs: self.verified_inputs,
        }
    }
}

impl<'a, 'c> Connection<'a, 'c> {
    pub(crate) fn new<B: Borrow<Block>>(
        contextual: &ContextualBlock<B>,
        times: &'a dyn MedianTimes,
        coins: &'c mut CoinsCache,
        rules: &'a Rules,
    ) -> Self {
        let transactions = contextual.block().transactions().iter();
        let count = |(inputs, outputs), transaction: &Transaction| {
            let more = (transaction.inputs().len(), transaction.outputs().len());
            (inputs + more.0, outputs + more.1)
        };
        let (inputs, outputs) = transactions.fold((0, 0), count);
        Self {
            height: contextual.height(),
            parent_median_time: contextual.context().parent_median_time,
            flags: rules.script_flags(contextual.height()),
            rules,
            times,
            coins: CoinsUpdate::new(coins, inputs, outputs),
            fees: Amount::ZERO,
            sigop_cost: 0,
        }
    }

    /// Checks all rules but the scripts, which it hands to `sink`.
    pub(crate) fn run(
        &mut self,
        transactions: &[Transaction],
        sink: &mut dyn FnMut(Job<'_>),
    ) -> Result<(), ConnectError> {
        if self.height == Height::GENESIS {
            return Ok(());
        }
        self.check_bip30(transactions)?;
        let mut prefetched = PrefetchedCoins::default();
        let mut index = 0;
        for together in transactions.chunks(PREFETCHED_TRANSACTIONS) {
            let start = (together, index);
            self.coins.prefetch(start, self.height, &mut prefetched);
            let mut spends = &prefetched.spends[..];
            let mut adds = prefetched.adds.drain(..);
            for transaction in together {
                let (own, others) = spends.split_at(transaction.inputs().len());
                let adds = adds.by_ref().take(transaction.outputs().len());
                self.connect_transaction((index, transaction), own, adds, sink)?;
                spends = others;
                index += 1;
            }
        }
        self.check_coinbase_amount(&transactions[0])
    }

    fn connect_transaction(
        &mut self,
        (index, transaction): (u32, &Transaction),
        spends: &[CoinKey],
        adds: impl Iterator<Item = (CoinKey, Option<Coin>)>,
        sink: &mut dyn FnMut(Job<'_>),
    ) -> Result<(), ConnectError> {
        let in_block = |error| BlockError::Transaction {
            index,
            txid: transaction.txid(),
            error,
        };
        let first = self.coins.spent().len();
        if index > 0 {
            self.spend_inputs(spends, &in_block)?;
            self.check_spent(transaction, first, &in_block)?;
        }
        let spent = &self.coins.spent()[first..];
        self.sigop_cost += transaction_sigop_cost(transaction, &SpentCoins(spent), self.flags);
        if self.sigop_cost > MAX_BLOCK_SIGOP_COST {
            return Err(BlockError::TooManySigops.into());
        }
        if index > 0 {
            sink(Job {
                index,
                transaction,
                spent,
            });
        }
        for (key, coin) in adds {
            let Some(coin) = coin else { continue };
            let txid = transaction.txid();
            let added = self.coins.add(&key, coin);
            added.map_err(|()| BlockError::Bip30 { index, txid })?;
        }
        Ok(())
    }

    /// Consensus: BIP30. No transaction may overwrite one that is not fully spent. Where
    /// BIP34 rules that out, the coins need not be looked at; see
    /// [`Rules::has_unique_transactions`].
    fn check_bip30(&self, transactions: &[Transaction]) -> Result<(), ConnectError> {
        if self.rules.has_unique_transactions() {
            return Ok(());
        }
        for (index, transaction) in (0..).zip(transactions) {
            let txid = transaction.txid();
            for (vout, _) in (0..).zip(transaction.outputs()) {
                let outpoint = OutPoint::new(txid, vout);
                let exists = self.coins.has_coin(&outpoint);
                if exists.map_err(|_| ConnectError::NotFetched(outpoint))? {
                    return Err(BlockError::Bip30 { index, txid }.into());
                }
            }
        }
        Ok(())
    }

    fn spend_inputs(
        &mut self,
        keys: &[CoinKey],
        in_block: &dyn Fn(TransactionError) -> BlockError,
    ) -> Result<(), ConnectError> {
        for key in keys {
            self.coins.spend(key).map_err(|error| match error {
                SpendError::Absent => in_block(TransactionError::InputsMissingOrSpent).into(),
                SpendError::Unknown => ConnectError::NotFetched(key.outpoint),
            })?;
        }
        Ok(())
    }

    /// Checks the coins from `first` on, which the transaction spends.
    fn check_spent(
        &mut self,
        transaction: &Transaction,
        first: usize,
        in_block: &dyn Fn(TransactionError) -> BlockError,
    ) -> Result<(), ConnectError> {
        let spent = &self.coins.spent()[first..];
        let maturity = self.rules.coinbase_maturity;
        let fee = check_inputs(transaction, spent, self.height, maturity).map_err(in_block)?;
        self.fees = self
            .fees
            .checked_add(fee)
            .filter(|fees| fees.is_in_range())
            .ok_or(BlockError::AccumulatedFeeOutOfRange)?;
        if self.height >= self.rules.activations.csv {
            let locks = sequence_locks(transaction, spent, self.times);
            if !locks.are_open(self.height, self.parent_median_time) {
                return Err(in_block(TransactionError::NonFinal).into());
            }
        }
        if let Some(stake) = &self.rules.stake {
            check_stake_inputs(transaction, spent, self.height, stake)
                .map_err(|error| in_block(error.into()))?;
            if stake.terms.at(self.height).limits_liability && !stake.has_history(self.height) {
                check_liability(transaction, spent, self.height, self.times, stake)
                    .map_err(|error| in_block(error.into()))?;
            }
            self.sigop_cost += stake_sigop_cost(transaction, spent);
        }
        Ok(())
    }

    fn check_coinbase_amount(&self, coinbase: &Transaction) -> Result<(), ConnectError> {
        let allowed = self.fees.checked_add(self.rules.subsidy(self.height));
        let paid = match &self.rules.stake {
            Some(stake) if stake.has_pool(self.height) => {
                PoolRecord::find(coinbase.outputs()).map(|record| record.reward())
            }
            _ => total_output(coinbase),
        };
        match (paid, allowed) {
            (Some(paid), Some(allowed)) if paid <= allowed => Ok(()),
            _ => Err(BlockError::CoinbaseAmount.into()),
        }
    }

    pub(crate) fn finish(self, verified_inputs: usize) -> ConnectableBlock<'c> {
        ConnectableBlock {
            coins: self.coins,
            totals: Totals {
                fees: self.fees,
                sigop_cost: self.sigop_cost,
                verified_inputs,
            },
        }
    }
}
