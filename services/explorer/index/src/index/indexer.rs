//! The index's only writer: connects and disconnects blocks, and maintains the mempool view.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use synod_primitives::{Block, BlockHash, Transaction, Txid, Work};

use super::BATCH_BYTES;
use super::adoption::{self, Adoption};
use super::advance::{Advance, End, MEDIAN_SPAN, insert_all, record_short_lived};
use super::arrivals::Arrivals;
use super::audit::Audit;
use super::records::Records;
use crate::pool::PoolView;
use crate::snapshot::Snapshots;
use crate::store::{Fork, StoreError, Tip, WriteTx, Writer};

/// Why the index could not follow.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A block does not follow on the one before it: the node has moved on meanwhile.
    #[error("block {0} does not connect to the indexed tip: the node has switched branches")]
    Detached(BlockHash),
    /// Another explorer has written to the shared index meanwhile.
    #[error("another explorer updated the shared index first")]
    Overtaken,
}

/// The writer with the state that it keeps beside the database.
#[derive(Debug)]
pub struct Indexer {
    /// Used on threads that may block.
    writer: Arc<Mutex<Writer>>,
    snapshots: Snapshots,
    end: Option<End>,
    /// The node's last final block, which the index may not have yet.
    final_block: Option<Tip>,
    /// The virtual bytes that had arrived in the mempool at the last sample.
    sampled: Option<u64>,
    arrivals: Arc<Arrivals>,
}

/// A branch that the active chain leaves for another.
#[derive(Clone, Copy, Debug)]
pub struct BranchSwitch {
    /// The height of the last block that stays.
    pub fork_height: u32,
    /// Where the other branch ends, as far as is known.
    pub new_tip: Tip,
    /// The chainwork of that tip.
    pub new_work: Work,
    /// Whether the old branch came from another node.
    pub is_node_change: bool,
}

/// Changes of the node's mempool that become one view.
#[derive(Debug, Default)]
pub(crate) struct PoolUpdate {
    /// Parents before children.
    pub(crate) added: Vec<Transaction>,
    pub(crate) removed: Vec<Txid>,
    /// Transactions that the node no longer has, and that the current view lacks.
    pub(crate) short_lived: Vec<Transaction>,
}

impl Indexer {
    /// Reads the tip of the index.
    ///
    /// # Errors
    /// The database failed.
    pub async fn new(writer: Writer, snapshots: Snapshots) -> Result<Self, IndexError> {
        let mut indexer = Self {
            writer: Arc::new(Mutex::new(writer)),
            snapshots,
            end: None,
            final_block: None,
            sampled: None,
            arrivals: Arc::default(),
        };
        indexer.arrivals = Arc::new(indexer.write(Arrivals::load).await?);
        let blocks = indexer.write(|writer| writer.last_blocks(MEDIAN_SPAN));
        indexer.end = End::of(&blocks.await?);
        let final_height = indexer.final_height().await?;
        indexer.snapshots.start_at(indexer.tip(), final_height);
        Ok(indexer)
    }

    pub(crate) fn snapshots(&self) -> Snapshots {
        self.snapshots.clone()
    }

    /// Writes names and webhooks.
    pub fn records(&self) -> Records {
        let writer = Arc::downgrade(&self.writer);
        Records { writer }
    }

    /// Returns whether other explorers write to the same index.
    pub(crate) fn is_shared(&self) -> bool {
        self.snapshots.is_shared()
    }

    /// Returns when a reader has found blocks that another explorer wrote.
    pub(crate) async fn overtaken(&self) {
        self.snapshots.overtaken().await;
    }

    /// Follows a shared index to where another explorer or a failover has brought it.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) async fn adopt(&mut self) -> Result<Adoption, IndexError> {
        if !self.is_shared() {
            return Ok(Adoption::Nothing);
        }
        let (known, shown) = (self.tip(), self.snapshots.pool());
        let found = self.write(move |writer| adoption::find(writer.begin()?, known, &shown));
        let Some((end, view, adoption)) = found.await? else {
            return Ok(Adoption::Nothing);
        };
        if adoption == Adoption::Lost {
            self.snapshots.suspend();
        }
        self.end = end;
        self.snapshots.adopt(view);
        Ok(adoption)
    }

    /// Notes the node's last final block. Readers see it as final at once if the index has it, or else together with it.
    /// A lower block than before changes nothing.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) async fn finalize(&mut self, block: Option<Tip>) -> Result<(), IndexError> {
        self.final_block = block;
        let pool = self.snapshots.pool();
        let Some((block, tip)) = block.zip(self.tip()) else {
            return Ok(());
        };
        if pool.final_height >= Some(block.height) || block.height > tip.height {
            return Ok(());
        }
        let is_indexed = self.write(move |writer| {
            let tx = writer.begin()?;
            let is_indexed = tx
                .blocks_down_from(block.height, 1)?
                .iter()
                .any(|it| it.tip == block);
            // Another explorer may have stored a greater height.
            if is_indexed && tx.final_height()? < Some(block.height) {
                tx.set_final_height(block.height)?;
                tx.commit()?;
            }
            Ok::<_, StoreError>(is_indexed)
        });
        if is_indexed.await? {
            let mut view = PoolView::clone(&pool);
            view.finalize(Some(block.height));
            self.snapshots.publish(Arc::new(view));
        }
        Ok(())
    }

    /// Reads the height up to which any explorer has reported this index as final.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) async fn final_height(&self) -> Result<Option<u32>, IndexError> {
        Ok(self.write(|writer| writer.begin()?.final_height()).await?)
    }

    /// Fills the tables that an earlier release lacked, from the blocks that it indexed. Call it before anything else reads
    /// or extends the index; it resumes where a stop interrupted it.
    ///
    /// # Errors
    /// The database failed, or what it has is damaged.
    pub async fn apply_backlog(&mut self) -> Result<(), IndexError> {
        let step = |writer: &mut Writer| {
            let tx = writer.begin()?;
            let has_applied = tx.apply_backlog()?;
            tx.commit().map(|()| has_applied)
        };
        while self.write(step).await? {}
        Ok(())
    }

    /// Stores a sample of the mempool, once a minute.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) async fn sample_mempool(&mut self, now: i64) -> Result<(), IndexError> {
        let snapshots = self.snapshots();
        let total = snapshots.pool().arrived_vsize();
        // What was in the mempool at the start did not arrive within a minute.
        let arrived = total.saturating_sub(self.sampled.replace(total).unwrap_or(total));
        let kept = self.write(move |writer| {
            snapshots.flush_peak(|peak| {
                let tx = writer.begin()?;
                tx.keep_sample(&peak.sample(now / 60 * 60, arrived))?;
                tx.commit()
            })
        });
        Ok(kept.await?)
    }

    /// Holds a new block against the mempool before it, beside everything else.
    fn audit(&self, pool: Arc<PoolView>, height: u32, block: Block) {
        let writer = Arc::clone(&self.writer);
        tokio::task::spawn_blocking(move || {
            let audit = Audit::of(&pool, height, &block);
            if audit.is_idle() {
                return;
            }
            let mut writer = writer.lock().unwrap_or_else(PoisonError::into_inner);
            let kept = writer.begin().and_then(|tx| {
                tx.keep_audit(&audit)?;
                tx.commit()
            });
            if let Err(error) = kept {
                tracing::warn!(%error, height, "cannot store the audit of a block");
            }
        });
    }

    /// Does something with the writer on a thread that may block.
    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Writer) -> T + Send + 'static,
    ) -> T {
        let writer = Arc::clone(&self.writer);
        let done = tokio::task::spawn_blocking(move || {
            // Correctness: a panic rolls back what was not committed.
            let mut writer = writer.lock().unwrap_or_else(PoisonError::into_inner);
            work(&mut writer)
        });
        match done.await {
            Ok(result) => result,
            Err(error) => std::panic::resume_unwind(error.into_panic()),
        }
    }

    /// The last block of the index.
    pub fn tip(&self) -> Option<Tip> {
        self.end.as_ref().map(|end| end.tip)
    }

    /// The time in the header of that block.
    pub(crate) fn tip_time(&self) -> Option<u32> {
        self.end.as_ref()?.time()
    }

    /// The work of the index's chain.
    pub fn work(&self) -> Work {
        self.end.as_ref().map_or(Work::ZERO, |end| end.work)
    }

    /// The hashes of the index's chain in a range of heights, by height.
    pub async fn hashes(
        &self,
        from: u32,
        limit: u32,
    ) -> Result<HashMap<u32, BlockHash>, IndexError> {
        Ok(self.write(move |writer| writer.hashes(from, limit)).await?)
    }

    /// Returns a fact that the index was made for; an index without it takes it from now on.
    pub(crate) async fn meta_or_set(
        &self,
        key: &'static str,
        value: String,
    ) -> Result<String, IndexError> {
        let found = self.write(move |writer| writer.meta_or_set(key, &value));
        Ok(found.await?)
    }

    /// Stores the height from which rewards accrue.
    pub(crate) async fn set_pool_start(&self, height: u32) -> Result<(), IndexError> {
        let written = self.write(move |writer| {
            let tx = writer.begin()?;
            if tx.pool_start()?.0 != height {
                tx.set_pool_start(height)?;
                tx.commit()?;
            }
            Ok::<_, StoreError>(())
        });
        Ok(written.await?)
    }

    /// Adds blocks to the active chain, after leaving it at a fork if it is said so, all at once.
    ///
    /// `now` is in Unix seconds; `is_live` says that the blocks are new and not caught up on.
    ///
    /// # Errors
    /// The database failed, or a block does not follow; nothing is changed then.
    pub async fn advance(
        &mut self,
        switch: Option<BranchSwitch>,
        blocks: Vec<Block>,
        now: i64,
        is_live: bool,
    ) -> Result<(), IndexError> {
        let seen_at = is_live.then_some(now);
        let new =
            (is_live && blocks.len() == 1).then(|| (self.snapshots.pool(), blocks[0].clone()));
        let advance = Advance {
            end: self.end.clone(),
            fork: switch.map(|switch| self.fork(switch, now)),
            blocks: blocks.into_iter().map(|block| (block, seen_at)).collect(),
            final_block: self.final_block,
            now,
        };
        let snapshots = self.snapshots.clone();
        let end = self
            .write(move |writer| advance.run(writer.begin()?, &snapshots))
            .await?;
        self.end = end.or(self.end.take());
        if let (Some((pool, block)), Some(tip)) = (new, self.tip()) {
            self.audit(pool, tip.height, block);
        }
        Ok(())
    }

    /// Indexes some more blocks of an index of the first form; false when none are left.
    ///
    /// # Errors
    /// The database failed, or what it has is damaged; nothing is changed then.
    pub(crate) async fn migrate(&mut self, now: i64) -> Result<bool, IndexError> {
        let (end, snapshots) = (self.end.clone(), self.snapshots.clone());
        let end = self.write(move |writer| {
            let tx = writer.begin()?;
            let blocks = tx.take_legacy_blocks(BATCH_BYTES)?;
            if blocks.is_empty() {
                tx.drop_legacy_tables()?;
                tx.note_stale_coinbases()?;
                tx.commit()?;
                return Ok::<_, IndexError>(None);
            }
            let advance = Advance {
                end,
                fork: None,
                blocks,
                final_block: None,
                now,
            };
            advance.run(tx, &snapshots)
        });
        let end = end.await?;
        let has_more = end.is_some();
        self.end = end.or(self.end.take());
        Ok(has_more)
    }

    /// Looks up the fee rates of some blocks that an earlier release indexed, from a height on; returns the height to go on
    /// from, if there are more.
    ///
    /// # Errors
    /// The database failed, or what it has is damaged.
    pub(crate) async fn rate_blocks(&mut self, from: u32) -> Result<Option<u32>, IndexError> {
        let rated = self.write(move |writer| {
            let tx = writer.begin()?;
            let next = tx.rate_blocks(from)?;
            tx.commit()?;
            Ok::<_, StoreError>(next)
        });
        Ok(rated.await?)
    }

    fn fork(&self, switch: BranchSwitch, now: i64) -> Fork {
        let old = self.tip().unwrap_or(switch.new_tip);
        Fork {
            time: now,
            height: switch.fork_height,
            old_tip: old.hash,
            old_height: old.height,
            old_work: self.work(),
            new_tip: switch.new_tip.hash,
            new_height: switch.new_tip.height,
            new_work: switch.new_work,
            is_node_change: switch.is_node_change,
        }
    }

    /// Publishes the next view of the mempool; returns the added transactions whose inputs are unknown.
    ///
    /// # Errors
    /// The database failed; nothing is changed then.
    pub(crate) async fn update_pool(
        &mut self,
        mut update: PoolUpdate,
        now: i64,
    ) -> Result<Vec<Txid>, IndexError> {
        if !update.short_lived.is_empty() {
            // Broadcasts through this explorer and reorganizations overtake the node's events.
            let reported = self.snapshots.feed().recently_removed();
            update
                .short_lived
                .retain(|transaction| !reported.contains(&transaction.txid()));
        }
        let mut view = PoolView::clone(&self.snapshots.pool());
        let arrivals = Arc::clone(&self.arrivals);
        let updated = self.write(move |writer| {
            let tx = writer.begin()?;
            record_short_lived(&tx, &mut view, &update, now)?;
            for txid in &update.removed {
                view.remove(txid);
            }
            arrivals.restore(&tx, &mut view, &update.added)?;
            let unknown = insert_all(&tx, &mut view, &update.added, now)?;
            keep_left(tx, &mut view, now)?;
            Ok::<_, StoreError>((view, unknown))
        });
        let (view, unknown) = updated.await?;
        self.snapshots.publish(Arc::new(view));
        Ok(unknown)
    }

    /// Returns those of the transactions that no indexed block contains.
    pub(crate) async fn unconfirmed(&self, mut txids: Vec<Txid>) -> Result<Vec<Txid>, IndexError> {
        let filter = move |writer: &mut Writer| {
            let confirmed = writer.begin()?.find_transactions(txids.iter().copied())?;
            txids.retain(|txid| !confirmed.contains_key(txid));
            Ok::<_, StoreError>(txids)
        };
        Ok(self.write(filter).await?)
    }

    /// The mempool's view as it is now.
    pub fn pool(&self) -> Arc<PoolView> {
        self.snapshots.pool()
    }

    /// Empties the index.
    ///
    /// # Errors
    /// The database failed.
    pub async fn clear(&mut self) -> Result<(), IndexError> {
        self.write(Writer::clear).await?;
        self.end = None;
        self.snapshots.publish(Arc::default());
        Ok(())
    }

    /// Closes the database.
    pub async fn close(self) {
        let view = self.pool();
        // Explorers that share an index each have their own mempool.
        if !view.is_empty() && !self.is_shared() {
            let saved = self.write(move |writer| Arrivals::save(writer, &view));
            if let Err(error) = saved.await {
                tracing::warn!(%error, "cannot store when pending transactions were first seen");
            }
        }
        self.snapshots.close().await;
        // A write that is still running closes the connection when it ends.
        if let Some(writer) = Arc::into_inner(self.writer) {
            let writer = writer.into_inner().unwrap_or_else(PoisonError::into_inner);
            writer.close().await;
        }
    }
}

/// Stores what has left the mempool's view, before readers miss it there.
fn keep_left(tx: WriteTx<'_>, view: &mut PoolView, now: i64) -> Result<(), StoreError> {
    let left = view.take_left();
    if left.is_empty() {
        return Ok(());
    }
    tx.keep_left(&left, now)?;
    tx.commit()
}
