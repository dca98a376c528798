//! Transactions of the mempool.

use std::sync::Arc;

use synod_ledger::Coin;
use synod_node_core::{Node, StorageError};
use synod_primitives::{Amount, OutPoint, Transaction, TxOut, Txid};
use synod_service::ApiError;

use super::show::Shown;
use crate::http::error;
use crate::http::render::transaction::{ConfirmationStatus, Spent};
use crate::http::render::{amount, prevout};
use crate::locks::read;
use crate::state::AppState;

/// A transaction of the mempool and the outputs that it spends.
struct Pending {
    transaction: Arc<Transaction>,
    fee: Amount,
    spent: Vec<Option<TxOut>>,
}

/// Finds a transaction of the mempool, without the chain thread.
pub(super) fn find(state: &AppState, txid: Txid) -> Option<Arc<Transaction>> {
    let mempool = read(state.chain.mempool());
    mempool
        .find(&txid)
        .map(|entry| Arc::clone(entry.transaction()))
}

/// Returns a transaction of the mempool; `None` if it is not there.
///
/// # Errors
/// The chain thread refuses requests.
pub(super) async fn show(state: &AppState, txid: Txid) -> Result<Option<Shown>, ApiError> {
    if find(state, txid).is_none() {
        return Ok(None);
    }
    let unconfirmed = state.chain.query(move |node, _| collect(node, txid));
    let Some(unconfirmed) = unconfirmed.await.map_err(error::unavailable)? else {
        return Ok(None);
    };
    let outputs = unconfirmed.spent.into_iter();
    let shown = outputs.map(|it| it.map(|it| prevout(it.value, it.script_pubkey.as_bytes())));
    let spent = Spent {
        prevouts: shown.collect(),
        fee: Some(amount(unconfirmed.fee)),
    };
    let confirmation_status = ConfirmationStatus {
        in_mempool: true,
        ..ConfirmationStatus::default()
    };
    Ok(Some(Shown {
        transaction: unconfirmed.transaction,
        spent,
        status: confirmation_status,
        tip: None,
    }))
}

/// Runs on the chain thread, where mempool and coins are consistent.
fn collect(node: &mut Node, txid: Txid) -> Result<Option<Pending>, StorageError> {
    let mempool = node.mempool();
    let found = {
        let mempool = read(&mempool);
        mempool.find(&txid).map(|entry| {
            let outputs = entry.transaction().inputs().iter().map(|input| {
                let parent = mempool.find(&input.prevout.txid)?;
                parent
                    .transaction()
                    .outputs()
                    .get(input.prevout.vout as usize)
                    .cloned()
            });
            let spent: Vec<Option<TxOut>> = outputs.collect();
            (Arc::clone(entry.transaction()), entry.cost().fee, spent)
        })
    };
    let Some((transaction, fee, mut spent)) = found else {
        return Ok(None);
    };
    let outside: Vec<(usize, OutPoint)> = transaction
        .inputs()
        .iter()
        .enumerate()
        .filter(|(index, _)| spent[*index].is_none())
        .map(|(index, input)| (index, input.prevout))
        .collect();
    let outpoints: Vec<OutPoint> = outside.iter().map(|(_, outpoint)| *outpoint).collect();
    for ((index, _), coin) in outside.into_iter().zip(node.coins(&outpoints)?) {
        spent[index] = coin.as_ref().map(Coin::to_tx_out);
    }
    Ok(Some(Pending {
        transaction,
        fee,
        spent,
    }))
}
