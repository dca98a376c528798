//! Statistics of the chain and its UTXO set.

use bitcoin::Work;
use serde_json::{Value, json};
use synod_api::node::{ChainStatus, HeaderBody, MAX_PAGE, TipStatus};
use synod_api::{HashHex, NodeClient};

use super::blocks::{block_error, find_block};
use crate::amount::btc;
use crate::call::Call;
use crate::context::Context;
use crate::error::{Code, Result};
use crate::json::Json;
use crate::render::without_nulls;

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
    let (mut earliest, mut latest, mut first, mut last) = (u32::MAX, 0, None, None);
    for from in (height.saturating_sub(blocks)..=height).step_by(MAX_PAGE as usize) {
        for header in node
            .headers(from, MAX_PAGE.min(height - from + 1))
            .await?
            .items
        {
            (earliest, latest) = (earliest.min(header.time), header.time.max(latest));
            last = Some(Work::from_be_bytes(header.chainwork.to_bytes()));
            first = first.or(last);
        }
    }
    Ok(match (first, last) {
        (Some(first), Some(last)) if chain.is_mined() && first < last && earliest < latest => {
            let bytes = (last - first).to_be_bytes();
            let work = bytes
                .iter()
                .fold(0.0, |sum, byte| sum * 256.0 + f64::from(*byte));
            work / f64::from(latest - earliest)
        }
        _ => 0.0,
    })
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
    let before = node
        .block_at(last.height - blocks)
        .await
        .map_err(block_error)?
        .header;
    let total = count_transactions(&call.context, last.hash).await?;
    let count = total.saturating_sub(count_transactions(&call.context, before.hash).await?);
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
    let header = find_block(node, hash).await?.header;
    if header.status != TipStatus::Active {
        return Err(Code::INVALID_PARAMETER.error("Block is not in main chain"));
    }
    Ok(header)
}

/// Returns the number of transactions up to a block, going back to a cached one or to the genesis block.
async fn count_transactions(context: &Context, mut hash: HashHex) -> Result<u64> {
    let (mut total, mut missing) = (0, Vec::new());
    while hash != HashHex::from_bytes([0; 32]) {
        if let Some(cached) = context.transaction_counts.get(&hash) {
            total = cached;
            break;
        }
        let block = find_block(&context.node, hash).await?;
        missing.push((hash, block.header.transaction_count));
        hash = block.header.previous_block_hash;
    }
    for (hash, count) in missing.into_iter().rev() {
        total += u64::from(count);
        context.transaction_counts.insert(hash, total);
    }
    Ok(total)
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
        .await?;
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
