//! Statistics of the chain and its UTXO set.

use std::sync::Arc;

use bitcoin::block::Header;
use bitcoin::{CompactTarget, Work};
use serde_json::{Value, json};
use synod_api::node::{ChainStatus, HeaderBody, MAX_HEADERS, TipStatus};
use synod_api::{HashHex, NodeClient};

use super::ancestors::nearest_cached;
use super::blocks::find_header;
use crate::amount::btc;
use crate::call::Call;
use crate::context::Context;
use crate::error::{Code, Result, RpcError};
use crate::json::Json;
use crate::render::{decode, without_nulls};

/// The blocks over which the hash rate is estimated by default.
pub(super) const HASH_RATE_BLOCKS: u32 = 120;
/// Bitcoin's interval between changes of difficulty.
const RETARGET_BLOCKS: u32 = 2016;
/// The default window of `getchaintxstats`: 30 days of Bitcoin's blocks.
const MONTH_BLOCKS: u32 = 4320;
/// What Core's `bogosize` counts for a coin besides its script.
const BOGO_BYTES_PER_COIN: u64 = 50;

pub(super) async fn getdifficulty(call: Call) -> Result<Value> {
    Ok(call.context.node.chain().await?.difficulty.into())
}

pub(super) async fn getnetworkhashps(call: Call) -> Result<Value> {
    let (blocks, height) = (
        call.get_or("nblocks", i64::from(HASH_RATE_BLOCKS))?,
        call.get_or("height", -1_i64)?,
    );
    let chain = call.context.node.chain().await?;
    let height = match u32::try_from(height) {
        Ok(height) if height <= chain.height => height,
        _ if height == -1 => chain.height,
        _ => return Err(Code::INVALID_PARAMETER.error("Block does not exist at specified height")),
    };
    let blocks = match blocks {
        -1 => height % RETARGET_BLOCKS + 1,
        1.. => u32::try_from(blocks).unwrap_or(u32::MAX),
        _ => {
            return Err(
                Code::INVALID_PARAMETER.error("Invalid nblocks. Must be a positive number or -1.")
            );
        }
    };
    Ok(hash_rate(&call.context.node, &chain, height, blocks)
        .await?
        .into())
}

/// Returns the work per second of the blocks up to a height; 0 if no time passed, or without proof of work.
pub(super) async fn hash_rate(
    node: &NodeClient,
    chain: &ChainStatus,
    height: u32,
    blocks: u32,
) -> Result<f64> {
    if !chain.is_mined() {
        return Ok(0.0);
    }
    let (mut earliest, mut latest) = (u32::MAX, 0);
    let mut sum = Work::from_be_bytes([0; 32]);
    let mut previous: Option<(CompactTarget, Work)> = None;
    for from in (height.saturating_sub(blocks)..=height).step_by(MAX_HEADERS as usize) {
        let page = node
            .headers_raw(from, MAX_HEADERS.min(height - from + 1))
            .await;
        for raw in page.map_err(RpcError::of_read)?.chunks(Header::SIZE) {
            let header: Header = decode(raw)?;
            (earliest, latest) = (earliest.min(header.time), header.time.max(latest));
            // Speed: a target's work takes a long division, and the target seldom changes.
            let work = match previous {
                Some((bits, work)) if bits == header.bits => work,
                _ => header.work(),
            };
            // The first block only marks the start.
            if previous.replace((header.bits, work)).is_some() {
                sum = sum + work;
            }
        }
    }
    if earliest >= latest {
        return Ok(0.0);
    }
    let bytes = sum.to_be_bytes();
    let work = bytes
        .iter()
        .fold(0.0, |sum, byte| sum * 256.0 + f64::from(*byte));
    Ok(work / f64::from(latest - earliest))
}

pub(super) async fn getchaintxstats(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let last = active_header(node, call.get("blockhash")?).await?;
    let longest = last.height.saturating_sub(1);
    let blocks = u32::try_from(call.get_or("nblocks", i64::from(MONTH_BLOCKS.min(longest)))?)
        .ok()
        .filter(|blocks| *blocks <= longest)
        .ok_or_else(|| {
            Code::INVALID_PARAMETER
                .error("Invalid block count: should be between 0 and the block's height - 1")
        })?;
    let page = node.headers(last.height - blocks, 1).await?;
    let before = page.items.into_iter().next().ok_or_else(not_in_chain)?;
    // The lower block goes first, so that the way back from the higher one ends there.
    let earlier = count_transactions(&call.context, before.clone()).await?;
    let total = count_transactions(&call.context, last.clone()).await?;
    let count = total.saturating_sub(earlier);
    let seconds = last.median_time.saturating_sub(before.median_time);
    Ok(without_nulls(json!({
        "time": last.time,
        "txcount": total,
        "window_final_block_hash": last.hash,
        "window_final_block_height": last.height,
        "window_block_count": blocks,
        "window_interval": (blocks > 0).then_some(seconds),
        "window_tx_count": (blocks > 0).then_some(count),
        "txrate": (seconds > 0).then(|| count as f64 / f64::from(seconds)),
    })))
}

/// Returns a header of the active chain, by default the tip's.
async fn active_header(node: &NodeClient, hash: Option<HashHex>) -> Result<HeaderBody> {
    let hash = match hash {
        Some(hash) => hash,
        None => node.chain().await?.best_block_hash,
    };
    let header = find_header(node, hash).await?;
    if header.status != TipStatus::Active {
        return Err(not_in_chain());
    }
    Ok(header)
}

fn not_in_chain() -> RpcError {
    Code::INVALID_PARAMETER.error("Block is not in main chain")
}

/// Returns the number of transactions up to a block, going back to a cached one or to the genesis block.
async fn count_transactions(context: &Arc<Context>, last: HeaderBody) -> Result<u64> {
    let near = [last.hash, last.previous_block_hash];
    let is_long = near
        .iter()
        .all(|it| context.transaction_counts.get(it).is_none());
    let (turns, context) = (&context.walks, Arc::clone(context));
    let count = async move {
        let (cache, hash, mut total) = (&context.transaction_counts, last.hash, 0);
        let mut is_complete = true;
        let cached = nearest_cached(&context.node, cache, last, |it| {
            total += u64::from(it.transaction_count);
            is_complete &= it.transaction_count > 0;
        });
        let earlier = cached.await?.unwrap_or(0);
        // A node that started from a snapshot lacks the blocks below it.
        if !is_complete {
            return Err(Code::MISC.error("Block not available (not fully downloaded)"));
        }
        cache.insert(hash, earlier + total);
        Ok(earlier + total)
    };
    turns.run_if(is_long, count).await
}

pub(super) async fn gettxoutsetinfo(call: Call) -> Result<Value> {
    let hash_type = call.get_or("hash_type", "hash_serialized_3".to_owned())?;
    if !matches!(hash_type.as_str(), "hash_serialized_3" | "muhash" | "none") {
        return Err(
            Code::INVALID_PARAMETER.error(format!("'{hash_type}' is not a valid hash_type"))
        );
    }
    if call.get::<Option<Json>>("hash_or_height")?.is_some() {
        return Err(Code::INVALID_PARAMETER
            .error("Querying specific block heights requires coinstatsindex"));
    }
    let stats = call
        .context
        .node
        .utxo_set_stats(hash_type == "muhash")
        .await
        .map_err(RpcError::of_read)?;
    let mut shown = json!({
        "height": stats.tip.height,
        "bestblock": stats.tip.hash,
        "txouts": stats.coins,
        "transactions": stats.transactions,
        "bogosize": stats.coins * BOGO_BYTES_PER_COIN + stats.script_bytes,
        "disk_size": stats.stored_bytes,
        "total_amount": btc(stats.total_sat),
    });
    if hash_type != "none" {
        shown[hash_type] = json!(stats.hash);
    }
    Ok(shown)
}
