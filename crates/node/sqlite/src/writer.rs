//! The single writer: commits and pruning.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _, SqliteConnection};
use synod_primitives::{BlockHash, Height};
use synod_schema::WalLimit;
use synod_storage::{Batch, Durability};

use crate::changes::StoreChanges;
use crate::directory::DataDirectory;
use crate::error::StoreError;
use crate::keyed::{COINS, TRANSACTIONS};
use crate::mark::MarkFile;
use crate::state::ChainState;
use crate::tally::Tallies;
use crate::{blocks, chain, coins, headers, meta, undo};

/// The name of the record that holds the engine's records.
pub(crate) const ENGINE_RECORD: &str = "engine";
/// The name of the record that holds the engine's state at a final block.
pub(crate) const ENGINE_STATE_RECORD: &str = "engine-state";

/// The database state that the writer caches.
#[derive(Clone, Debug)]
struct CachedState {
    state: ChainState,
    coins: Tallies,
    transactions: Tallies,
}

impl CachedState {
    async fn load(connection: &mut SqliteConnection) -> Result<Self, StoreError> {
        Ok(Self {
            state: ChainState::load(connection).await?,
            coins: COINS.tallies(connection).await?,
            transactions: TRANSACTIONS.tallies(connection).await?,
        })
    }
}

/// The only handle that writes.
#[derive(Debug)]
pub struct Writer {
    connection: SqliteConnection,
    options: SqliteConnectOptions,
    /// Whether a call failed on this connection.
    ///
    /// Correctness: on a full disk SQLite rolls the transaction back without sqlx noticing, so the
    /// next call uses a new connection.
    has_failed: bool,
    mark: MarkFile,
    wal_limit: WalLimit,
    /// The setting of `PRAGMA synchronous`, once it is known.
    durability: Option<Durability>,
    /// Whether a commit was made that may not be on the disk yet.
    has_deferred: bool,
    /// `None` after a failure: what is in the file is then read again.
    ///
    /// Correctness: it is taken before a transaction and restored only after success, so a failed
    /// or cancelled call leaves nothing stale.
    cached: Option<CachedState>,
    _directory: Arc<DataDirectory>,
}

impl Writer {
    pub(crate) fn new(
        connection: SqliteConnection,
        options: SqliteConnectOptions,
        mark: MarkFile,
        wal_limit: WalLimit,
        directory: Arc<DataDirectory>,
    ) -> Self {
        Self {
            connection,
            options,
            has_failed: false,
            mark,
            wal_limit,
            durability: None,
            has_deferred: false,
            cached: None,
            _directory: directory,
        }
    }

    /// Writes a batch in one transaction.
    ///
    /// An empty batch with [`Durability::Synced`] syncs the deferred commits before it.
    ///
    /// # Errors
    /// Nothing of the batch is written then, unless the commit itself failed ([`StoreError::Io`]);
    /// the writer then reloads the database's state.
    pub async fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        self.commit_with(batch, &StoreChanges::default()).await
    }

    /// Writes a batch as [`Writer::commit`] does, and with it changes of the store's own data.
    ///
    /// # Errors
    /// As [`Writer::commit`].
    pub async fn commit_with(
        &mut self,
        batch: &Batch,
        own: &StoreChanges,
    ) -> Result<(), StoreError> {
        let is_sync = batch.durability == Durability::Synced && self.has_deferred;
        if batch.is_empty() && own.is_empty() && !is_sync {
            return Ok(());
        }
        self.renew().await?;
        let result = self.try_commit(batch, own).await;
        self.has_failed = result.is_err();
        result
    }

    async fn try_commit(&mut self, batch: &Batch, own: &StoreChanges) -> Result<(), StoreError> {
        let mut cached = self.take_cached().await?;
        self.set_durability(batch.durability).await?;
        self.bound_log().await?;
        let mut transaction = self.connection.begin_with("BEGIN IMMEDIATE").await?;
        write(&mut transaction, &mut cached, batch, own).await?;
        transaction.commit().await?;
        self.acknowledge(cached, batch.durability)
    }

    /// Removes the blocks and undo data of all branches below a height, at most `limit`
    /// heights in one transaction, and returns the height below which all is removed.
    ///
    /// Call it again until it returns `below`. Headers and the transaction index stay.
    ///
    /// # Errors
    /// The database failed; nothing is removed then.
    pub async fn prune_blocks(&mut self, below: Height, limit: u32) -> Result<Height, StoreError> {
        self.renew().await?;
        let result = self.try_prune(below, limit).await;
        self.has_failed = result.is_err();
        result
    }

    async fn try_prune(&mut self, below: Height, limit: u32) -> Result<Height, StoreError> {
        let mut cached = self.take_cached().await?;
        let from = cached.state.pruned_below;
        let reached = Height(from.0.saturating_add(limit.max(1)).min(below.0));
        if reached <= from {
            self.cached = Some(cached);
            return Ok(from);
        }
        self.set_durability(Durability::Deferred).await?;
        self.bound_log().await?;
        let mut transaction = self.connection.begin_with("BEGIN IMMEDIATE").await?;
        for id in headers::ids_between(&mut transaction, from, reached).await? {
            blocks::delete(&mut transaction, id).await?;
        }
        cached.state.pruned_below = reached;
        cached.state.advance();
        cached.state.store(&mut transaction).await?;
        transaction.commit().await?;
        self.acknowledge(cached, Durability::Deferred)?;
        Ok(reached)
    }

    /// Syncs everything to disk and closes the connection.
    ///
    /// # Errors
    /// The database failed.
    pub async fn close(mut self) -> Result<(), StoreError> {
        self.commit(&Batch::default()).await?;
        self.mark.sync()?;
        self.connection.close().await?;
        Ok(())
    }

    /// Runs a checkpoint if one is due. SQLite's automatic ones would ignore disk errors.
    async fn bound_log(&mut self) -> Result<(), StoreError> {
        let merged = self.wal_limit.enforce(&mut self.connection).await;
        match merged.map_err(StoreError::from) {
            Err(error) if !error.is_transient() => Err(error),
            // On a full disk the transaction may still fit, and may be the one that prunes.
            _ => Ok(()),
        }
    }

    /// Replaces a connection on which a call failed.
    async fn renew(&mut self) -> Result<(), StoreError> {
        if !self.has_failed {
            return Ok(());
        }
        let connection = self.options.connect().await?;
        let failed = std::mem::replace(&mut self.connection, connection);
        self.durability = None;
        self.cached = None;
        // The old connection is unusable, so an error on closing does not matter.
        let _ = failed.close_hard().await;
        self.has_failed = false;
        Ok(())
    }

    async fn take_cached(&mut self) -> Result<CachedState, StoreError> {
        match self.cached.take() {
            Some(cached) => Ok(cached),
            None => CachedState::load(&mut self.connection).await,
        }
    }

    /// Sets how commits reach the disk. SQLite ignores the setting inside a transaction.
    async fn set_durability(&mut self, durability: Durability) -> Result<(), StoreError> {
        if self.durability == Some(durability) {
            return Ok(());
        }
        self.durability = None;
        sqlx::query(match durability {
            Durability::Synced => "PRAGMA synchronous = FULL",
            Durability::Deferred => "PRAGMA synchronous = NORMAL",
        })
        .execute(&mut self.connection)
        .await?;
        self.durability = Some(durability);
        Ok(())
    }

    fn acknowledge(
        &mut self,
        cached: CachedState,
        durability: Durability,
    ) -> Result<(), StoreError> {
        self.has_deferred = durability == Durability::Deferred;
        let mark = cached.state.mark();
        self.cached = Some(cached);
        if durability == Durability::Synced {
            self.mark.write(&mark)?;
        }
        Ok(())
    }
}

async fn write(
    connection: &mut SqliteConnection,
    cached: &mut CachedState,
    batch: &Batch,
    own: &StoreChanges,
) -> Result<(), StoreError> {
    let ids = write_headers(connection, &mut cached.state, batch, own).await?;
    blocks::insert(connection, &batch.blocks, &ids).await?;
    undo::insert(connection, &batch.undo, &ids).await?;
    if let Some(change) = &batch.chain {
        chain::change(connection, &mut cached.state, change, &ids).await?;
    }
    if let Some(flush) = &batch.coins {
        coins::flush(connection, flush, &mut cached.coins).await?;
        cached.state.coins_tip = Some(flush.tip);
    }
    if let Some(flush) = &own.transactions {
        coins::flush_transactions(connection, flush, &ids, &mut cached.transactions).await?;
        cached.state.transactions_tip = Some(flush.tip);
    }
    let records = engine_records(batch).chain(own.records.iter().cloned());
    meta::update(connection, &mut cached.state, records).await?;
    if let Some(height) = own.pruned_below {
        cached.state.pruned_below = height;
    }
    cached.state.advance();
    cached.state.store(connection).await
}

/// Returns the consensus engine's data as named records.
fn engine_records(batch: &Batch) -> impl Iterator<Item = (&'static str, Option<Bytes>)> {
    let records = [
        (ENGINE_RECORD, &batch.engine_records),
        (ENGINE_STATE_RECORD, &batch.engine_state),
    ];
    let changed = records.into_iter().filter(|(_, value)| value.is_some());
    changed.map(|(name, value)| (name, value.clone()))
}

/// Inserts the headers and looks up the ids of all blocks that the batch refers to.
async fn write_headers(
    connection: &mut SqliteConnection,
    state: &mut ChainState,
    batch: &Batch,
    own: &StoreChanges,
) -> Result<HashMap<BlockHash, i64>, StoreError> {
    let mut ids = headers::insert(connection, &batch.headers, &batch.proofs).await?;
    let greatest = ids.values().copied().max().unwrap_or(0);
    state.headers = state.headers.max(greatest.cast_unsigned());
    let blocks = batch
        .blocks
        .iter()
        .chain(&batch.undo)
        .map(|(hash, _)| *hash);
    let connected = batch
        .chain
        .iter()
        .flat_map(|change| change.connected.iter().copied());
    let flush = own.transactions.iter();
    let indexed = flush.flat_map(|flush| flush.inserts.iter().map(|(_, location)| location.block));
    let wanted = blocks.chain(connected).chain(indexed);
    headers::find_ids(connection, wanted, &mut ids).await?;
    Ok(ids)
}
