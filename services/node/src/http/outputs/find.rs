//! Finds an output and its spender.

use synod_api::HexBytes;
use synod_api::node::{OutputBody, OutputStatus, SpenderBody};
use synod_mempool::Mempool;
use synod_node_core::{Node, StorageError};
use synod_primitives::{BlockHash, Height, OutPoint, Transaction, TxOut};
use synod_script::is_unspendable;
use synod_service::ApiError;

use crate::http::error;
use crate::http::problems::OutputProblem;
use crate::http::render::{address, amount, block_hash, narrow, txid};
use crate::http::transactions::confirmed::{self, Confirmed};
use crate::locks::read;
use crate::state::AppState;

/// How often the search is repeated when the output's block is disconnected meanwhile.
const MAX_TRIES: usize = 3;

/// What the chain thread knows about a confirmed output.
struct ConfirmedOutput {
    /// The height of the block.
    height: Height,
    /// The height of the tip.
    tip: Height,
    /// Its hash.
    tip_hash: BlockHash,
    /// Whether it is unspent on the active chain.
    is_coin: bool,
    /// Its spender in the mempool.
    spender: Option<SpenderBody>,
}

/// Finds an output of the mempool or the active chain.
///
/// Security: the chain thread only looks up outputs that exist, since proving the absence of a
/// made-up one is expensive.
///
/// # Errors
/// 404: there is no such output. The store failed, or the chain thread refuses requests.
pub(super) async fn output(state: &AppState, outpoint: OutPoint) -> Result<OutputBody, ApiError> {
    for _ in 0..MAX_TRIES {
        if let Some(found) = in_mempool(&read(state.chain.mempool()), outpoint) {
            let best_block_hash = Some(block_hash(state.chain.view().hash));
            return found.map(|body| OutputBody {
                best_block_hash,
                ..body
            });
        }
        let found = confirmed::find(state, txid(outpoint.txid)).await?;
        let output = output_of(&found.transaction, outpoint)?.clone();
        let block = found.location.block;
        let confirmed_output = state
            .chain
            .query(move |node, _| look(node, block, outpoint));
        if let Some(confirmed_output) = confirmed_output.await.map_err(error::unavailable)? {
            return Ok(in_block(outpoint, &output, &found, confirmed_output));
        }
        // The block has just been disconnected.
    }
    Err(confirmed::index_behind())
}

fn in_mempool(mempool: &Mempool, outpoint: OutPoint) -> Option<Result<OutputBody, ApiError>> {
    let entry = mempool.find(&outpoint.txid)?;
    Some(output_of(entry.transaction(), outpoint).map(|output| {
        let spender = spender(mempool, outpoint);
        let status = match spender {
            Some(_) => OutputStatus::SpentInMempool,
            None => OutputStatus::Unspent,
        };
        OutputBody {
            spender,
            ..body(outpoint, output, status)
        }
    }))
}

fn output_of(transaction: &Transaction, outpoint: OutPoint) -> Result<&TxOut, ApiError> {
    transaction
        .outputs()
        .get(outpoint.vout as usize)
        .ok_or_else(|| {
            let count = transaction.outputs().len();
            let detail = format!("The transaction has {count} outputs, counted from 0.");
            OutputProblem::NotFound.error(detail)
        })
}

/// Runs on the chain thread, where chain, coins and mempool are consistent. `None` if the block is
/// not on the active chain.
fn look(
    node: &mut Node,
    block: BlockHash,
    outpoint: OutPoint,
) -> Result<Option<ConfirmedOutput>, StorageError> {
    let Some(height) = node.chain().active_height(block)? else {
        return Ok(None);
    };
    let tree = node.chain().tree();
    let (tip, tip_hash) = (tree.tip_height(), tree.entry(tree.tip()).record.hash);
    let is_coin = node.coin(outpoint)?.is_some();
    let spender = spender(&read(&node.mempool()), outpoint);
    Ok(Some(ConfirmedOutput {
        height,
        tip,
        tip_hash,
        is_coin,
        spender,
    }))
}

fn spender(mempool: &Mempool, outpoint: OutPoint) -> Option<SpenderBody> {
    let entry = mempool.find_spender(&outpoint)?;
    let inputs = entry.transaction().inputs();
    let vin = inputs.iter().position(|input| input.prevout == outpoint)?;
    Some(SpenderBody {
        txid: txid(entry.txid()),
        vin: narrow(vin as u64),
        height: None,
    })
}

fn in_block(
    outpoint: OutPoint,
    output: &TxOut,
    found: &Confirmed,
    confirmed_output: ConfirmedOutput,
) -> OutputBody {
    // Unspendable outputs and that of the genesis block are never in the coins database, and never
    // spent.
    let never_coin = confirmed_output.height == Height::GENESIS
        || is_unspendable(output.script_pubkey.as_bytes());
    let status = match (
        &confirmed_output.spender,
        confirmed_output.is_coin || never_coin,
    ) {
        (Some(_), _) => OutputStatus::SpentInMempool,
        (None, true) => OutputStatus::Unspent,
        (None, false) => OutputStatus::Spent,
    };
    OutputBody {
        height: Some(confirmed_output.height.0),
        is_coinbase: found.transaction.is_coinbase(),
        confirmations: (confirmed_output.tip.0 - confirmed_output.height.0).saturating_add(1),
        best_block_hash: Some(block_hash(confirmed_output.tip_hash)),
        spender: confirmed_output.spender,
        ..body(outpoint, output, status)
    }
}

fn body(outpoint: OutPoint, output: &TxOut, status: OutputStatus) -> OutputBody {
    let script = output.script_pubkey.as_bytes();
    OutputBody {
        txid: txid(outpoint.txid),
        vout: outpoint.vout,
        status,
        value_sat: Some(amount(output.value)),
        script_pubkey: Some(HexBytes::from(script)),
        address: address(script),
        height: None,
        is_coinbase: false,
        confirmations: 0,
        best_block_hash: None,
        spender: None,
    }
}
