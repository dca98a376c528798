//! The chain as a whole.

use serde_json::{Value, json};
use synod_api::NodeClient;
use synod_api::node::status::NodeStatus;
use synod_api::node::{ChainStatus, TipStatus};

use super::blocks::find_header;
use crate::call::Call;
use crate::error::{Code, Result};
use crate::render::without_nulls;

/// Every network has regtest's genesis block and addresses, which is what clients take from this name.
pub(super) const CHAIN: &str = "regtest";

/// Reads the state of the chain and of the node with one request.
pub(super) async fn chain_and_status(node: &NodeClient) -> Result<(ChainStatus, NodeStatus)> {
    let mut status = node.node_status_with_chain().await?;
    let missing = || Code::INTERNAL.error("The node did not report its chain; upgrade it");
    Ok((status.chain.take().ok_or_else(missing)?, status))
}

pub(super) async fn getblockchaininfo(call: Call) -> Result<Value> {
    let (chain, status) = chain_and_status(&call.context.node).await?;
    let headers = chain.height.saturating_add(status.headers_ahead);
    Ok(without_nulls(json!({
        "chain": CHAIN,
        "blocks": chain.height,
        "headers": headers,
        "bestblockhash": chain.best_block_hash,
        "difficulty": chain.difficulty,
        "time": chain.time,
        "mediantime": chain.median_time,
        "verificationprogress": (f64::from(chain.height) + 1.0) / (f64::from(headers) + 1.0),
        // Core reports true until the tip is recent, and test suites mine their first block on seeing that.
        "initialblockdownload": chain.initial_sync || chain.height == 0,
        "chainwork": chain.chainwork,
        "size_on_disk": status.database_bytes,
        "pruned": chain.pruned,
        "pruneheight": chain.prune_height,
        "warnings": chain.warnings,
    })))
}

pub(super) async fn getblockcount(call: Call) -> Result<Value> {
    Ok(call.context.node.chain().await?.height.into())
}

pub(super) async fn getbestblockhash(call: Call) -> Result<Value> {
    Ok(json!(call.context.node.chain().await?.best_block_hash))
}

pub(super) async fn getblockhash(call: Call) -> Result<Value> {
    let out_of_range = || Code::INVALID_PARAMETER.error("Block height out of range");
    let height = u32::try_from(call.get::<i64>("height")?).map_err(|_| out_of_range())?;
    let page = call.context.node.headers(height, 1).await?;
    Ok(json!(page.items.first().ok_or_else(out_of_range)?.hash))
}

pub(super) async fn getchaintips(call: Call) -> Result<Value> {
    let mut tips = call.context.node.tips().await?;
    tips.sort_by_key(|it| (std::cmp::Reverse(it.height), it.status != TipStatus::Active));
    let shown = tips.iter().map(|tip| {
        json!({
            "height": tip.height,
            "hash": tip.hash,
            "branchlen": tip.branch_length,
            "status": tip.status,
        })
    });
    Ok(shown.collect())
}

pub(super) async fn getdeploymentinfo(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let (chain, status) = chain_and_status(node).await?;
    let (hash, height) = match call.get("blockhash")? {
        Some(hash) => (hash, find_header(node, hash).await?.height),
        None => (chain.best_block_hash, chain.height),
    };
    let heights = status.activations;
    // A soft fork is reported as active if it applies to the next block.
    let buried =
        |from: u32| json!({ "type": "buried", "active": height + 1 >= from, "height": from });
    Ok(json!({
        "hash": hash,
        "height": height,
        "deployments": {
            "bip34": buried(heights.bip34),
            "bip65": buried(heights.bip65),
            "bip66": buried(heights.bip66),
            "csv": buried(heights.csv),
            "segwit": buried(heights.segwit),
            // The start time -1 means "always active".
            "taproot": {
                "type": "bip9", "height": 0, "active": true,
                "bip9": {
                    "start_time": -1, "timeout": i64::MAX, "min_activation_height": 0,
                    "status": "active", "since": 0, "status_next": "active",
                },
            },
        },
    }))
}

pub(super) async fn getindexinfo(call: Call) -> Result<Value> {
    let name = call.get_or("index_name", String::new())?;
    if !matches!(name.as_str(), "" | "txindex") {
        return Ok(json!({}));
    }
    let (chain, status) = chain_and_status(&call.context.node).await?;
    let behind = status.transaction_index_behind;
    let height = chain.height.saturating_sub(behind);
    Ok(json!({ "txindex": { "synced": behind == 0, "best_block_height": height } }))
}
