//! `getblockfilter`: BIP158 filters, computed on request.

use std::collections::VecDeque;
use std::sync::Arc;

use bitcoin::Block;
use bitcoin::bip158::{BlockFilter, BlockFilterWriter, FilterHeader};
use bitcoin::hashes::Hash;
use serde_json::{Value, json};
use synod_api::node::{MAX_HEADERS, frames};
use synod_api::{HashHex, NodeClient};

use super::ancestors::nearest_cached;
use super::blocks::{FullBlock, block_error, find_header, with_full_block};
use crate::call::Call;
use crate::context::Context;
use crate::error::{Code, Result};
use crate::render::{decode, hash_hex};

pub(super) async fn getblockfilter(call: Call) -> Result<Value> {
    let (context, hash) = (&call.context, call.get("blockhash")?);
    if call.get_or("filtertype", "basic".to_owned())? != "basic" {
        return Err(Code::INVALID_ADDRESS_OR_KEY.error("Unknown filtertype"));
    }
    let (filter, parent) = with_full_block(context, hash, filter_and_parent).await?;
    let previous = match context.filter_headers.get(&parent) {
        Some(header) => header,
        None if parent == HashHex::from_bytes([0; 32]) => FilterHeader::all_zeros(),
        None => {
            context
                .walks
                .run(filter_header(Arc::clone(context), parent))
                .await?
        }
    };
    let header = filter.filter_header(&previous);
    context.filter_headers.insert(hash, header);
    Ok(json!({ "filter": const_hex::encode(filter.content), "header": header.to_string() }))
}

/// Computes the filter header of a connected block, from a cached one or from the genesis block on.
async fn filter_header(context: Arc<Context>, hash: HashHex) -> Result<FilterHeader> {
    let (node, cache) = (&context.node, &context.filter_headers);
    let (last, mut missing) = (find_header(node, hash).await?, Vec::new());
    let cached = nearest_cached(node, cache, last, |it| {
        missing.push((it.height, it.hash, it.transaction_count));
    });
    let mut header = cached.await?.unwrap_or_else(FilterHeader::all_zeros);
    let mut ahead = VecDeque::new();
    while let Some((height, hash, transactions)) = missing.pop() {
        // Blocks without payments spend nothing, so one request serves many of them.
        let is_empty = transactions == 1;
        if is_empty && ahead.is_empty() {
            let next = missing.iter().rev().take(MAX_HEADERS as usize - 1);
            let count = 1 + next.take_while(|it| it.2 == 1).count();
            ahead = active_blocks(node, height, count as u32).await?;
        }
        let filter = match ahead
            .pop_front()
            .filter(|it| hash_hex(it.block_hash()) == hash)
        {
            Some(block) => basic_filter(&block, std::iter::empty()),
            None => with_full_block(&context, hash, filter_and_parent).await?.0,
        };
        header = filter.filter_header(&header);
        cache.insert(hash, header);
    }
    Ok(header)
}

async fn active_blocks(node: &NodeClient, from: u32, count: u32) -> Result<VecDeque<Block>> {
    let page = node.blocks_raw(from, count).await.map_err(block_error)?;
    let cut_short = || Code::INTERNAL.error("The node's list of blocks is cut short");
    let blocks = frames::split(page).ok_or_else(cut_short)?;
    blocks.iter().map(|raw| decode(raw)).collect()
}

fn filter_and_parent(full: &FullBlock) -> Result<(BlockFilter, HashHex)> {
    if !full.is_connected() {
        let message = "Filter not found. Block was not connected to active chain.";
        return Err(Code::INVALID_ADDRESS_OR_KEY.error(message));
    }
    let spent = full.transactions().flat_map(|(_, spent)| spent);
    let filter = basic_filter(&full.block, spent.map(|it| it.script_pubkey.as_bytes()));
    Ok((filter, hash_hex(full.block.header.prev_blockhash)))
}

fn basic_filter<'a>(block: &Block, spent_scripts: impl Iterator<Item = &'a [u8]>) -> BlockFilter {
    let mut content = Vec::new();
    let mut writer = BlockFilterWriter::new(&mut content, block);
    writer.add_output_scripts();
    spent_scripts.for_each(|it| writer.add_element(it));
    writer.finish().expect("memory takes any write");
    BlockFilter { content }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_match_the_vectors_of_bip158() {
        let Some(file) = synod_prerequisites::vectors("blockfilters.json") else {
            return;
        };
        let rows: Vec<Vec<Value>> = serde_json::from_slice(&file).expect("JSON");
        assert!(rows.len() > 1);
        let bytes = |hex: &Value| const_hex::decode(hex.as_str().expect("text")).expect("hex");
        for row in &rows[1..] {
            let block = crate::render::decode(&bytes(&row[2])).expect("a block");
            let scripts: Vec<_> = row[3]
                .as_array()
                .expect("a list")
                .iter()
                .map(bytes)
                .collect();
            let filter = basic_filter(&block, scripts.iter().map(Vec::as_slice));
            assert_eq!(filter.content, bytes(&row[5]), "height {}", row[0]);
        }
    }
}
