//! Single blocks and their headers.

use bitcoin::{Block, Transaction};
use bytes::Bytes;
use serde_json::{Value, json};
use synod_api::node::coins::UtxoBody;
use synod_api::node::{BlockBody, HeaderBody, TipStatus};
use synod_api::{ClientError, HashHex, NodeClient};

use crate::amount::btc;
use crate::call::Call;
use crate::context::{Context, MAX_INLINE_BYTES, MAX_INLINE_JSON_BYTES};
use crate::error::{Code, Result, RpcError};
use crate::json::Json;
use crate::render::{self, without_nulls};

/// Translates the failure of a request about a block.
pub(super) fn block_error(error: ClientError) -> RpcError {
    match error.code() {
        Some("block-not-found") => Code::INVALID_ADDRESS_OR_KEY.error("Block not found"),
        Some("block-pruned") => Code::MISC.error("Block not available (pruned data)"),
        Some("block-not-stored") => Code::MISC.error("Block not available (not fully downloaded)"),
        _ => RpcError::of_read(error),
    }
}

pub(super) async fn find_header(node: &NodeClient, hash: HashHex) -> Result<HeaderBody> {
    node.header(hash).await.map_err(block_error)
}

/// Converts the node's summary of a block; a large one on another thread.
pub(super) async fn with_summary<T: Send + 'static>(
    context: &Context,
    hash: HashHex,
    convert: fn(BlockBody) -> T,
) -> Result<T> {
    let json = context
        .node
        .block_unparsed(hash)
        .await
        .map_err(block_error)?;
    let is_long = json.size() > MAX_INLINE_JSON_BYTES;
    let work = async move { json.parse().map(convert).map_err(RpcError::from) };
    context.conversions.run_if(is_long, work).await
}

/// Converts a block with the coins that it spent; a large one on another thread.
pub(super) async fn with_full_block<T: Send + 'static>(
    context: &Context,
    hash: HashHex,
    convert: impl FnOnce(&FullBlock) -> Result<T> + Send + 'static,
) -> Result<T> {
    let raw = context.node.block_raw(hash).await.map_err(block_error)?;
    let (is_long, node) = (raw.len() > MAX_INLINE_BYTES, context.node.clone());
    let work = async move {
        let full = FullBlock::load(&node, hash, raw).await?;
        convert(&full)
    };
    context.conversions.run_if(is_long, work).await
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
    async fn load(node: &NodeClient, hash: HashHex, raw: Bytes) -> Result<Self> {
        let block = render::decode(&raw)?;
        let spent = match node.spent_coins(hash).await {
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
    if verbosity == 1 {
        return with_summary(&call.context, hash, |block| {
            let transactions = json!(block.transactions);
            show_block(
                &block.header,
                block.size.into(),
                block.weight.into(),
                transactions,
            )
        })
        .await;
    }
    let header = find_header(node, hash).await?;
    with_full_block(&call.context, hash, move |full| {
        let show = |it| with_hex_and_fee(it, verbosity > 2);
        let transactions = full.transactions().map(show).collect();
        let (size, weight) = (full.block.total_size() as u64, full.block.weight().to_wu());
        Ok(show_block(&header, size, weight, transactions))
    })
    .await
}

fn show_block(header: &HeaderBody, size: u64, weight: u64, transactions: Value) -> Value {
    let mut shown = block_header(header);
    // BIP141: the weight is three times the stripped size, plus the size.
    shown["strippedsize"] = (weight.saturating_sub(size) / 3).into();
    shown["size"] = size.into();
    shown["weight"] = weight.into();
    shown["tx"] = transactions;
    shown
}

pub(super) async fn getblockheader(call: Call) -> Result<Value> {
    let (hash, is_verbose) = (call.get("blockhash")?, call.get_or("verbose", true)?);
    let header = find_header(&call.context.node, hash).await?;
    Ok(if is_verbose {
        block_header(&header)
    } else {
        json!(header.header)
    })
}

pub(crate) fn block_header(header: &HeaderBody) -> Value {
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
