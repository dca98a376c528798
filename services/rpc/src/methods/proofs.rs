//! Merkle proofs of transactions, in the format of BIP37's `merkleblock`.

use std::collections::BTreeSet;

use bitcoin::consensus::encode::{deserialize, serialize_hex};
use bitcoin::{Block, MerkleBlock, Transaction};
use serde_json::{Value, json};
use synod_api::node::TipStatus;
use synod_api::{HashHex, HexBytes};

use super::blocks::block_error;
use crate::call::Call;
use crate::context::MAX_INLINE_BYTES;
use crate::error::{Code, Found, Result};
use crate::render::{decode, hash_hex};

pub(super) async fn gettxoutproof(call: Call) -> Result<Value> {
    let (node, mut wanted) = (&call.context.node, BTreeSet::new());
    for txid in call.get::<Vec<HashHex>>("txids")? {
        if !wanted.insert(txid) {
            return Err(Code::INVALID_PARAMETER
                .error(format!("Invalid parameter, duplicated txid: {txid}")));
        }
    }
    let first = wanted
        .first()
        .ok_or_else(|| Code::INVALID_PARAMETER.error("Parameter 'txids' cannot be empty"))?;
    let hash = match call.get("blockhash")? {
        Some(hash) => hash,
        None => node
            .transaction_context(*first, false)
            .await
            .found()?
            .and_then(|transaction| transaction.block_hash)
            .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Transaction not yet in block"))?,
    };
    let raw = node.block_raw(hash).await.map_err(block_error)?;
    let is_long = raw.len() > MAX_INLINE_BYTES;
    let proof = async move { prove(&raw, &wanted) };
    call.context.conversions.run_if(is_long, proof).await
}

fn prove(raw: &[u8], wanted: &BTreeSet<HashHex>) -> Result<Value> {
    let block: Block = decode(raw)?;
    let txids: Vec<_> = block.txdata.iter().map(Transaction::compute_txid).collect();
    if !wanted.is_subset(&txids.iter().copied().map(hash_hex).collect()) {
        return Err(Code::INVALID_ADDRESS_OR_KEY
            .error("Not all transactions found in specified or retrieved block"));
    }
    let proof = MerkleBlock::from_header_txids_with_predicate(&block.header, &txids, |txid| {
        wanted.contains(&hash_hex(*txid))
    });
    Ok(serialize_hex(&proof).into())
}

pub(super) async fn verifytxoutproof(call: Call) -> Result<Value> {
    let proof: MerkleBlock = deserialize(&call.get::<HexBytes>("proof")?.0)
        .map_err(|error| Code::MISC.error(format!("Proof decode failed: {error}")))?;
    let (node, mut txids) = (&call.context.node, Vec::new());
    if proof.extract_matches(&mut txids, &mut Vec::new()).is_err() {
        return Ok(json!([]));
    }
    let header = node
        .header(hash_hex(proof.header.block_hash()))
        .await
        .found()?
        .filter(|it| it.status == TipStatus::Active && it.transaction_count > 0)
        .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Block not found in chain"))?;
    // Security: with a wrong count, a proof can pass off an inner node of the tree as a transaction.
    if header.transaction_count != proof.txn.num_transactions() {
        return Ok(json!([]));
    }
    Ok(txids.iter().map(ToString::to_string).collect())
}
