//! Updates for every transaction that enters or leaves the mempool.

use std::collections::HashSet;
use std::sync::Arc;

use serde::Serialize;
use serde_json::{Value, json};
use synod_explorer_index::pool::{PoolEntry, PoolView};
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use super::client::{Client, Fields, put};
use super::updates::Seen;
use crate::state::refusal::Refusal;
use crate::views::bodies::TxBody;

/// Blocks, and transactions that enter, in one message. Where more came at once the message is left out, and the gap in
/// `sequence` tells the client to reload the mempool.
const MAX_BLOCKS: u32 = 25;
const MAX_ADDED: usize = 10_000;

/// What a client hears of the whole mempool.
#[derive(Default)]
pub(super) struct MempoolFeed {
    has_transactions: bool,
    has_txids: bool,
    /// The number of the last message.
    sequence: u64,
}

impl MempoolFeed {
    /// Applies a client's subscription to mempool transactions or txids.
    pub(super) fn follow(&mut self, transactions: Option<bool>, txids: Option<bool>) {
        self.has_transactions = transactions.unwrap_or(self.has_transactions);
        self.has_txids = txids.unwrap_or(self.has_txids);
    }

    pub(super) fn is_wanted(&self) -> bool {
        self.has_transactions || self.has_txids
    }
}

/// What happened between two states.
struct Changes<'p> {
    /// In the order of their arrival.
    added: Vec<&'p Arc<PoolEntry>>,
    /// What left without a block, replaced or not.
    removed: Vec<Txid>,
    /// All transactions of the new blocks.
    mined: Vec<Txid>,
    /// What left, and what spends its coins in the mempool now.
    replaced: Vec<(Txid, &'p Arc<PoolEntry>)>,
}

impl<'p> Changes<'p> {
    fn between(before: &PoolView, now: &'p PoolView, mined: Vec<Txid>) -> Self {
        let mut added = now.entries_not_in(before);
        added.sort_unstable_by_key(|it| it.arrival);
        let in_blocks: HashSet<&Txid> = mined.iter().collect();
        let (mut removed, mut replaced) = (Vec::new(), Vec::new());
        for entry in before.entries_not_in(now) {
            let txid = entry.transaction.txid();
            if in_blocks.contains(&txid) {
                continue;
            }
            removed.push(txid);
            let mut inputs = entry.transaction.inputs().iter();
            let by = inputs.find_map(|input| now.get(&now.spender(&input.prevout)?.0));
            replaced.extend(by.map(|by| (txid, by)));
        }
        Self {
            added,
            removed,
            mined,
            replaced,
        }
    }

    fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty() && self.mined.is_empty()
    }

    /// Writes the message, with what enters as `show` has it.
    fn message<T: Serialize>(&self, sequence: u64, show: impl Fn(&PoolEntry) -> T) -> Value {
        let added: Vec<T> = self.added.iter().map(|it| show(it)).collect();
        let replaced = self.replaced.iter();
        let replaced = replaced.map(|(txid, by)| json!({ "replaced": txid, "by": show(by) }));
        json!({
            "sequence": sequence,
            "added": added,
            "removed": self.removed,
            "mined": self.mined,
            "replaced": replaced.collect::<Vec<_>>(),
        })
    }
}

impl Client {
    /// Reports what entered and left the mempool; the blocks above `fork` are new.
    pub(super) async fn report_changes(
        &mut self,
        snapshot: &mut Snapshot,
        seen: &Seen,
        fork: u32,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let (feed, tip) = (&mut self.mempool, snapshot.tip.height);
        if !feed.is_wanted() {
            return Ok(());
        }
        let mut mined = Vec::new();
        for height in (fork + 1..=tip).take(MAX_BLOCKS as usize) {
            mined.extend(snapshot.reader.block_txids(height).await?);
        }
        let changes = Changes::between(&seen.pool, &snapshot.pool, mined);
        if changes.is_empty() {
            return Ok(());
        }
        feed.sequence += 1;
        if tip.saturating_sub(fork) > MAX_BLOCKS || changes.added.len() > MAX_ADDED {
            return Ok(());
        }
        if feed.has_txids {
            let message = changes.message(feed.sequence, |it| it.transaction.txid());
            put(fields, "mempool-txids", &message)?;
        }
        if feed.has_transactions {
            let message = changes.message(feed.sequence, |it| TxBody::of(&Snapshot::pool_view(it)));
            put(fields, "mempool-transactions", &message)?;
        }
        Ok(())
    }
}
