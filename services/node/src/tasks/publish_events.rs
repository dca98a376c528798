//! Passes events of the chain on: to clients of `/v1/events` and to peers.

use std::collections::BTreeSet;
use std::sync::Arc;

use synod_api::HashHex;
use synod_gossip::{CompactBlock, NewBlock};
use synod_node_core::Event;
use synod_primitives::{Block, BlockHash, Height, Wtxid};

use crate::chain::{EventBatch, EventReceiver};
use crate::events::{publish, to_api};
use crate::locks::read;
use crate::state::AppState;

/// The most blocks of one batch that are announced: more are a bulk import, of which only the last
/// ones matter to peers.
const MAX_ANNOUNCED_BLOCKS: usize = 3;

/// Passes on events until the chain thread ends. `announced` are transactions that were announced to
/// clients before this start.
pub(super) async fn run(
    mut receiver: EventReceiver,
    state: AppState,
    mut announced: BTreeSet<HashHex>,
) {
    while let Some(batches) = receiver.next().await {
        let events = || batches.iter().flat_map(|batch| &batch.events);
        events().for_each(|event| state.reorganizations.observe(event));
        // Clients come first, because announcing a block reads the database.
        let for_clients = events().flat_map(|event| to_api(event.clone(), &mut announced));
        publish(&state.events, for_clients.collect());
        receiver.mark_delivered(batches.len());
        for batch in &batches {
            announce_blocks(&state, batch).await;
        }
        announce_transactions(&state, &batches);
        receiver.pause().await;
    }
}

/// Announces new blocks to peers, unless further ones follow at once.
async fn announce_blocks(state: &AppState, batch: &EventBatch) {
    let blocks = batch.events.iter().filter_map(|event| match event {
        Event::BlockConnected { hash, height, .. } if !batch.has_more_blocks => {
            Some((*hash, *height))
        }
        _ => None,
    });
    let blocks: Vec<(BlockHash, Height)> = blocks.collect();
    for (hash, height) in &blocks[blocks.len().saturating_sub(MAX_ANNOUNCED_BLOCKS)..] {
        if let Some(block) = new_block(state, *hash, *height).await {
            state.peers.relay().announce_block(&Arc::new(block));
        }
    }
}

/// Announces new transactions to peers.
fn announce_transactions(state: &AppState, batches: &[EventBatch]) {
    let skips_returned = state.peers.relay().announces_only_submitted();
    let events = batches.iter().flat_map(|batch| {
        // The transactions that a reorganization returns to the mempool follow its event.
        batch.events.iter().take_while(move |event| {
            !(skips_returned && matches!(event, Event::Reorganized { .. }))
        })
    });
    let transactions = events.filter_map(|event| match event {
        Event::TransactionAdded { wtxid, .. } => Some(*wtxid),
        _ => None,
    });
    let transactions: Vec<Wtxid> = transactions.collect();
    if !transactions.is_empty() {
        state.peers.relay().announce_transactions(&transactions);
    }
}

/// Reads a block and makes its compact form.
async fn new_block(state: &AppState, hash: BlockHash, height: Height) -> Option<NewBlock> {
    let headers = state.reader.headers_with_proofs(&[hash]).await;
    let (_, proof) = headers.ok()?.pop()?;
    let raw = state.reader.block(hash).await.ok().flatten()?;
    let block = Block::decode(&raw).ok()?;
    let mut nonce = [0; 8];
    getrandom::fill(&mut nonce).ok()?;
    let nonce = u64::from_le_bytes(nonce);
    let mempool = read(state.chain.mempool()).len();
    let compact = CompactBlock::of(&block, proof, nonce, mempool);
    Some(NewBlock {
        hash,
        header: *block.header(),
        height: height.0,
        compact: compact.encode().into(),
        nonce,
        raw,
    })
}
