//! Reading and decoding transactions.

use bitcoin::constants::genesis_block;
use bitcoin::{Network, Transaction};
use serde_json::{Value, json};
use synod_api::node::TipStatus;
use synod_api::{HashHex, NodeClient};

use super::blocks::{FullBlock, find_block, verbosity, with_hex_and_fee};
use crate::call::Call;
use crate::error::{Code, Found, Result, RpcError};
use crate::json::parse_hex;
use crate::render::{self, hash_hex};

fn not_found(what: &str) -> RpcError {
    let message = format!("No such {what}. Use gettransaction for wallet transactions.");
    Code::INVALID_ADDRESS_OR_KEY.error(message)
}

pub(super) async fn getrawtransaction(call: Call) -> Result<Value> {
    let (node, txid) = (&call.context.node, call.get("txid")?);
    if txid == hash_hex(genesis_block(Network::Regtest).header.merkle_root) {
        return Err(Code::INVALID_ADDRESS_OR_KEY.error(
            "The genesis block coinbase is not considered an ordinary transaction and cannot be retrieved",
        ));
    }
    let verbosity = verbosity(&call, 0)?;
    if let Some(block) = call.get("blockhash")? {
        let (mut shown, is_active) = in_block(node, txid, block, verbosity).await?;
        shown["in_active_chain"] = is_active.into();
        return Ok(if verbosity > 0 {
            shown
        } else {
            shown["hex"].take()
        });
    }
    let unknown = || not_found("mempool or blockchain transaction");
    let raw = node.transaction_raw(txid).await.found()?;
    let raw = raw.ok_or_else(unknown)?;
    if verbosity <= 0 {
        return Ok(const_hex::encode(raw).into());
    }
    let found = node.transaction(txid).await.found()?.ok_or_else(unknown)?;
    let mut shown = with_hex_and_fee((&render::decode(&raw)?, &[]), false);
    match found.block {
        Some(block) if verbosity > 1 => {
            shown = in_block(node, txid, block.hash, verbosity).await?.0;
        }
        Some(block) => add_block(&mut shown, block.hash, found.confirmations, block.time),
        None => {}
    }
    Ok(shown)
}

/// Returns a transaction of a block, and whether that is on the active chain.
async fn in_block(
    node: &NodeClient,
    txid: HashHex,
    hash: HashHex,
    verbosity: i64,
) -> Result<(Value, bool)> {
    let header = find_block(node, hash).await?.header;
    let full = FullBlock::load(node, hash).await?;
    let is_wanted = |it: &Transaction| hash_hex(it.compute_txid()) == txid;
    let found = full.transactions().find(|it| is_wanted(it.0));
    let (transaction, spent) =
        found.ok_or_else(|| not_found("transaction found in the provided block"))?;
    let mut shown = with_hex_and_fee((transaction, if verbosity > 1 { spent } else { &[] }), true);
    add_block(&mut shown, hash, header.confirmations, header.time);
    Ok((shown, header.status == TipStatus::Active))
}

fn add_block(shown: &mut Value, hash: HashHex, confirmations: u32, time: u32) {
    shown["blockhash"] = json!(hash);
    shown["confirmations"] = confirmations.into();
    if confirmations > 0 {
        shown["time"] = time.into();
        shown["blocktime"] = time.into();
    }
}

pub(super) async fn decoderawtransaction(call: Call) -> Result<Value> {
    Ok(render::transaction(&transaction_parameter(&call)?, &[]))
}

/// Reads the parameters `hexstring` and `iswitness`.
pub(super) fn transaction_parameter(call: &Call) -> Result<Transaction> {
    let is_witness = call.get("iswitness")?;
    parse_hex(&call.get::<String>("hexstring")?)
        .and_then(|bytes| render::decode_transaction(&bytes, is_witness))
        .ok_or_else(|| Code::DESERIALIZATION.error("TX decode failed"))
}
