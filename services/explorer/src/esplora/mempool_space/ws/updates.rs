//! Computes the updates since a client's last message.

use std::sync::Arc;

use serde_json::Value;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Tip;

use super::client::{Client, Fields, last_blocks, put};
use crate::esplora::mempool_recent::RecentBody;
use crate::esplora::mempool_space::blocks;
use crate::esplora::mempool_space::difficulty_adjustment::next_adjustment;
use crate::esplora::mempool_space::fees::FeesBody;
use crate::esplora::mempool_space::mempool_blocks::MempoolBlockBody;
use crate::esplora::mempool_space::overview::{BLOCKS, MempoolInfoBody, TRANSACTIONS};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// A state that a client knows.
#[derive(Clone)]
pub(super) struct Seen {
    pub(super) tip: Tip,
    pub(super) pool: Arc<PoolView>,
}

impl Seen {
    pub(super) fn of(snapshot: &Snapshot) -> Self {
        Self {
            tip: snapshot.tip,
            pool: snapshot.pool.clone(),
        }
    }

    /// The height of the last block that this state and another one share.
    async fn fork_height(&self, now: &mut Snapshot) -> Result<u32, ExploreError> {
        let mut hash = self.tip.hash;
        for height in (0..=self.tip.height).rev() {
            match now.block(hash).await? {
                Some(block) if block.stale.is_some() => hash = block.header.previous_block_hash,
                _ => return Ok(height),
            }
        }
        Ok(0)
    }
}

/// Lists the messages that a client of the topic `blocks` gets for the blocks above `fork`.
pub(crate) async fn block_messages(
    explorer: &Explorer,
    snapshot: &mut Snapshot,
    fork: u32,
    has_reorganized: bool,
) -> Result<Vec<Value>, Refusal> {
    let (client, mut fields) = (Client::new(explorer.clone()), Fields::new());
    let mut messages = client
        .report_blocks(snapshot, fork, has_reorganized, &mut fields)
        .await?;
    put(
        &mut fields,
        "da",
        &next_adjustment(explorer, snapshot).await?,
    )?;
    messages.push(Value::Object(fields));
    Ok(messages)
}

impl Client {
    /// Lists the messages about all that changed of what the client follows.
    pub(super) async fn news(&mut self) -> Vec<Value> {
        match self.find_news().await {
            Ok(messages) => messages,
            Err(refusal) => {
                // The next change brings what is missing now.
                tracing::debug!(
                    text = refusal.text,
                    "cannot compute updates for a WebSocket client"
                );
                Vec::new()
            }
        }
    }

    async fn find_news(&mut self) -> Result<Vec<Value>, Refusal> {
        let mut snapshot = self.explorer.snapshots.take().await?;
        let now = Seen::of(&snapshot);
        let Some(seen) = self.seen.clone() else {
            self.seen = Some(now);
            return Ok(Vec::new());
        };
        let fork = seen.fork_height(&mut snapshot).await?;
        let mut messages = Vec::new();
        let mut fields = Fields::new();
        if now.tip != seen.tip && self.topics.blocks {
            let has_reorganized = fork < seen.tip.height;
            messages = self
                .report_blocks(&mut snapshot, fork, has_reorganized, &mut fields)
                .await?;
        }
        if self.topics.stats || now.tip != seen.tip && self.topics.blocks {
            let adjustment = next_adjustment(&self.explorer, &mut snapshot).await?;
            put(&mut fields, "da", &adjustment)?;
        }
        self.report_inflow(&mut snapshot, &mut fields).await?;
        self.report_mempool(&snapshot.pool, &mut fields).await?;
        self.report_mempool_block(&snapshot, &mut fields)?;
        self.report_replacements(&mut snapshot, &mut fields).await?;
        self.report_tracked(&mut snapshot, &seen, fork, &mut fields)
            .await?;
        self.report_changes(&mut snapshot, &seen, fork, &mut fields)
            .await?;
        self.report_txs(&mut snapshot, &mut fields).await?;
        self.seen = Some(now);
        if !fields.is_empty() {
            messages.push(Value::Object(fields));
        }
        Ok(messages)
    }

    /// Reports each new block, or all the latest ones if the chain was reorganized, or many came at once.
    async fn report_blocks(
        &self,
        snapshot: &mut Snapshot,
        fork: u32,
        has_reorganized: bool,
        fields: &mut Fields,
    ) -> Result<Vec<Value>, Refusal> {
        let (names, count) = (
            &self.explorer.names,
            snapshot.tip.height.saturating_sub(fork),
        );
        if has_reorganized || count > BLOCKS {
            put(fields, "blocks", &last_blocks(names, snapshot).await?)?;
            return Ok(Vec::new());
        }
        let new = blocks::down_from(names, snapshot, snapshot.tip.height, count).await?;
        let mut messages = Vec::with_capacity(new.len());
        for block in new.iter().rev() {
            let mut message = Fields::new();
            put(&mut message, "block", block)?;
            messages.push(Value::Object(message));
        }
        Ok(messages)
    }

    async fn report_mempool(&self, pool: &PoolView, fields: &mut Fields) -> Result<(), Refusal> {
        if self.topics.mempool_blocks {
            put(fields, "mempool-blocks", &MempoolBlockBody::list(pool))?;
        }
        if self.topics.stats {
            put(
                fields,
                "mempoolInfo",
                &MempoolInfoBody::of(&self.explorer, pool).await,
            )?;
            put(
                fields,
                "transactions",
                &RecentBody::list(pool, TRANSACTIONS),
            )?;
            if let Ok(fees) = FeesBody::of(&self.explorer).await {
                put(fields, "fees", &fees)?;
            }
        }
        Ok(())
    }
}
