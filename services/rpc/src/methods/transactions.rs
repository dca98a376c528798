//! Reading and decoding transactions.

use std::sync::LazyLock;

use bitcoin::constants::genesis_block;
use bitcoin::{Network, Transaction};
use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::node::{BlockTransactions, TipStatus, TransactionContext};

use super::blocks::{find_header, verbosity, with_full_block, with_hex_and_fee, with_summary};
use crate::call::Call;
use crate::context::{Context, MAX_INLINE_BYTES};
use crate::error::{Code, Found, Result, RpcError};
use crate::json::parse_hex;
use crate::render::{self, hash_hex};

/// The most blocks outside the active chain that are searched for a transaction.
const MAX_STALE_BLOCKS: u32 = 1000;

static GENESIS_COINBASE: LazyLock<HashHex> =
    LazyLock::new(|| hash_hex(genesis_block(Network::Regtest).header.merkle_root));

fn not_found(what: &str) -> RpcError {
    let message = format!("No such {what}. Use gettransaction for wallet transactions.");
    Code::INVALID_ADDRESS_OR_KEY.error(message)
}

pub(super) async fn getrawtransaction(call: Call) -> Result<Value> {
    let (context, txid) = (&call.context, call.get::<HashHex>("txid")?);
    if txid == *GENESIS_COINBASE {
        return Err(Code::INVALID_ADDRESS_OR_KEY.error(
            "The genesis block coinbase is not considered an ordinary transaction and cannot be retrieved",
        ));
    }
    let verbosity = verbosity(&call, 0)?;
    let mut shown = if let Some(block) = call.get("blockhash")? {
        let (mut shown, is_active) = in_block(context, txid, block, verbosity).await?;
        shown["in_active_chain"] = is_active.into();
        shown
    } else {
        if verbosity <= 0 {
            if let Some(raw) = context.node.transaction_raw(txid).await.found()? {
                return Ok(const_hex::encode(raw).into());
            }
        } else if let Some(found) = context
            .node
            .transaction_context(txid, verbosity > 1)
            .await
            .found()?
        {
            return show(context, found).await;
        }
        let block = find_stale_block(context, txid).await?;
        let block = block.ok_or_else(|| not_found("mempool or blockchain transaction"))?;
        in_block(context, txid, block, verbosity).await?.0
    };
    Ok(if verbosity > 0 {
        shown
    } else {
        shown["hex"].take()
    })
}

/// Finds a transaction's block among those that have left the active chain, which Core's index keeps and the node's does not.
async fn find_stale_block(context: &Context, txid: HashHex) -> Result<Option<HashHex>> {
    let mut left = MAX_STALE_BLOCKS;
    for tip in context.node.tips().await? {
        let (mut hash, length) = (tip.hash, tip.branch_length.min(left));
        left -= length;
        for _ in 0..length {
            let block = match with_summary(context, hash, |block| block).await {
                Ok(block) => block,
                // The node has only its header.
                Err(error) if error.code == Code::MISC && !error.is_overload => {
                    hash = find_header(&context.node, hash).await?.previous_block_hash;
                    continue;
                }
                Err(error) => return Err(error),
            };
            // The fees of a block are known once it has been connected.
            if block.fees_sat.is_some()
                && matches!(&block.transactions, BlockTransactions::Ids(ids) if ids.contains(&txid))
            {
                return Ok(Some(hash));
            }
            hash = block.header.previous_block_hash;
        }
    }
    Ok(None)
}

/// Decodes a transaction of the mempool or the active chain; a large one on another thread.
async fn show(context: &Context, found: TransactionContext) -> Result<Value> {
    let is_long = found.raw.0.len() > MAX_INLINE_BYTES;
    let work = async move {
        let transaction: Transaction = render::decode(&found.raw.0)?;
        let mut shown = with_hex_and_fee((&transaction, &found.spent), true);
        if let Some((hash, time)) = found.block_hash.zip(found.block_time) {
            add_block(&mut shown, hash, found.confirmations, time);
        }
        Ok::<_, RpcError>(shown)
    };
    context.conversions.run_if(is_long, work).await
}

/// Returns a transaction of a block, and whether that is on the active chain.
async fn in_block(
    context: &Context,
    txid: HashHex,
    hash: HashHex,
    verbosity: i64,
) -> Result<(Value, bool)> {
    // The index spares reading the block, but has only the active chain and may lag.
    if let Ok(found) = context.node.transaction_context(txid, verbosity > 1).await
        && found.block_hash == Some(hash)
    {
        return Ok((show(context, found).await?, true));
    }
    let header = find_header(&context.node, hash).await?;
    with_full_block(context, hash, move |full| {
        let is_wanted = |it: &Transaction| hash_hex(it.compute_txid()) == txid;
        let found = full.transactions().find(|it| is_wanted(it.0));
        let (transaction, spent) =
            found.ok_or_else(|| not_found("transaction found in the provided block"))?;
        let spent = if verbosity > 1 { spent } else { &[] };
        let mut shown = with_hex_and_fee((transaction, spent), true);
        add_block(&mut shown, hash, header.confirmations, header.time);
        Ok((shown, header.status == TipStatus::Active))
    })
    .await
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
