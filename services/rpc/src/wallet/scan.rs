//! Compares a wallet with the node's chain and mempool: after loading, an import, or a gap in the events.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{SystemTime, UNIX_EPOCH};

use bitcoin::constants::genesis_block;
use bitcoin::{Block, BlockHash, Network, Transaction, Txid};
use synod_api::node::{MAX_HEADERS, MAX_PAGE};
use synod_api::{HashHex, NodeClient};

use super::ledger::Ledger;
use super::{WALLET_ERROR, typed_hash};
use crate::error::{Code, Found as _, Result};
use crate::render::{decode, hash_hex};

/// How often a scan starts again because the chain was reorganized meanwhile.
const MAX_SCANS: usize = 10;
/// How far a block's time may lag behind the time of a key, in seconds (Core 28: `TIMESTAMP_WINDOW`).
const TIMESTAMP_WINDOW: u64 = 7200;

/// Returns the node's time, which `setmocktime` sets. A node without the `/dev` routes has the system's.
pub(super) async fn now(node: &NodeClient) -> u64 {
    match node.dev_clock().await {
        Ok(clock) => clock.unix.into(),
        Err(_) => SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs(),
    }
}

/// Fetches a transaction that entered the mempool, and may have left it since.
pub(super) async fn fetch_transaction(
    node: &NodeClient,
    txid: HashHex,
) -> Result<Option<Transaction>> {
    let raw = match node.recent_transaction(txid).await.found()? {
        Some(raw) => Some(raw),
        None => node.transaction_raw(txid).await.found()?,
    };
    raw.map(|raw| decode(&raw)).transpose()
}

/// Fetches some blocks of the active chain; none above the tip.
async fn fetch_blocks(node: &NodeClient, from: u32) -> Result<Vec<Block>> {
    let bytes = node.blocks_raw(from, MAX_HEADERS).await?;
    if bytes.is_empty() && node.chain().await?.prune_height > Some(from) {
        return Err(WALLET_ERROR.error(format!(
            "The wallet needs block {from}, which the node has pruned"
        )));
    }
    let (mut rest, mut blocks) = (&bytes[..], Vec::new());
    while let Some((length, tail)) = rest.split_first_chunk::<4>() {
        let (block, tail) = tail
            .split_at_checked(u32::from_le_bytes(*length) as usize)
            .ok_or_else(|| Code::INTERNAL.error("The node sent a truncated block"))?;
        blocks.push(decode(block)?);
        rest = tail;
    }
    Ok(blocks)
}

pub(super) async fn active_hash(node: &NodeClient, height: u32) -> Result<Option<BlockHash>> {
    let page = node.headers(height, 1).await.found()?;
    Ok(page.and_then(|page| Some(typed_hash(page.items.first()?.hash))))
}

impl Ledger {
    /// Applies a block if it follows the tip, and returns whether it does.
    pub(super) fn connect(&mut self, block: &Block, now: u64) -> Result<bool> {
        let is_next = self.tip == Some(block.header.prev_blockhash);
        if is_next {
            self.scan_block(block, self.height + 1, now)?;
            (self.tip, self.height) = (Some(block.block_hash()), self.height + 1);
        }
        Ok(is_next)
    }

    /// Moves the wallet to the node's tip, from whatever branch it is on, and scans the mempool.
    pub(super) async fn reconcile(&mut self, node: &NodeClient) -> Result<()> {
        let now = now(node).await;
        'scan: for _ in 0..MAX_SCANS {
            self.leave_stale_branch(node).await?;
            while let blocks @ [_, ..] = fetch_blocks(node, self.height + 1).await?.as_slice() {
                for block in blocks {
                    if !self.connect(block, now)? {
                        continue 'scan;
                    }
                }
            }
            return self.scan_mempool(node, now).await;
        }
        Err(WALLET_ERROR.error("The chain was reorganized during each scan; try again"))
    }

    /// Rewinds to the active chain: to the fork if the node has the wallet's branch.
    pub(super) async fn leave_stale_branch(&mut self, node: &NodeClient) -> Result<()> {
        let mut next = self.tip;
        while let Some(hash) = next
            && let Ok(block) = node.block(hash_hex(hash)).await
        {
            if block.header.confirmations > 0 {
                return self.rewind(hash, block.header.height);
            }
            next = Some(typed_hash(block.header.previous_block_hash));
        }
        let (hash, height) = self.last_active_block(node).await?;
        self.rewind(hash, height)
    }

    /// Finds the highest block that the wallet knows and the active chain has.
    async fn last_active_block(&self, node: &NodeClient) -> Result<(BlockHash, u32)> {
        let mut known = BTreeMap::new();
        for record in &self.records {
            let block = record.confirmed.map(|(block, _)| block).or(record.conflict);
            known.extend(
                block
                    .filter(|block| block.height < self.height)
                    .map(|block| (block.height, block.hash)),
            );
        }
        known.extend(self.tip.map(|hash| (self.height, hash)));
        while let Some((height, hash)) = known.pop_last() {
            if active_hash(node, height).await? == Some(hash) {
                return Ok((hash, height));
            }
        }
        Ok((genesis_block(Network::Regtest).block_hash(), 0))
    }

    /// Scans the processed blocks since a Unix time again, and the mempool.
    pub(super) async fn rescan(&mut self, node: &NodeClient, since: u64) -> Result<()> {
        let mut height = 1;
        while height <= self.height {
            let headers = node.headers(height, MAX_HEADERS).await?.items;
            let older = headers
                .iter()
                .take_while(|header| u64::from(header.time) + TIMESTAMP_WINDOW < since);
            let Some(last) = older.last() else { break };
            height = last.height + 1;
        }
        self.rescan_heights(node, height, self.height).await
    }

    /// Scans the processed blocks from `height` to `last` again, and the mempool.
    pub(super) async fn rescan_heights(
        &mut self,
        node: &NodeClient,
        mut height: u32,
        last: u32,
    ) -> Result<()> {
        let now = now(node).await;
        while height <= last
            && let blocks @ [_, ..] = fetch_blocks(node, height).await?.as_slice()
        {
            for block in blocks.iter().take((last + 1 - height) as usize) {
                self.scan_block(block, height, now)?;
                height += 1;
            }
        }
        self.scan_mempool(node, now).await
    }

    async fn scan_mempool(&mut self, node: &NodeClient, now: u64) -> Result<()> {
        let mut entries = Vec::new();
        for txids in node.mempool_txids().await?.txids.chunks(MAX_PAGE as usize) {
            entries.extend(node.look_up_entries(txids).await?.entries);
        }
        // After a reorganization a parent may have arrived later than its child.
        entries.sort_by_key(|found| found.entry.ancestor_count);
        for found in entries {
            if let Some(transaction) = fetch_transaction(node, found.entry.txid).await? {
                self.scan_unconfirmed(&transaction, now)?;
            }
        }
        self.refresh_mempool(node).await.map(drop)
    }

    /// Looks up the unconfirmed transactions with their conflicts and ancestors; returns whether all pending ones were found.
    pub(super) async fn refresh_mempool(&mut self, node: &NodeClient) -> Result<bool> {
        let mut wanted: BTreeSet<Txid> =
            self.mempool_conflicts.values().flatten().copied().collect();
        wanted.extend(
            self.records
                .iter()
                .filter(|record| self.confirmations(record) == 0 && !record.is_abandoned)
                .map(|record| record.txid),
        );
        let mut queue: Vec<HashHex> = wanted.iter().map(|txid| hash_hex(*txid)).collect();
        let mut mempool = HashMap::new();
        while !queue.is_empty() {
            let txids = queue.split_off(queue.len().saturating_sub(MAX_PAGE as usize));
            for found in node.look_up_entries(&txids).await?.entries {
                queue.extend(
                    found
                        .entry
                        .depends
                        .iter()
                        .filter(|parent| wanted.insert(typed_hash(**parent))),
                );
                mempool.insert(typed_hash::<Txid>(found.entry.txid), found);
            }
        }
        if !(mempool.is_empty() && self.mempool.is_empty() && self.mempool_conflicts.is_empty()) {
            self.unspent.take();
        }
        self.mempool_conflicts.retain(|_, conflicts| {
            conflicts.retain(|txid| mempool.contains_key(txid));
            !conflicts.is_empty()
        });
        self.mempool = mempool;
        Ok(self.missing_from_mempool().is_empty())
    }

    pub(super) fn missing_from_mempool(&self) -> Vec<Transaction> {
        let missing = self
            .records
            .iter()
            .filter(|record| self.is_pending(record) && !self.mempool.contains_key(&record.txid));
        missing.map(|record| record.transaction.clone()).collect()
    }
}
