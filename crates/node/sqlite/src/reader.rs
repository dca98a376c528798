//! Read-only access, concurrent with the writer.

mod coins;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use sqlx::{Sqlite, SqlitePool, Transaction};
use synod_primitives::{BlockHash, Header, Height};
use synod_schema::ReadCutoff;
use synod_storage::{BlockStatus, HeaderRecord};

use crate::blocks;
use crate::blocks::ActiveBlock;
use crate::coin_reader::CoinReader;
use crate::damage::Damage;
use crate::directory::DataDirectory;
use crate::error::StoreError;
use crate::header_reader::HeaderReader;
use crate::keyed::COINS;
use crate::lookups::Lookups;
use crate::options::Options;
use crate::recent_transactions::RecentTransactions;
use crate::state::ChainState;
use crate::sync_stats::SyncStats;
use crate::{chain, headers, meta, undo};

/// The most headers with proofs that are read before other tasks may run.
const PROOFS_PER_LOOKUP: usize = 32;

/// The state of the database after its last commit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DatabaseStatus {
    /// The number of commits since the database was created.
    pub commits: u64,
    /// The number of headers.
    pub headers: u64,
    /// The active tip; `None` in a new database.
    pub tip: Option<(Height, BlockHash)>,
    /// The block that the coins table is up to date with.
    pub coins_tip: Option<BlockHash>,
    /// The number of coins in the table.
    pub coins: u64,
    /// The block that the transaction index, including its in-memory part, is up to date with.
    pub transactions_tip: Option<BlockHash>,
    /// Blocks and undo data below this height may have been removed.
    pub pruned_below: Height,
}

/// How far the transaction index has followed the active chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IndexProgress {
    /// The active tip; `None` in a new database.
    pub tip: Option<(Height, BlockHash)>,
    /// The block that the index, including its in-memory part, is up to date with.
    pub indexed: Option<BlockHash>,
}

impl IndexProgress {
    /// Returns whether the index is at another block than the tip.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.indexed != self.tip.map(|(_, hash)| hash)
    }
}

/// A consistent snapshot of headers of the active chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ActiveHeaders {
    /// The tip of that snapshot; `None` in a new database.
    pub tip: Option<(Height, BlockHash)>,
    /// The headers, lowest first; empty above the tip.
    pub records: Vec<HeaderRecord>,
}

/// Reads what is committed; clones share the connections.
///
/// Reads of a few small rows run on the calling thread, and never wait for a connection.
///
/// Every result is checked against a hash or its row's checksum. Methods that take a block hash
/// fail if the header is missing: a node knows its headers, so that means corruption.
#[derive(Clone, Debug)]
pub struct Reader {
    pool: SqlitePool,
    lookups: Arc<Lookups>,
    /// The connections of [`Self::for_storage`].
    storage_pool: SqlitePool,
    storage_lookups: Arc<Lookups>,
    /// Held during a scan of the coins, so that scans take one connection and one core in all.
    scanning: Arc<tokio::sync::Mutex<()>>,
    cutoff: ReadCutoff,
    directory: Arc<DataDirectory>,
    options: Options,
    pub(crate) recent: Arc<RecentTransactions>,
    syncs: Arc<SyncStats>,
    damage: Arc<Damage>,
}

impl Reader {
    pub(crate) fn new(
        pool: SqlitePool,
        storage_pool: SqlitePool,
        directory: Arc<DataDirectory>,
        options: Options,
        cutoff: ReadCutoff,
    ) -> Self {
        let lookups = || Arc::new(Lookups::new(Arc::clone(&directory), &options));
        let (lookups, storage_lookups) = (lookups(), lookups());
        Self {
            pool,
            lookups,
            storage_pool,
            storage_lookups,
            scanning: Arc::default(),
            cutoff,
            directory,
            options,
            recent: Arc::default(),
            syncs: Arc::default(),
            damage: Arc::default(),
        }
    }

    /// Changes to the connections that clients cannot occupy: for reads whose timeout would stop the node.
    #[must_use]
    pub fn for_storage(mut self) -> Self {
        self.pool = self.storage_pool.clone();
        self.lookups = Arc::clone(&self.storage_lookups);
        self
    }

    /// Returns the statistics of synced commits.
    #[must_use]
    pub fn syncs(&self) -> &SyncStats {
        &self.syncs
    }

    /// Returns the damage that reads have found.
    #[must_use]
    pub fn damage(&self) -> &Damage {
        &self.damage
    }

    /// Opens a connection that reads coins on the calling thread.
    ///
    /// Close it before [`Reader::close`], so that the database file is complete and can be moved.
    ///
    /// # Errors
    /// The database cannot be opened once more.
    pub fn coin_reader(&self) -> Result<CoinReader, StoreError> {
        CoinReader::open(Arc::clone(&self.directory), &self.options)
    }

    pub(crate) fn header_reader(&self) -> Result<HeaderReader, StoreError> {
        HeaderReader::open(Arc::clone(&self.directory), &self.options)
    }

    /// Returns the state of the database.
    ///
    /// # Errors
    /// The database failed or is damaged.
    pub async fn status(&self) -> Result<DatabaseStatus, StoreError> {
        let recent_tip = self.recent.tip();
        let mut snapshot = self.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        let coins = COINS.tallies(&mut snapshot).await?.total();
        Ok(DatabaseStatus {
            commits: state.commits,
            headers: state.headers,
            tip: state.tip,
            coins_tip: state.coins_tip,
            coins,
            transactions_tip: recent_tip.or(state.transactions_tip),
            pruned_below: state.pruned_below,
        })
    }

    /// Returns the tips of the chain and of the transaction index.
    ///
    /// # Errors
    /// The database failed or is damaged.
    pub async fn index_progress(&self) -> Result<IndexProgress, StoreError> {
        let recent_tip = self.recent.tip();
        let state = self.state().await?;
        Ok(IndexProgress {
            tip: state.tip,
            indexed: recent_tip.or(state.transactions_tip),
        })
    }

    /// Reads the state row, with one statement where [`Reader::status`] also counts the coins.
    pub(crate) async fn state(&self) -> Result<ChainState, StoreError> {
        self.look_up(|it| ChainState::load_blocking(&it.connection))
            .await
    }

    /// Returns the height below which blocks and undo data may have been removed.
    ///
    /// # Errors
    /// The database failed or is damaged.
    pub async fn pruned_below(&self) -> Result<Height, StoreError> {
        Ok(self.state().await?.pruned_below)
    }

    /// Reads all headers, in the order in which they were inserted: parents first.
    ///
    /// # Errors
    /// The database failed, a header is damaged or missing.
    pub async fn headers(&self) -> Result<Vec<HeaderRecord>, StoreError> {
        let mut snapshot = self.snapshot().await?;
        let count = ChainState::load(&mut snapshot).await?.headers;
        let mut records = Vec::new();
        headers::scan(&mut snapshot, count, |_, record| {
            records.push(record);
            Ok(())
        })
        .await?;
        Ok(records)
    }

    /// Reads headers with their consensus proofs, in the requested order; a missing proof is empty.
    ///
    /// # Errors
    /// The database failed, a header is damaged or not there.
    pub async fn headers_with_proofs(
        &self,
        hashes: &[BlockHash],
    ) -> Result<Vec<(Header, Bytes)>, StoreError> {
        let mut found = Vec::with_capacity(hashes.len());
        for (index, chunk) in hashes.chunks(PROOFS_PER_LOOKUP).enumerate() {
            if index > 0 {
                tokio::task::yield_now().await;
            }
            found.extend(self.look_up(|it| it.with_proofs(chunk)).await?);
        }
        Ok(found)
    }

    /// Reads a header.
    ///
    /// # Errors
    /// The database failed, the header is damaged or not there.
    pub async fn header(&self, hash: BlockHash) -> Result<HeaderRecord, StoreError> {
        let found = self.find_header(hash).await?;
        found.ok_or_else(|| headers::unknown(hash))
    }

    /// Looks up a header by an untrusted hash; `None` if it is not stored.
    ///
    /// A single corrupt byte can hide a header, so do not base a lasting decision on its absence.
    ///
    /// # Errors
    /// The database failed, or the header is damaged.
    pub async fn find_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StoreError> {
        self.look_up(|it| it.find(hash)).await
    }

    /// Reads the headers of the active chain from a height on, at most `limit`, and the tip. A thousand keep the
    /// calling thread busy for milliseconds.
    ///
    /// # Errors
    /// The database failed, or a row is damaged or missing.
    pub async fn active_headers(
        &self,
        first: Height,
        limit: usize,
    ) -> Result<ActiveHeaders, StoreError> {
        self.look_up(|it| it.active_from(first, limit)).await
    }

    /// Reads the hashes of the active chain from a height on, at most `limit`.
    ///
    /// # Errors
    /// The database failed, or a row is damaged or missing.
    pub async fn active_chain(
        &self,
        first: Height,
        limit: usize,
    ) -> Result<Vec<BlockHash>, StoreError> {
        let mut snapshot = self.snapshot().await?;
        let tip = ChainState::load(&mut snapshot).await?.tip;
        self.damage
            .observe(chain::load(&mut snapshot, tip, first, limit).await)
    }

    /// Reads the hash of the active block at a height; `None` above the tip.
    ///
    /// # Errors
    /// The database failed, or the row is damaged or missing.
    pub async fn active_hash(&self, height: Height) -> Result<Option<BlockHash>, StoreError> {
        let found = self.active_headers(height, 1).await?;
        Ok(found.records.first().map(|record| record.hash))
    }

    /// Reads a raw block; `None` when only its header is there, or it was pruned.
    ///
    /// # Errors
    /// The database failed, the block is damaged or missing, or there is no such header.
    pub async fn block(&self, hash: BlockHash) -> Result<Option<Bytes>, StoreError> {
        Ok(self.block_after(hash, 0).await?.map(Bytes::from))
    }

    /// Like [`Reader::block`], with a prefix of zero bytes, so that a caller can prepend data
    /// without copying the block.
    ///
    /// # Errors
    /// As in [`Reader::block`].
    pub async fn block_after(
        &self,
        hash: BlockHash,
        room: usize,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let small = self.look_up(|it| blocks::load_small(&it.connection, hash, room));
        if let Some(raw) = small.await? {
            return Ok(Some(raw));
        }
        let mut connection = self.pool.acquire().await?;
        let found = self
            .damage
            .observe(blocks::load(&mut connection, hash, room).await)?;
        drop(connection);
        match found {
            Some(raw) => Ok(Some(raw)),
            None => {
                self.explain_absence("block_parts", hash, BlockStatus::has_block)
                    .await
            }
        }
    }

    /// Reads some bytes of a raw block without reading the whole; `None` as in
    /// [`Reader::block`].
    ///
    /// # Errors
    /// As in [`Reader::block`]; also when the range ends after the block.
    pub async fn block_range(
        &self,
        hash: BlockHash,
        range: Range<u32>,
    ) -> Result<Option<Bytes>, StoreError> {
        let found = self.look_up(|it| blocks::load_range(&it.connection, hash, range));
        match found.await? {
            Some(bytes) => Ok(Some(bytes)),
            None => {
                self.explain_absence("block_parts", hash, BlockStatus::has_block)
                    .await
            }
        }
    }

    /// Reads consecutive blocks of the active chain, starting at a height: at most `limit`,
    /// stopping once `max_bytes` were read. The result is empty above the tip and for pruned
    /// blocks.
    ///
    /// # Errors
    /// The database failed, or a block is damaged or missing.
    pub async fn active_blocks(
        &self,
        first: Height,
        limit: u32,
        max_bytes: usize,
    ) -> Result<Vec<ActiveBlock>, StoreError> {
        let mut snapshot = self.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        let Some((tip, _)) = state.tip else {
            return Ok(Vec::new());
        };
        if first < state.pruned_below || first > tip {
            return Ok(Vec::new());
        }
        let last = first.0.saturating_add(limit.saturating_sub(1)).min(tip.0);
        let found = self
            .damage
            .observe(blocks::load_active(&mut snapshot, first, Height(last), max_bytes).await)?;
        let read: usize = found.iter().map(|block| block.raw.len()).sum();
        let wanted = (last - first.0) as usize + 1;
        if read < max_bytes && found.len() < wanted {
            let missing = found.last().map_or(first, |block| block.height.next());
            let hash = self
                .damage
                .observe(chain::find(&mut snapshot, state.tip, missing).await)?;
            let key = hash.map_or_else(|| missing.to_string(), |hash| hash.to_string());
            let error = StoreError::corrupt(blocks::TABLE, key, "a block is missing");
            return self.damage.observe(Err(error));
        }
        Ok(found)
    }

    /// Reads a branch from the block `end` down to the active chain or to a pruned block: at most `limit` blocks, and
    /// no further one after `max_bytes`.
    ///
    /// # Errors
    /// The database failed, or a block is damaged.
    pub async fn stale_blocks(
        &self,
        end: BlockHash,
        limit: u32,
        max_bytes: usize,
    ) -> Result<Vec<(BlockHash, Bytes)>, StoreError> {
        let mut connection = self.pool.acquire().await?;
        self.damage
            .observe(blocks::load_stale(&mut connection, end, limit, max_bytes).await)
    }

    /// Reads at most `limit` stored blocks of all branches after the cursor `after`, in header
    /// insertion order, each with its cursor. A corrupt block is returned as an error in its place,
    /// so that the others can be salvaged.
    ///
    /// # Errors
    /// The database failed.
    pub async fn stored_blocks(
        &self,
        after: u64,
        limit: u32,
    ) -> Result<Vec<(u64, Result<Bytes, StoreError>)>, StoreError> {
        let mut connection = self.pool.acquire().await?;
        blocks::load_after(&mut connection, after, limit).await
    }

    /// Reads a block's undo data; `None` when the block was never connected, or is pruned.
    ///
    /// # Errors
    /// The database failed, undo data is damaged or missing, or there is no such header.
    pub async fn undo(&self, hash: BlockHash) -> Result<Option<Bytes>, StoreError> {
        let small = self.look_up(|it| undo::load_small(&it.connection, hash));
        if let Some(undo) = small.await? {
            return Ok(Some(undo));
        }
        let mut connection = self.pool.acquire().await?;
        let found = self
            .damage
            .observe(undo::load(&mut connection, hash).await)?;
        drop(connection);
        match found {
            Some(undo) => Ok(Some(undo)),
            None => {
                let is_valid = |status: &BlockStatus| *status == BlockStatus::Valid;
                self.explain_absence("undo", hash, is_valid).await
            }
        }
    }

    /// Reads a record by its name.
    ///
    /// # Errors
    /// The database failed, or a record is damaged or missing.
    pub async fn record(&self, name: &str) -> Result<Option<Bytes>, StoreError> {
        let mut snapshot = self.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        self.damage
            .observe(meta::load(&mut snapshot, &state, name).await)
    }

    /// Closes the connections; calls that wait for one fail.
    pub async fn close(&self) {
        self.lookups.close();
        self.storage_lookups.close();
        self.pool.close().await;
        self.storage_pool.close().await;
    }

    /// Runs a short read on this thread. A task that makes many lets others run in between.
    async fn look_up<T>(
        &self,
        read: impl FnOnce(&HeaderReader) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        tokio::task::coop::consume_budget().await;
        self.damage.observe(self.lookups.run(read))
    }

    pub(crate) fn snapshot(
        &self,
    ) -> BoxFuture<'_, Result<Transaction<'static, Sqlite>, StoreError>> {
        Box::pin(async move { Ok(self.pool.begin().await?) })
    }

    /// Returns `None` if the block's data is legitimately absent.
    async fn explain_absence<T>(
        &self,
        table: &'static str,
        hash: BlockHash,
        should_be_there: impl Fn(&BlockStatus) -> bool,
    ) -> Result<Option<T>, StoreError> {
        let mut snapshot = self.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        let (_, record) = headers::find(&mut snapshot, hash).await?;
        let is_kept = record.height > Height::GENESIS && record.height >= state.pruned_below;
        if !is_kept || !should_be_there(&record.status) {
            return Ok(None);
        }
        let error = StoreError::corrupt(table, hash, "rows are missing");
        // Correctness: a commit since the caller's read is no damage.
        let is_stored = match table {
            blocks::TABLE => self
                .damage
                .observe(blocks::load(&mut snapshot, hash, 0).await)?
                .is_some(),
            _ => undo::load(&mut snapshot, hash).await?.is_some(),
        };
        if is_stored {
            return Err(error);
        }
        self.damage.observe(Err(error))
    }
}
