//! Block templates for miners, and mining inside this process, for tests and for the first blocks
//! of a network.

mod payout;
mod templates;

use std::cell::{Cell, RefCell};

use bytes::Bytes;
use synod_node_core::{BlockTemplate, Durability, FoundWork, Node, Refusal, StorageError};
use synod_primitives::{Block, BlockHash, Script};

pub use payout::payout_script;
pub use templates::{IssuedTemplate, Templates};

/// Mines and connects blocks on the tip; returns their hashes when all are durable.
///
/// Nodes that start from different extra nonces mine different blocks, and no node repeats a block that it knows.
///
/// # Errors
/// Storage failed. The inner error, a rejected block, would be a bug of the template.
pub fn mine(
    node: &mut Node,
    count: u32,
    (script, extra_nonce): (&Script, u64),
    now: u64,
) -> Result<Result<Vec<BlockHash>, Refusal>, StorageError> {
    // Only the first block can be known, as after it was invalidated: the others have a new parent.
    let template = node.template(script.clone(), now);
    let first = Cell::new(search_unknown(node, &template, extra_nonce));
    let make = |template: &BlockTemplate| {
        first
            .take()
            .unwrap_or_else(|| search_from(template, extra_nonce))
    };
    node.generate_blocks(count, script, (now, Durability::Synced), &make)
}

/// Mines until the chain has a height; returns the blocks. Their times are one second apart from
/// `start` on, unless the engine determines them.
///
/// # Errors
/// Storage failed. The inner error, a rejected block, would be a bug of the template.
pub fn mine_up_to(
    node: &mut Node,
    script: &Script,
    height: u32,
    start: u32,
    now: u64,
) -> Result<Result<Vec<Bytes>, Refusal>, StorageError> {
    mine_shaped_up_to(node, script, height, (start, now), &|block, _| block)
}

/// Like [`mine_up_to`], but `shape` may replace each block, given with its height, by another solved one.
///
/// # Errors
/// As [`mine_up_to`].
pub fn mine_shaped_up_to(
    node: &mut Node,
    script: &Script,
    height: u32,
    (start, now): (u32, u64),
    shape: &dyn Fn(Block, u32) -> Block,
) -> Result<Result<Vec<Bytes>, Refusal>, StorageError> {
    let count = height.saturating_sub(node.view().height.0);
    if count == 0 {
        return Ok(Ok(Vec::new()));
    }
    let mined = RefCell::new(Vec::new());
    let make = |template: &BlockTemplate| {
        let mut template = template.clone();
        let wanted = start.saturating_add(template.height.0);
        template.time = template.fixed_time.unwrap_or(wanted.max(template.min_time));
        let block = shape(search(&template), template.height.0);
        mined.borrow_mut().push(block.raw().clone());
        block
    };
    // Speed: all blocks share one commit.
    let made = node.generate_blocks(count, script, (now, Durability::Synced), &make)?;
    Ok(made.map(|_| mined.into_inner()))
}

/// Submits blocks that another node of the same process mined.
///
/// # Errors
/// Storage failed. The inner error is a rejected block.
pub fn submit_blocks(
    node: &mut Node,
    blocks: &[Bytes],
    now: u64,
) -> Result<Result<(), Refusal>, StorageError> {
    for verdict in node.submit_blocks(blocks, now, Durability::Deferred)? {
        if let Err(refusal) = verdict {
            return Ok(Err(refusal));
        }
    }
    node.sync()?;
    Ok(Ok(()))
}

/// Tries nonces, and extra nonces when those run out, until the target is met.
///
/// # Panics
/// The template's target is malformed, which no engine requests.
#[must_use]
pub fn search(template: &BlockTemplate) -> Block {
    search_from(template, 0)
}

/// Searches for a block that the node does not know yet.
pub(crate) fn search_unknown(
    node: &Node,
    template: &BlockTemplate,
    extra_nonce: u64,
) -> Option<Block> {
    let tree = node.chain().tree();
    (0..=tree.len() as u64)
        .map(|skipped| search_from(template, extra_nonce.wrapping_add(skipped)))
        .find(|block| tree.find(block.hash()).is_none())
}

fn search_from(template: &BlockTemplate, extra_nonce: u64) -> Block {
    let target = template
        .bits
        .to_target()
        .expect("the engine requests a valid target");
    for extra in 0u64.. {
        let mut work = FoundWork {
            extra_nonce: extra_nonce.wrapping_add(extra).to_le_bytes(),
            time: template.time,
            nonce: 0,
            version: None,
        };
        let mut header = template.header(&work);
        for nonce in 0..=u32::MAX {
            header.nonce = nonce;
            if target.is_met_by(header.block_hash()) {
                work.nonce = nonce;
                return template.assemble(&work);
            }
        }
    }
    unreachable!("2^96 headers are more than anyone can try")
}
