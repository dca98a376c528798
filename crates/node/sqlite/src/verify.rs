//! The integrity check of a whole database.

use std::collections::HashMap;

use sqlx::{Connection as _, SqliteConnection};
use synod_primitives::{Block, BlockHash, Height, MerkleRoot};
use synod_storage::{BlockStatus, HeaderRecord};

use crate::coins::{decode_coin_key, decode_location};
use crate::error::StoreError;
use crate::keyed::{COINS, KeyedTable, TRANSACTIONS};
use crate::row::Columns;
use crate::state::ChainState;
use crate::tally::{ABOVE_ALL, BUCKETS, Bucket, bucket_of};
use crate::verify_report::{VerifyLevel, VerifyReport};
use crate::{blocks, chain, headers, meta, undo};

/// What is needed of a header to check the rest.
struct KnownHeader {
    id: i64,
    height: Height,
    status: BlockStatus,
}

/// Checks everything in one read transaction.
pub(crate) async fn run(
    connection: &mut SqliteConnection,
    level: VerifyLevel,
    mut progress: impl FnMut(&'static str),
) -> Result<VerifyReport, StoreError> {
    let mut report = VerifyReport::default();
    let mut transaction = connection.begin().await?;
    let connection = &mut *transaction;
    progress("pages");
    check_pages(connection, &mut report).await;
    let state = ChainState::load(connection).await;
    let Some(state) = report.check(state) else {
        return Ok(report);
    };
    progress("headers");
    let known = check_headers(connection, &state, &mut report).await;
    progress("active chain");
    check_chain(connection, &state, &known, &mut report).await;
    progress("records");
    check_records(connection, &state, &mut report).await;
    if level < VerifyLevel::Blocks {
        return Ok(report);
    }
    progress("blocks");
    let sizes = check_blocks(connection, &state, &known, &mut report).await;
    if level < VerifyLevel::Everything {
        return Ok(report);
    }
    progress("coins");
    report.coins = check_keyed(connection, &COINS, &mut report, |key, _| {
        decode_coin_key(key).map(|_| ())
    })
    .await;
    progress("transactions");
    let is_pruned = state.pruned_below > Height::GENESIS;
    report.transactions = check_keyed(connection, &TRANSACTIONS, &mut report, |key, value| {
        let fits = decode_location(value).is_some_and(|(id, offset, length)| {
            let end = u64::from(offset) + u64::from(length);
            sizes.get(&id).map_or(is_pruned, |size| end <= *size)
        });
        let key = || synod_primitives::hex::encode(key);
        fits.then_some(())
            .ok_or_else(|| StoreError::corrupt("transactions", key(), "points outside of a block"))
    })
    .await;
    Ok(report)
}

async fn check_pages(connection: &mut SqliteConnection, report: &mut VerifyReport) {
    for statement in ["PRAGMA integrity_check", "PRAGMA foreign_key_check"] {
        match sqlx::query(statement).fetch_all(&mut *connection).await {
            Ok(rows) => {
                for row in &rows {
                    let text = Columns::new(row, "database")
                        .text(0)
                        .unwrap_or("unreadable");
                    if text != "ok" {
                        report.note(&format!("{statement}: {text}"));
                    }
                }
            }
            Err(error) => report.note(&StoreError::from(error)),
        }
    }
}

async fn check_headers(
    connection: &mut SqliteConnection,
    state: &ChainState,
    report: &mut VerifyReport,
) -> HashMap<BlockHash, KnownHeader> {
    let mut known: HashMap<BlockHash, KnownHeader> = HashMap::new();
    let mut faults = Vec::new();
    let result = headers::scan(connection, state.headers, |id, record| {
        if let Err(fault) = check_header(id, &record, &known) {
            faults.push(fault);
        }
        let entry = KnownHeader {
            id,
            height: record.height,
            status: record.status,
        };
        if known.insert(record.hash, entry).is_some() {
            faults.push(StoreError::corrupt("headers", id, "duplicate header"));
        }
        Ok(())
    })
    .await;
    report.headers = known.len() as u64;
    report.check(result);
    faults.into_iter().for_each(|fault| report.note(&fault));
    known
}

fn check_header(
    id: i64,
    record: &HeaderRecord,
    known: &HashMap<BlockHash, KnownHeader>,
) -> Result<(), StoreError> {
    let parent = known.get(&record.header.previous_block_hash);
    let fits = match parent {
        None => record.height == Height::GENESIS,
        Some(parent) => parent.height.next() == record.height,
    };
    fits.then_some(()).ok_or_else(|| {
        StoreError::corrupt("headers", id, "the parent is missing or does not match")
    })
}

async fn check_chain(
    connection: &mut SqliteConnection,
    state: &ChainState,
    known: &HashMap<BlockHash, KnownHeader>,
    report: &mut VerifyReport,
) {
    let loaded = chain::load(connection, state.tip, Height::GENESIS, usize::MAX).await;
    let Some(hashes) = report.check(loaded) else {
        return;
    };
    for (height, hash) in (0..).zip(&hashes) {
        let at = known.get(hash).map(|known| known.height);
        if at != Some(Height(height)) {
            report.note(&format!(
                "active_chain: block {hash} is not at height {height}"
            ));
        }
    }
    for hash in [state.coins_tip, state.transactions_tip]
        .into_iter()
        .flatten()
    {
        if !known.contains_key(&hash) {
            report.note(&format!("chain_state: no header of block {hash}"));
        }
    }
}

/// Reads and hashes all blocks and undo data; returns the blocks' sizes by header id.
async fn check_blocks(
    connection: &mut SqliteConnection,
    state: &ChainState,
    known: &HashMap<BlockHash, KnownHeader>,
    report: &mut VerifyReport,
) -> HashMap<i64, u64> {
    let mut sizes = HashMap::new();
    let mut hashes: Vec<(&BlockHash, &KnownHeader)> = known.iter().collect();
    hashes.sort_unstable_by_key(|(_, known)| known.id);
    for (hash, known) in hashes {
        let is_kept = known.height > Height::GENESIS && known.height >= state.pruned_below;
        let has_block = matches!(known.status, BlockStatus::Stored | BlockStatus::Valid);
        let loaded = blocks::load(connection, *hash, 0).await;
        let faults = report.faults;
        match report.check(loaded) {
            Some(Some(raw)) => {
                report.blocks += 1;
                sizes.insert(known.id, raw.len() as u64);
                let block = Block::decode(&raw.into());
                let merkle = block.map(|block| {
                    MerkleRoot::from_bytes(block.merkle_root().hash) == block.header().merkle_root
                });
                if merkle != Ok(true) {
                    report.note(&format!(
                        "block_parts: block {hash} does not match its header"
                    ));
                }
            }
            Some(None) if has_block && is_kept => {
                report.note(&format!("block_parts: block {hash} is missing"));
            }
            _ => {}
        }
        if report.faults > faults {
            report.damaged_blocks.push(*hash);
        }
        let undo = undo::load(connection, *hash).await;
        match report.check(undo) {
            Some(Some(_)) => report.undo += 1,
            Some(None) if known.status == BlockStatus::Valid && is_kept => {
                report.note(&format!("undo: the undo data of block {hash} is missing"));
            }
            _ => {}
        }
    }
    sizes
}

async fn check_keyed(
    connection: &mut SqliteConnection,
    table: &'static KeyedTable,
    report: &mut VerifyReport,
    check: impl Fn(&[u8], &[u8]) -> Result<(), StoreError>,
) -> u64 {
    let mut count = 0;
    let mut seen = vec![Bucket::default(); BUCKETS];
    let result = table
        .scan(connection, &[], &ABOVE_ALL, |key, value| {
            count += 1;
            seen[bucket_of(key)].add(key);
            check(key, value)
        })
        .await;
    let tallies = table.tallies(connection).await;
    if report.check(result).is_some()
        && let Some(tallies) = report.check(tallies)
        && (0..BUCKETS).any(|bucket| seen[bucket] != tallies.bucket(bucket))
    {
        report.note(&format!("{}: rows are missing or were added", table.name()));
    }
    count
}

async fn check_records(
    connection: &mut SqliteConnection,
    state: &ChainState,
    report: &mut VerifyReport,
) {
    let names = meta::names(connection).await;
    for name in report.check(names).unwrap_or_default() {
        let loaded = meta::load(connection, state, &name).await;
        report.check(loaded);
    }
}
