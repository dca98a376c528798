//! `getblockfilter`: BIP158 filters, computed on request.

use bitcoin::Block;
use bitcoin::bip158::{BlockFilter, BlockFilterWriter, FilterHash, FilterHeader};
use bitcoin::hashes::Hash;
use serde_json::{Value, json};
use synod_api::{HashHex, NodeClient};

use super::blocks::FullBlock;
use crate::call::Call;
use crate::context::Context;
use crate::error::{Code, Result};
use crate::render::hash_hex;

/// Returns the filter header of a block, going back to a cached one or to the genesis block.
async fn filter_header(context: &Context, mut hash: HashHex) -> Result<FilterHeader> {
    let mut missing = Vec::new();
    let mut header = loop {
        if hash == HashHex::from_bytes([0; 32]) {
            break FilterHeader::all_zeros();
        }
        if let Some(header) = context.filter_headers.get(&hash) {
            break header;
        }
        let (filter, parent) = filter_and_parent(&context.node, hash).await?;
        missing.push((hash, FilterHash::hash(&filter.content)));
        hash = parent;
    };
    for (hash, filter_hash) in missing.into_iter().rev() {
        header = filter_hash.filter_header(&header);
        context.filter_headers.insert(hash, header);
    }
    Ok(header)
}

pub(super) async fn getblockfilter(call: Call) -> Result<Value> {
    let (context, hash) = (&call.context, call.get("blockhash")?);
    if call.get_or("filtertype", "basic".to_owned())? != "basic" {
        return Err(Code::INVALID_ADDRESS_OR_KEY.error("Unknown filtertype"));
    }
    let (filter, parent) = filter_and_parent(&context.node, hash).await?;
    let header = filter.filter_header(&filter_header(context, parent).await?);
    context.filter_headers.insert(hash, header);
    Ok(json!({ "filter": const_hex::encode(filter.content), "header": header.to_string() }))
}

async fn filter_and_parent(node: &NodeClient, hash: HashHex) -> Result<(BlockFilter, HashHex)> {
    let full = FullBlock::load(node, hash).await?;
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
