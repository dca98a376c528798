//! Single blocks and their headers.

use bitcoin::{Block, Transaction};
use serde_json::{Value, json};
use synod_api::node::coins::UtxoBody;
use synod_api::node::{BlockBody, TipStatus};
use synod_api::{ClientError, HashHex, NodeClient};

use crate::amount::btc;
use crate::call::Call;
use crate::error::{Code, Result, RpcError};
use crate::json::Json;
use crate::render::{self, without_nulls};

/// Translates the failure of a request about a block.
pub(super) fn block_error(error: ClientError) -> RpcError {
    match error.code() {
        Some("block-not-found") => Code::INVALID_ADDRESS_OR_KEY.error("Block not found"),
        Some("block-pruned") => Code::MISC.error("Block not available (pruned data)"),
        Some("block-not-stored") => Code::MISC.error("Block not available (not fully downloaded)"),
        _ => error.into(),
    }
}

pub(super) async fn find_block(node: &NodeClient, hash: HashHex) -> Result<BlockBody> {
    node.block(hash).await.map_err(block_error)
}

/// Reads the parameter `verbosity`, which may also be a boolean.
pub(super) fn verbosity(call: &Call, default: i64) -> Result<i64> {
    match call.get::<Json>("verbosity")?.kind() {
        "bool" => Ok(call.get::<bool>("verbosity")?.into()),
        _ => call.get_or("verbosity", default),
    }
}

/// A block and the coins that it spent.
pub(super) struct FullBlock {
    pub(super) block: Block,
    /// `None` if the block was never connected.
    spent: Option<Vec<UtxoBody>>,
}

impl FullBlock {
    pub(super) async fn load(node: &NodeClient, hash: HashHex) -> Result<Self> {
        let (raw, spent) = tokio::join!(node.block_raw(hash), node.spent_coins(hash));
        let block = render::decode(&raw.map_err(block_error)?)?;
        let spent = match spent {
            Err(error) if error.code() == Some("block-not-connected") => None,
            spent => Some(spent.map_err(block_error)?.coins),
        };
        Ok(Self { block, spent })
    }

    pub(super) fn is_connected(&self) -> bool {
        self.spent.is_some()
    }

    /// Returns each transaction with the coins that it spent: none for the coinbase, or where they are unknown.
    pub(super) fn transactions(&self) -> impl Iterator<Item = (&Transaction, &[UtxoBody])> {
        let mut rest = self.spent.as_deref().unwrap_or_default();
        self.block.txdata.iter().map(move |transaction| {
            let count = transaction.input.len() * usize::from(!transaction.is_coinbase());
            (transaction, rest.split_off(..count).unwrap_or_default())
        })
    }
}

/// Returns a transaction with its hex and, if the coins that it spent are known, its fee.
pub(super) fn with_hex_and_fee(
    (transaction, spent): (&Transaction, &[UtxoBody]),
    has_prevouts: bool,
) -> Value {
    let mut shown = render::transaction(transaction, if has_prevouts { spent } else { &[] });
    shown["hex"] = const_hex::encode(render::encode_transaction(transaction)).into();
    if !spent.is_empty() {
        shown["fee"] = btc(render::fee(transaction, spent));
    }
    shown
}

pub(super) async fn getblock(call: Call) -> Result<Value> {
    let (node, hash) = (&call.context.node, call.get("blockhash")?);
    let verbosity = verbosity(&call, 1)?;
    if verbosity <= 0 {
        let raw = node.block_raw(hash).await.map_err(block_error)?;
        return Ok(const_hex::encode(raw).into());
    }
    let block = find_block(node, hash).await?;
    let mut shown = block_header(&block);
    shown["strippedsize"] = block.stripped_size.into();
    shown["size"] = block.size.into();
    shown["weight"] = block.weight.into();
    shown["tx"] = if verbosity == 1 {
        json!(block.transactions)
    } else {
        let full = FullBlock::load(node, hash).await?;
        let show = |it| with_hex_and_fee(it, verbosity > 2);
        full.transactions().map(show).collect()
    };
    Ok(shown)
}

pub(super) async fn getblockheader(call: Call) -> Result<Value> {
    let (hash, is_verbose) = (call.get("blockhash")?, call.get_or("verbose", true)?);
    let block = find_block(&call.context.node, hash).await?;
    Ok(if is_verbose {
        block_header(&block)
    } else {
        json!(block.header.header)
    })
}

pub(crate) fn block_header(block: &BlockBody) -> Value {
    let header = &block.header;
    let is_active = header.status == TipStatus::Active;
    without_nulls(json!({
        "hash": header.hash,
        "confirmations": if is_active { i64::from(header.confirmations) } else { -1 },
        "height": header.height,
        "version": header.version,
        "versionHex": format!("{:08x}", header.version),
        "merkleroot": header.merkle_root,
        "time": header.time,
        "mediantime": header.median_time,
        "nonce": header.nonce,
        "bits": header.bits,
        "difficulty": header.difficulty,
        "chainwork": header.chainwork,
        "nTx": header.transaction_count,
        "previousblockhash": (header.height > 0).then_some(header.previous_block_hash),
        "nextblockhash": header.next_block_hash,
    }))
}
