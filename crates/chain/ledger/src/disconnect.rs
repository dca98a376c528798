//! Disconnects a block, restoring the previous UTXO set exactly (Core: `DisconnectBlock`).

use synod_primitives::{Block, Height, OutPoint, Transaction};
use synod_script::is_unspendable;

use crate::coin::Coin;
use crate::coins::{CoinsCache, CoinsUpdate, SpendError};
use crate::undo::BlockUndo;

/// Why a block could not be disconnected. The block was valid once, so each of these means
/// that coins, block and undo data do not belong together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DisconnectError {
    /// The genesis block cannot be disconnected.
    #[error("the genesis block cannot be disconnected")]
    Genesis,
    /// The undo data is that of a block with a different number of inputs.
    #[error("the undo data does not belong to the block")]
    UndoMismatch,
    /// An output of the block is not among the coins.
    #[error("the block's output {0} is not in the UTXO set")]
    OutputMissing(OutPoint),
    /// A coin differs from the output of the block that made it.
    #[error("the coin {0} differs from the block's output")]
    OutputDiffers(OutPoint),
    /// A coin that the block spent is still in the UTXO set.
    #[error("the coin {0}, which the block spent, exists")]
    CoinExists(OutPoint),
    /// The cache does not know whether this coin exists: the caller has not fetched what
    /// [`CoinsCache::missing_outputs`] returned.
    #[error("the coin {0} was not fetched before the block was disconnected")]
    NotFetched(OutPoint),
}

/// Disconnects the block at the tip, which is at `height`.
///
/// The caller has fetched what [`CoinsCache::missing_outputs`] returns for it.
///
/// # Errors
/// The coins, block and undo data are inconsistent; the coins are then unchanged. Core tolerates some
/// mismatches, but here none is allowed, since BIP30 has no exceptions.
pub fn disconnect_block(
    block: &Block,
    height: Height,
    undo: &BlockUndo,
    coins: &mut CoinsCache,
) -> Result<(), DisconnectError> {
    if height == Height::GENESIS {
        return Err(DisconnectError::Genesis);
    }
    let spenders = undo.spent_by(block).ok_or(DisconnectError::UndoMismatch)?;
    let count = undo.coins().len();
    let mut update = CoinsUpdate::new(coins, count, count);
    for (transaction, spent) in spenders.rev() {
        remove_outputs(&mut update, transaction, height, false)?;
        for (input, coin) in transaction.inputs().iter().zip(spent).rev() {
            update
                .add(&update.key(input.prevout), coin.clone())
                .map_err(|()| DisconnectError::CoinExists(input.prevout))?;
        }
    }
    if let Some(coinbase) = block.transactions().first() {
        remove_outputs(&mut update, coinbase, height, true)?;
    }
    update.commit();
    Ok(())
}

fn remove_outputs(
    update: &mut CoinsUpdate<'_>,
    transaction: &Transaction,
    height: Height,
    is_coinbase: bool,
) -> Result<(), DisconnectError> {
    for (vout, output) in (0..).zip(transaction.outputs()) {
        if is_unspendable(output.script_pubkey.as_bytes()) {
            continue;
        }
        let outpoint = transaction.outpoint(vout);
        let spent = update.spend(&update.key(outpoint));
        spent.map_err(|error| match error {
            SpendError::Absent => DisconnectError::OutputMissing(outpoint),
            SpendError::Unknown => DisconnectError::NotFetched(outpoint),
        })?;
        let is_same = |coin: &Coin| {
            coin.is_output(output) && coin.height == height && coin.is_coinbase == is_coinbase
        };
        if !update.spent().last().is_some_and(is_same) {
            return Err(DisconnectError::OutputDiffers(outpoint));
        }
    }
    Ok(())
}
