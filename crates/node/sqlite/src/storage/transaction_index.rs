//! Maintenance of the transaction index, which locates each transaction of the active chain.
//!
//! The index is derived from the blocks and may lag behind the tip; the store records its own tip.
//! It is updated with each new block, and in steps after a bulk import. Its newest part is buffered
//! in memory ([`crate::recent_transactions`]).

use bytes::Bytes;
use synod_primitives::encode::count_size;
use synod_primitives::{Block, BlockHash, Header, Height, Txid};
use synod_storage::{Batch, Durability};

use crate::changes::{StoreChanges, TransactionLocation, TransactionsFlush};
use crate::error::StoreError;
use crate::reader::Reader;
use crate::writer::Writer;

/// How much is indexed in one transaction.
#[derive(Clone, Copy)]
struct StepLimit {
    blocks: u32,
    bytes: usize,
}

/// While no request is waiting. Each step rewrites pages all over the index, so there should be few.
const LONG_STEP: StepLimit = StepLimit {
    blocks: 50_000,
    bytes: 16 << 20,
};
/// While requests may be waiting: a step takes tens of milliseconds.
const SHORT_STEP: StepLimit = StepLimit {
    blocks: 500,
    bytes: 2 << 20,
};

/// Updates the index to follow the chain.
pub(super) struct TransactionIndex {
    reader: Reader,
}

impl TransactionIndex {
    pub(super) fn new(reader: Reader) -> Self {
        Self { reader }
    }

    /// Indexes all blocks up to the tip, in the database.
    pub(super) async fn catch_up(&mut self, writer: &mut Writer) -> Result<(), StoreError> {
        while self.step(writer, LONG_STEP).await? {}
        self.write_recent(writer).await
    }

    /// Moves the part in memory into the database.
    pub(super) async fn write_recent(&mut self, writer: &mut Writer) -> Result<(), StoreError> {
        if let Some(flush) = self.reader.recent.to_flush() {
            commit(writer, flush).await?;
            self.reader.recent.clear();
        }
        Ok(())
    }

    /// Indexes the one new block of a committed batch without reading the database, if it extends the part in memory
    /// and fits there. Returns whether it did; the index is then at the tip.
    pub(super) fn try_extend(&self, batch: &Batch) -> Result<bool, StoreError> {
        let (Some(change), [(hash, raw)]) = (&batch.chain, &batch.blocks[..]) else {
            return Ok(false);
        };
        let recent = &self.reader.recent;
        let extends = change
            .fork
            .is_some_and(|(_, parent)| recent.tip() == Some(parent));
        if !extends || change.connected != [*hash] {
            return Ok(false);
        }
        let mut inserts = Vec::new();
        locate(*hash, raw, &mut inserts)?;
        let flush = TransactionsFlush {
            tip: *hash,
            inserts,
            deletes: Vec::new(),
        };
        Ok(recent.try_add(&flush, false))
    }

    /// Returns the rows for blocks below the tip of the stored index, if there is one.
    pub(super) async fn backfill(
        &self,
        batch: &Batch,
    ) -> Result<Option<TransactionsFlush>, StoreError> {
        let mut inserts = Vec::new();
        for (hash, raw) in &batch.blocks {
            locate(*hash, raw, &mut inserts)?;
        }
        inserts.sort_unstable_by_key(|(txid, _)| *txid);
        let tip = self.reader.state().await?.transactions_tip;
        Ok(tip.map(|tip| TransactionsFlush {
            tip,
            inserts,
            deletes: Vec::new(),
        }))
    }

    /// Indexes a few blocks; returns whether more are left.
    pub(super) async fn short_step(&mut self, writer: &mut Writer) -> Result<bool, StoreError> {
        self.step(writer, SHORT_STEP).await
    }

    async fn step(&mut self, writer: &mut Writer, limit: StepLimit) -> Result<bool, StoreError> {
        let Some((flush, has_more)) = self.next_step(limit).await? else {
            return Ok(false);
        };
        if !self.reader.recent.try_add(&flush, has_more) {
            self.write_recent(writer).await?;
            commit(writer, flush).await?;
        }
        Ok(has_more)
    }

    /// Returns the next change of the index, which exceeds the byte limit by at most one block, and
    /// whether another follows; `None` at the tip.
    async fn next_step(
        &self,
        limit: StepLimit,
    ) -> Result<Option<(TransactionsFlush, bool)>, StoreError> {
        let state = self.reader.state().await?;
        let indexed = self.reader.recent.tip().or(state.transactions_tip);
        let Some((tip_height, tip)) = state.tip else {
            return Ok(None);
        };
        if indexed == Some(tip) {
            return Ok(None);
        }
        let (next, deletes) = match indexed {
            None => (Height::GENESIS, Vec::new()),
            Some(at) => self.unindex_stale(at).await?,
        };
        let blocks = self
            .reader
            .active_blocks(next, limit.blocks, limit.bytes)
            .await?;
        let mut inserts = Vec::new();
        let mut reached = match next.previous() {
            Some(below) => self.reader.active_hash(below).await?.unwrap_or(tip),
            None => tip,
        };
        for block in &blocks {
            locate(block.hash, &block.raw, &mut inserts)?;
            reached = block.hash;
        }
        if blocks.is_empty() && next <= tip_height {
            // Pruned blocks cannot be indexed any more; the index starts above them.
            reached = tip;
        }
        inserts.sort_unstable_by_key(|(txid, _)| *txid);
        let flush = TransactionsFlush {
            tip: reached,
            inserts,
            deletes,
        };
        Ok(Some((flush, reached != tip)))
    }

    /// Walks from the index's tip back to the active chain; returns the next height to index and
    /// the transactions of the stale blocks.
    async fn unindex_stale(&self, at: BlockHash) -> Result<(Height, Vec<Txid>), StoreError> {
        let mut deletes = Vec::new();
        let mut hash = at;
        loop {
            let record = self.reader.header(hash).await?;
            if self.reader.active_hash(record.height).await? == Some(hash) {
                deletes.sort_unstable();
                deletes.dedup();
                return Ok((record.height.next(), deletes));
            }
            if let Some(raw) = self.reader.block(hash).await? {
                let mut rows = Vec::new();
                locate(hash, &raw, &mut rows)?;
                deletes.extend(rows.into_iter().map(|(txid, _)| txid));
            }
            hash = record.header.previous_block_hash;
        }
    }
}

async fn commit(writer: &mut Writer, flush: TransactionsFlush) -> Result<(), StoreError> {
    let batch = Batch {
        durability: Durability::Deferred,
        ..Batch::default()
    };
    let own = StoreChanges {
        transactions: Some(flush),
        ..StoreChanges::default()
    };
    writer.commit_with(&batch, &own).await.map(drop)
}

fn locate(
    hash: BlockHash,
    raw: &Bytes,
    rows: &mut Vec<(Txid, TransactionLocation)>,
) -> Result<(), StoreError> {
    let block =
        Block::decode(raw).map_err(|error| StoreError::corrupt("block_parts", hash, error))?;
    let mut offset = Header::SIZE + count_size(block.transactions().len());
    for transaction in block.transactions() {
        let length = transaction.size();
        let narrow = |number: usize| u32::try_from(number).expect("a block is below 4 MB");
        let location = TransactionLocation {
            block: hash,
            offset: narrow(offset),
            length: narrow(length),
        };
        rows.push((transaction.txid(), location));
        offset += length;
    }
    Ok(())
}
