//! The explorer's only writing connection. Its methods block, so they run on blocking threads.

use std::collections::HashMap;

use sqlx::{Connection as _, SqliteConnection};
use synod_primitives::{BlockHash, Header, Work};
use synod_schema::WalLimit;
use tokio::runtime::Handle;

use super::query::Connection;
use super::recent::{RecentChanges, RecentOutputs};
use super::transaction::Transaction;
use super::value::{bytes_column, number_column};
use super::{StoreError, Tip, postgres};

/// Copies what the node may not have, to PostgreSQL tables named `replaced_N_TABLE`.
const KEEP_REPLACED: &str = "DO $$ DECLARE number int := 1; kept text; BEGIN
    WHILE EXISTS (SELECT FROM pg_tables WHERE schemaname = current_schema()
                  AND tablename ~ format('^replaced_%s_', number)) LOOP
        number := number + 1;
    END LOOP;
    FOREACH kept IN ARRAY '{meta, blocks, transactions, stale_blocks, reorgs, dropped_transactions,
                            left_transactions, left_inputs, audits, mempool_history, stake_misses}'::text[] LOOP
        EXECUTE format('CREATE TABLE replaced_%s_%s AS TABLE %s', number, kept, kept);
    END LOOP;
END $$";

/// The only connection that writes.
#[derive(Debug)]
pub struct Writer {
    database: Database,
    runtime: Handle,
    /// Transactions after which a part is full.
    part_transactions: u32,
    recent: RecentOutputs,
}

#[derive(Debug)]
pub(super) enum Database {
    Sqlite(SqliteConnection, WalLimit),
    Postgres(postgres::Session),
}

/// Work that only one of the explorers on a database does at a time. The values are keys of advisory locks.
#[derive(Clone, Copy, Debug)]
#[repr(i64)]
pub enum Role {
    /// Queueing the messages of webhooks.
    WebhookScan = 495_788_715_877,
    /// Posting them.
    WebhookDelivery = 495_788_715_878,
}

/// A block as the one after it needs it.
#[derive(Clone, Debug)]
pub struct BlockEnd {
    pub tip: Tip,
    /// The header's time.
    pub time: u32,
    pub work: Work,
}

/// A partition of the index: a block range whose rows are stored together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) id: i64,
    /// The height of its last block.
    pub(super) last_height: u32,
    /// Transactions that were written to it, including those disconnected since.
    pub(super) tx_count: u32,
}

/// A writing transaction; dropped without [`WriteTx::commit`] it changes nothing.
pub struct WriteTx<'c> {
    pub(super) tx: Transaction<'c>,
    /// The newest first.
    pub(super) parts: Vec<Part>,
    pub(super) part_transactions: u32,
    pub(super) recent: &'c mut RecentOutputs,
    pub(super) changes: RecentChanges,
}

impl Writer {
    pub(super) fn new(database: Database, part_transactions: u32) -> Self {
        Self {
            database,
            runtime: Handle::current(),
            part_transactions,
            recent: RecentOutputs::default(),
        }
    }

    /// Closes the connection. The last one to an SQLite file checkpoints the write-ahead log.
    pub(crate) async fn close(self) {
        let closed = match self.database {
            Database::Sqlite(connection, _) => connection.close().await,
            Database::Postgres(session) => session.connection.close().await,
        };
        if let Err(error) = closed {
            tracing::debug!(%error, "cannot close the index database cleanly");
        }
    }

    /// Tries to take a role, or gives it up; returns whether this explorer has it. A role ends with the connection.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn set_role(&mut self, role: Role, is_wanted: bool) -> Result<bool, StoreError> {
        match &mut self.database {
            Database::Sqlite(..) => Ok(is_wanted),
            Database::Postgres(session) => self
                .runtime
                .block_on(session.set_lock(role as i64, is_wanted)),
        }
    }

    /// Runs work whose commits survive a power cut, since it cannot be rebuilt from the node.
    pub(super) fn durably<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let set = |writer: &mut Self, pragma| match &mut writer.database {
            Database::Sqlite(connection, _) => {
                let mut connection = Connection::Sqlite(connection);
                writer.runtime.block_on(connection.run_script(pragma))
            }
            Database::Postgres(_) => Ok(()),
        };
        set(self, "PRAGMA synchronous = FULL")?;
        let result = work(self);
        set(self, "PRAGMA synchronous = NORMAL")?;
        result
    }

    /// Reads a value of the `meta` table; writes it down where there is none.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn meta_or_set(&mut self, key: &str, value: &str) -> Result<String, StoreError> {
        let tx = self.begin()?.tx;
        let sql = "SELECT value FROM meta WHERE key = $1";
        let found: Option<String> = tx.first(sql, &[key.into()], |row| row.get(0))?;
        if let Some(found) = found {
            return Ok(found);
        }
        let sql = "INSERT INTO meta (key, value) VALUES ($1, $2)";
        tx.run(sql, &[key.into(), value.into()])?;
        tx.commit()?;
        Ok(value.to_owned())
    }

    /// Deletes the chain from the index in one transaction. Names and webhooks are kept. In PostgreSQL the rows that
    /// are not derived are copied first; a file is for the caller to copy.
    ///
    /// # Errors
    /// The database failed.
    pub fn clear(&mut self) -> Result<(), StoreError> {
        let mut tx = self.begin()?;
        tx.changes.is_reorganized = true;
        if tx.is_shared() && !tx.parts.is_empty() {
            tx.tx.run_script(KEEP_REPLACED)?;
            tracing::warn!(
                "the old index is kept in the tables replaced_*; drop them when they are no longer needed"
            );
        }
        tx.drop_legacy_tables()?;
        tx.clear_stake()?;
        tx.undo_totals(0)?;
        tx.tx.run_script(
            "DELETE FROM meta WHERE key <> 'last_revert';
             DELETE FROM parts; DELETE FROM blocks; DELETE FROM transactions;
             DELETE FROM tx_keys; DELETE FROM outputs; DELETE FROM spends; DELETE FROM unspent;
             DELETE FROM history; DELETE FROM stale_blocks; DELETE FROM reorgs;
             DELETE FROM dropped_transactions; DELETE FROM left_transactions;
             DELETE FROM left_inputs; DELETE FROM addresses; DELETE FROM audits;
             DELETE FROM mempool_history; DELETE FROM kv_writes; DELETE FROM kv_stores;
             DELETE FROM kv_versions; DELETE FROM kv_keys; DELETE FROM kv_backlog;
             DELETE FROM payment_references; DELETE FROM reference_backlog;
             DELETE FROM lost_terms; DELETE FROM left_backlog;
             DELETE FROM stale_inputs; DELETE FROM stale_backlog;",
        )?;
        tx.commit()
    }

    /// Reads the last blocks of the active chain, the newest first.
    ///
    /// # Errors
    /// The database failed.
    pub fn last_blocks(&mut self, limit: u32) -> Result<Vec<BlockEnd>, StoreError> {
        self.begin()?.blocks_down_from(u32::MAX, limit)
    }

    /// Reads the hashes of the active chain from a height on.
    ///
    /// # Errors
    /// The database failed.
    pub fn hashes(&mut self, from: u32, limit: u32) -> Result<HashMap<u32, BlockHash>, StoreError> {
        let sql = "SELECT height, hash FROM blocks WHERE height >= $1 ORDER BY height LIMIT $2";
        let hashes = self
            .begin()?
            .tx
            .rows(sql, &[from.into(), limit.into()], |row| {
                let hash = BlockHash::from_bytes(bytes_column(row, "blocks", "hash")?);
                Ok((number_column(row, "blocks", "height")?, hash))
            })?;
        Ok(hashes.into_iter().collect())
    }

    /// Begins a writing transaction. It may first wait for open reads, so a task that waits for the writer must hold none.
    ///
    /// # Errors
    /// The database failed.
    pub fn begin(&mut self) -> Result<WriteTx<'_>, StoreError> {
        let connection = match &mut self.database {
            Database::Sqlite(connection, wal_limit) => {
                // On a full disk the transaction may still fit. Otherwise it reports the failure.
                if let Err(error) = self.runtime.block_on(wal_limit.enforce(connection)) {
                    tracing::debug!(%error, "a checkpoint of the index failed");
                }
                Connection::Sqlite(connection)
            }
            Database::Postgres(session) => {
                self.runtime.block_on(session.reconnect())?;
                Connection::Postgres(&mut session.connection)
            }
        };
        let sql = "SELECT id, last_height, tx_count FROM parts ORDER BY id DESC";
        let (tx, rows) = Transaction::begin(connection, &self.runtime, sql)?;
        let parts = rows.iter().map(|row| {
            Ok(Part {
                id: row.get(0)?,
                last_height: number_column(row, "parts", "last_height")?,
                tx_count: number_column(row, "parts", "tx_count")?,
            })
        });
        let parts: Vec<Part> = parts.collect::<Result<_, StoreError>>()?;
        self.recent.clear_if_stale(&parts);
        Ok(WriteTx {
            tx,
            parts,
            part_transactions: self.part_transactions,
            recent: &mut self.recent,
            changes: RecentChanges::default(),
        })
    }
}

impl WriteTx<'_> {
    /// Drops the cached outputs.
    pub(crate) fn clear_cache(&mut self) {
        self.recent.clear();
    }

    /// Returns whether other explorers write to the same index.
    pub(crate) fn is_shared(&self) -> bool {
        self.tx.is_shared()
    }

    /// Reads blocks of the active chain from `height` down.
    ///
    /// # Errors
    /// The database failed.
    pub fn blocks_down_from(&self, height: u32, limit: u32) -> Result<Vec<BlockEnd>, StoreError> {
        let sql = "SELECT height, hash, header, chainwork FROM blocks
                   WHERE height <= $1 ORDER BY height DESC LIMIT $2";
        self.tx.rows(sql, &[height.into(), limit.into()], |row| {
            let header: [u8; Header::SIZE] = bytes_column(row, "blocks", "header")?;
            Ok(BlockEnd {
                tip: Tip {
                    height: number_column(row, "blocks", "height")?,
                    hash: BlockHash::from_bytes(bytes_column(row, "blocks", "hash")?),
                },
                time: Header::decode(&header).time,
                work: Work::from_be_bytes(bytes_column(row, "blocks", "chainwork")?),
            })
        })
    }

    /// Derives some records, stake or totals from blocks that an earlier release indexed; false when nothing is left.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn apply_backlog(&self) -> Result<bool, StoreError> {
        Ok(self.apply_payload_backlog()?
            || self.apply_reference_backlog()?
            || self.apply_left_backlog()?
            || self.apply_stake_backlog()?
            || self.apply_stale_backlog()?
            || self.extend_totals()?)
    }

    /// Finds the part that has the rows of a block.
    pub(super) fn part_of(&self, height: u32) -> Option<Part> {
        // After a reorganization several parts may end at its fork; what follows is in the newest.
        let mut oldest_first = self.parts.iter().rev();
        oldest_first
            .find(|part| part.last_height >= height)
            .copied()
    }

    /// Makes the changes visible; a power cut may undo them together.
    ///
    /// # Errors
    /// The database failed; nothing is changed then.
    pub(crate) fn commit(self) -> Result<(), StoreError> {
        self.tx.commit()?;
        self.changes.apply(self.recent, self.parts);
        Ok(())
    }
}
