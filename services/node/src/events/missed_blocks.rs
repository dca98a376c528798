//! Events of blocks that were connected before a crash and never reported.
//!
//! A block is durable before its event is written, so after a crash between the two no client has
//! been notified of the block. The next start reports such blocks first.

use std::collections::BTreeSet;

use synod_api::HashHex;
use synod_api::node::{Event as EventBody, EventKind};
use synod_node_core::Event;
use synod_primitives::{BlockHash, Height};
use synod_service::{EventLog, PastEvent};
use synod_sqlite::{Reader, StoreError};

use super::{convert, publish, reorganized};

/// The most blocks that are reported at a start; after more, clients have to read everything again.
const MAX_MISSED_BLOCKS: usize = 10_000;

/// Reports the blocks not yet announced to clients; returns the transactions that they believe to
/// be in the mempool.
///
/// # Errors
/// The store failed or is damaged.
pub(crate) async fn report_missed_blocks(
    log: &EventLog,
    past: &[PastEvent],
    reader: &Reader,
    tip: BlockHash,
) -> Result<BTreeSet<HashHex>, StoreError> {
    let known = ClientView::of(past);
    let Some(last) = known
        .last_block
        .filter(|it| *it != LastBlock::Connected(tip))
    else {
        return Ok(known.mempool);
    };
    match find_missed(reader, last).await? {
        Some(missed) => report(log, reader, &missed).await?,
        None => {
            log.forget();
            return Ok(BTreeSet::new());
        }
    }
    Ok(known.mempool)
}

/// The last block whose connection or disconnection was reported.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LastBlock {
    Connected(BlockHash),
    Disconnected(BlockHash),
}

/// What clients know from past events.
#[derive(Default)]
struct ClientView {
    last_block: Option<LastBlock>,
    mempool: BTreeSet<HashHex>,
}

impl ClientView {
    fn of(past: &[PastEvent]) -> Self {
        let mut known = Self::default();
        let parse = |it: &PastEvent| serde_json::from_str::<EventBody>(&it.json).ok();
        let is_block =
            |it: &&PastEvent| matches!(&*it.name, "block_connected" | "block_disconnected");
        // Only the last block matters, so the others are not parsed.
        let last_block = past.iter().rev().filter(is_block).find_map(parse);
        let others = past.iter().filter(|it| !is_block(it)).filter_map(parse);
        for body in others.chain(last_block) {
            match body.kind {
                EventKind::BlockConnected { hash, .. } => {
                    let hash = BlockHash::from_bytes(hash.to_internal());
                    known.last_block = Some(LastBlock::Connected(hash));
                }
                EventKind::BlockDisconnected { hash, .. } => {
                    let hash = BlockHash::from_bytes(hash.to_internal());
                    known.last_block = Some(LastBlock::Disconnected(hash));
                }
                EventKind::Transaction { txid, .. } => {
                    known.mempool.insert(txid);
                }
                EventKind::TransactionRemoved { txid, .. } => {
                    known.mempool.remove(&txid);
                }
                _ => {}
            }
        }
        known
    }
}

/// The blocks between what clients know and the tip.
#[derive(Default)]
struct MissedBlocks {
    fork: Height,
    disconnected: Vec<BlockHash>,
    connected: Vec<BlockHash>,
}

/// Finds the blocks between the last reported one and the tip; `None` when clients have to read
/// everything again, since that block is unknown or there are too many.
async fn find_missed(reader: &Reader, last: LastBlock) -> Result<Option<MissedBlocks>, StoreError> {
    let hash = match last {
        LastBlock::Connected(hash) => hash,
        LastBlock::Disconnected(hash) => match reader.find_header(hash).await? {
            Some(record) => record.header.previous_block_hash,
            None => return Ok(None),
        },
    };
    let Some(mut at) = reader.find_header(hash).await? else {
        return Ok(None);
    };
    let mut missed = MissedBlocks::default();
    while reader.active_hash(at.height).await? != Some(at.hash) {
        missed.disconnected.push(at.hash);
        if missed.disconnected.len() > MAX_MISSED_BLOCKS {
            return Ok(None);
        }
        at = reader.header(at.header.previous_block_hash).await?;
    }
    missed.fork = at.height;
    missed.connected = reader
        .active_chain(at.height.next(), MAX_MISSED_BLOCKS + 1)
        .await?;
    Ok((missed.connected.len() <= MAX_MISSED_BLOCKS).then_some(missed))
}

async fn report(log: &EventLog, reader: &Reader, missed: &MissedBlocks) -> Result<(), StoreError> {
    let MissedBlocks {
        fork,
        disconnected,
        connected,
    } = missed;
    let mut events = Vec::new();
    let mut height = fork.0 + u32::try_from(disconnected.len()).unwrap_or(u32::MAX);
    for hash in disconnected {
        let hash = *hash;
        events.push(convert(&Event::BlockDisconnected {
            hash,
            height: Height(height),
        }));
        height -= 1;
    }
    for hash in connected {
        let record = reader.header(*hash).await?;
        events.push(convert(&Event::BlockConnected {
            hash: *hash,
            height: record.height,
            header: record.header,
            transaction_count: record.transaction_count,
        }));
    }
    if !disconnected.is_empty() {
        events.push(reorganized(*fork, disconnected, connected));
    }
    publish(log, events);
    if !(disconnected.is_empty() && connected.is_empty()) {
        tracing::info!(
            disconnected = disconnected.len(),
            connected = connected.len(),
            "blocks of the last run were reported to clients of /v1/events"
        );
    }
    Ok(())
}
