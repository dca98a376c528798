//! Transactions of the active chain, from the transaction index.

use synod_api::HashHex;
use synod_ledger::Coin;
use synod_primitives::{Transaction, Txid};
use synod_service::ApiError;
use synod_sqlite::TransactionLocation;

use super::show::Shown;
use crate::http::blocks::load;
use crate::http::blocks::lookup::{self, LocatedBlock};
use crate::http::error;
use crate::http::problems::TransactionProblem;
use crate::http::render::block::confirmation_status;
use crate::http::render::header::is_final;
use crate::http::render::transaction::Spent;
use crate::http::render::{finalized, narrow};
use crate::http::response_cache::BlockSpent;
use crate::state::AppState;

/// A confirmed transaction.
pub(crate) struct Confirmed {
    /// Its location in a block.
    pub(crate) location: TransactionLocation,
    /// The transaction.
    pub(crate) transaction: Transaction,
}

/// Finds a transaction of the active chain.
///
/// # Errors
/// 404: there is none. 503: the index is behind the chain. The store failed.
pub(crate) async fn find(state: &AppState, txid: HashHex) -> Result<Confirmed, ApiError> {
    let txid = Txid::from_bytes(txid.to_internal());
    let mut location = locate(state, txid).await?;
    if location.is_none() && is_index_behind(state).await? {
        // The chain thread updates the index together with the tip.
        state
            .chain
            .query(|_, _| Ok(()))
            .await
            .map_err(error::unavailable)?;
        location = locate(state, txid).await?;
        if location.is_none() && is_index_behind(state).await? {
            return Err(index_behind());
        }
    }
    read(state, txid, location.ok_or_else(|| not_found(txid))?).await
}

async fn locate(state: &AppState, txid: Txid) -> Result<Option<TransactionLocation>, ApiError> {
    state
        .reader
        .transaction_location(txid)
        .await
        .map_err(error::store)
}

async fn is_index_behind(state: &AppState) -> Result<bool, ApiError> {
    let progress = state.reader.index_progress().await;
    Ok(progress.map_err(error::store)?.is_behind())
}

async fn read(
    state: &AppState,
    txid: Txid,
    location: TransactionLocation,
) -> Result<Confirmed, ApiError> {
    let range = location.offset..location.offset.saturating_add(location.length);
    let cached = state.caches.raw_blocks.get(&location.block);
    let cached = cached.filter(|raw| raw.len() >= range.end as usize);
    let raw = match cached {
        Some(raw) => raw.slice(range.start as usize..range.end as usize),
        None => {
            let read = state.reader.block_range(location.block, range).await;
            let raw = read.map_err(error::store)?;
            match raw {
                Some(raw) => raw,
                None => return Err(load::missing(state, location.block).await),
            }
        }
    };
    let transaction = Transaction::decode(&raw).map_err(|error| damaged(txid, error))?;
    if transaction.txid() != txid {
        return Err(damaged(txid, "the index points to another transaction"));
    }
    Ok(Confirmed {
        location,
        transaction,
    })
}

impl Confirmed {
    /// Finds its block.
    ///
    /// # Errors
    /// 503: the block has just been disconnected. The store failed or is damaged.
    pub(super) async fn block(&self, state: &AppState) -> Result<LocatedBlock, ApiError> {
        let located = lookup::find(&state.reader, self.location.block).await;
        let located = located.map_err(error::store)?;
        located.filter(|it| it.is_active).ok_or_else(index_behind)
    }

    /// Returns its position in its block, and the coins that it spent.
    ///
    /// # Errors
    /// The store is damaged.
    pub(super) fn spent<'i>(&self, index: &'i BlockSpent) -> Result<(usize, &'i [Coin]), ApiError> {
        let txid = self.transaction.txid();
        let position = index.offsets.binary_search(&self.location.offset);
        let position = position
            .map_err(|_| damaged(txid, "the index points into the middle of a transaction"))?;
        if position == 0 {
            return Ok((0, &[]));
        }
        let skip = index
            .first_inputs
            .get(position)
            .copied()
            .unwrap_or_default() as usize;
        let coins = index.undo.coins();
        let coins = coins.get(skip..skip + self.transaction.inputs().len());
        let coins = coins.ok_or_else(|| damaged(txid, "undo data is missing"))?;
        Ok((position, coins))
    }
}

/// Collects what the JSON of a transaction of the active chain shows.
///
/// # Errors
/// 503: its block has just been disconnected. The store failed or is damaged.
pub(super) async fn show(state: &AppState, confirmed: Confirmed) -> Result<Shown, ApiError> {
    let located = confirmed.block(state).await?;
    let index = load::spent(state, &located).await?.0;
    let (position, coins) = confirmed.spent(&index)?;
    let is_final = is_final(&located, finalized(&state.chain.view()).as_ref());
    Ok(Shown {
        spent: Spent::coins(&confirmed.transaction, coins),
        transaction: confirmed.transaction.into(),
        status: confirmation_status(&located, narrow(position as u64), is_final),
        tip: Some(located.tip.1),
    })
}

fn damaged(txid: Txid, cause: impl std::fmt::Display) -> ApiError {
    ApiError::internal(format!("transaction {txid}: {cause}"))
}

fn not_found(txid: Txid) -> ApiError {
    let detail = format!("No transaction {txid} is in the mempool or on the active chain.");
    TransactionProblem::NotFound.error(detail)
}

/// 503: the index may not have the transaction yet.
pub(crate) fn index_behind() -> ApiError {
    ApiError::unavailable("The transaction index is behind the chain.")
}
