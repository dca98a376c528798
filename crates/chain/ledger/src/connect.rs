//! Connecting a block: the rules that need coins, and the change of the coins (Core:
//! `ConnectBlock`).
//!
//! Amounts, maturity and lock times are checked in block order on the calling thread, while workers verify
//! scripts. A script failure counts only if all other rules hold, and the failure with the lowest index is
//! reported. So the result depends on neither the number of threads nor their timing.

use std::borrow::Borrow;
use std::sync::Arc;

use rayon::ThreadPool;
use synod_primitives::{Amount, Block, Transaction};

use crate::check_context::ContextualBlock;
use crate::coins::CoinsCache;
use crate::connection::{ConnectableBlock, Connection};
use crate::error::{BlockError, ConnectError};
use crate::lock_time::MedianTimes;
use crate::rules::Rules;
use crate::scripts::{
    PendingScripts, ScriptFailure, Scripts, SignatureCache, verify_in_background, verify_while,
};
use crate::undo::BlockUndo;

/// The result of connecting a block.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Connected {
    /// The undo data for disconnecting the block.
    pub undo: BlockUndo,
    /// The fees of all transactions.
    pub fees: Amount,
    /// What its signature operations cost.
    pub sigop_cost: u64,
    /// Inputs whose scripts were verified now: neither skipped nor known to the cache.
    pub verified_inputs: usize,
}

/// Connects a block: checks what needs coins, and changes the coins. The genesis block changes
/// none: its output can never be spent.
///
/// The caller has fetched what [`CoinsCache::missing_outpoints`] returns for it. `times` are those of the
/// block's ancestors.
///
/// # Errors
/// The violated rule; the coins are then unchanged. [`ConnectError::NotFetched`] does not mean that the block
/// is invalid.
pub fn connect_block<B: Borrow<Block>>(
    block: &ContextualBlock<B>,
    times: &dyn MedianTimes,
    coins: &mut CoinsCache,
    rules: &Rules,
    scripts: &Scripts<'_>,
) -> Result<Connected, ConnectError> {
    let connectable = prepare(block, times, coins, rules, scripts)?;
    Ok(connectable.commit())
}

/// Checks as [`connect_block`] does, and leaves the coins as they are; for templates and
/// proposals.
///
/// # Errors
/// As [`connect_block`].
pub fn check_connects<B: Borrow<Block>>(
    block: &ContextualBlock<B>,
    times: &dyn MedianTimes,
    coins: &mut CoinsCache,
    rules: &Rules,
    scripts: &Scripts<'_>,
) -> Result<Connected, ConnectError> {
    let connectable = prepare(block, times, coins, rules, scripts)?;
    Ok(connectable.discard())
}

/// Connects a block like [`connect_block`], but returns while the pool is still verifying its scripts.
///
/// The block counts as connected when [`PendingScripts::verdict`] reports success. Otherwise the
/// caller disconnects it again, with all blocks connected above it meanwhile.
///
/// # Errors
/// As [`connect_block`], except for script failures.
pub fn connect_block_before_scripts(
    block: &ContextualBlock<Arc<Block>>,
    times: &dyn MedianTimes,
    coins: &mut CoinsCache,
    rules: &Rules,
    pool: &ThreadPool,
    cache: &dyn SignatureCache,
) -> Result<(Connected, PendingScripts), ConnectError> {
    let mut connection = Connection::new(block, times, coins, rules);
    let flags = connection.flags;
    let shared = block.shared();
    let pending = verify_in_background(pool, cache, shared, flags, |sink| {
        connection.run(shared.transactions(), sink)
    })?;
    let connected = connection.finish(pending.inputs()).commit();
    Ok((connected, pending))
}

impl PendingScripts {
    /// Waits until the scripts are verified.
    ///
    /// # Errors
    /// The first script failure in block order.
    pub fn verdict(&self) -> Result<(), BlockError> {
        let failure = self.wait();
        failure.map_or(Ok(()), |failure| {
            Err(script_error(self.transactions(), failure))
        })
    }
}

fn prepare<'c, B: Borrow<Block>>(
    contextual: &ContextualBlock<B>,
    times: &dyn MedianTimes,
    coins: &'c mut CoinsCache,
    rules: &Rules,
    scripts: &Scripts<'_>,
) -> Result<ConnectableBlock<'c>, ConnectError> {
    let transactions = contextual.block().transactions();
    let mut connection = Connection::new(contextual, times, coins, rules);
    let flags = connection.flags;
    let (verified_inputs, failure) = verify_while(scripts, transactions, flags, |sink| {
        connection.run(transactions, sink)
    })?;
    match failure {
        Some(failure) => Err(script_error(transactions, failure).into()),
        None => Ok(connection.finish(verified_inputs)),
    }
}

fn script_error(transactions: &[Transaction], failure: ScriptFailure) -> BlockError {
    BlockError::Script {
        index: failure.transaction,
        txid: transactions[failure.transaction as usize].txid(),
        input: failure.input,
        error: failure.error,
    }
}
