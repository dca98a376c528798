//! Opens the database: location, migrations, reader pool.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePool, SqlitePoolOptions};
use sqlx::{ConnectOptions as _, Executor as _};
use synod_schema::{Schema, WalLimit};
use synod_service::atomic_file::private;

use super::caches::Caches;
use super::lanes::{CONNECTIONS, Lane, Lanes, MAX_WAIT, Place, SHORT_WORK};
use super::query::{Pooled, ReadTx};
use super::writer::Database;
use super::{StoreError, Tip, Writer, postgres};

static SCHEMA: Schema = Schema::new(
    "explorer's index",
    &[
        (
            1,
            "index",
            include_str!("../../../../../migrations/explorer/0001_index.sql"),
        ),
        (
            2,
            "parts",
            include_str!("../../../../../migrations/explorer/0002_parts.sql"),
        ),
        (
            3,
            "left transactions",
            include_str!("../../../../../migrations/explorer/0003_left_transactions.sql"),
        ),
        (
            4,
            "addresses",
            include_str!("../../../../../migrations/explorer/0004_addresses.sql"),
        ),
        (
            5,
            "records",
            include_str!("../../../../../migrations/explorer/0005_records.sql"),
        ),
        (
            6,
            "keys of transactions",
            include_str!("../../../../../migrations/explorer/0006_tx_keys.sql"),
        ),
        (
            7,
            "webhook outbox",
            include_str!("../../../../../migrations/explorer/0007_webhook_outbox.sql"),
        ),
        (
            8,
            "key-value stores",
            include_str!("../../../../../migrations/explorer/0008_key_value_stores.sql"),
        ),
        (
            9,
            "blocks with payments",
            include_str!("../../../../../migrations/explorer/0009_blocks_with_payments.sql"),
        ),
        (
            10,
            "stake",
            include_str!("../../../../../migrations/explorer/0010_stake.sql"),
        ),
        (
            11,
            "pool payees",
            include_str!("../../../../../migrations/explorer/0011_pool_payees.sql"),
        ),
        (
            12,
            "stale inputs",
            include_str!("../../../../../migrations/explorer/0012_stale_inputs.sql"),
        ),
        (
            13,
            "signed webhooks",
            include_str!("../../../../../migrations/explorer/0013_signed_webhooks.sql"),
        ),
        (
            14,
            "node changes",
            include_str!("../../../../../migrations/explorer/0014_node_changes.sql"),
        ),
        (
            15,
            "running totals",
            include_str!("../../../../../migrations/explorer/0015_running_totals.sql"),
        ),
        (
            16,
            "search",
            include_str!("../../../../../migrations/explorer/0016_search.sql"),
        ),
        (
            17,
            "timestamps",
            include_str!("../../../../../migrations/explorer/0017_timestamps.sql"),
        ),
    ],
);

/// The page size of a new file: large pages index full blocks faster.
const PAGE_BYTES: u32 = 16 << 10;
/// The page size where most blocks are empty: each of them rewrites about nine pages.
const SMALL_PAGE_BYTES: u32 = 4 << 10;
/// Prepared statements that each connection keeps: ours, in six sizes each.
pub(super) const STATEMENTS: usize = 384;
/// Rows that SQLite's thread reads ahead: a whole bulk lookup, so that it does not wait for the caller.
const ROW_BUFFER: usize = 512;
/// Memory for pages of each connection; the system keeps what all of them read.
const READER_CACHE: &str = "-4096";
/// The writer caches 40 MiB, which holds the newest part, and leaves the checkpoints to `WalLimit`. The index can be rebuilt
/// from the node, so a power cut may lose its last blocks, though never its consistency.
const WRITER_SETTINGS: &str =
    "PRAGMA synchronous = NORMAL; PRAGMA cache_size = -40960; PRAGMA wal_autocheckpoint = 0";
/// The limit of the write-ahead log, in pages.
const WAL_PAGES: u64 = 4096;
/// Transactions of one part of the index: few enough that its pages stay in memory while it is
/// written, so many that a search looks into few parts.
const PART_TRANSACTIONS: u32 = 1 << 17;

/// The readers of an index database.
#[derive(Clone, Debug)]
pub struct Store {
    readers: Readers,
    caches: Arc<Caches>,
    lanes: Arc<Lanes>,
    /// Where its reads begin.
    lane: Lane,
}

#[derive(Clone, Debug)]
enum Readers {
    Sqlite(SqlitePool),
    Postgres(Arc<postgres::Server>),
}

/// A read transaction: all its statements see one state of the index.
#[derive(Debug)]
pub struct Reader {
    pub(super) tx: ReadTx,
    pub(crate) caches: Arc<Caches>,
}

/// Where the index is.
#[derive(Clone, Copy, Debug)]
pub enum IndexLocation<'p> {
    /// In a file of SQLite.
    File(&'p Path),
    /// In a PostgreSQL database, named by a connection string of libpq.
    Server(&'p str),
}

fn options(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new()
        .filename(path)
        .page_size(PAGE_BYTES)
        .journal_mode(SqliteJournalMode::Wal)
        .busy_timeout(Duration::from_secs(10))
        .statement_cache_capacity(STATEMENTS)
        .pragma("cache_size", READER_CACHE)
        .pragma("temp_store", "memory")
        .row_buffer_size(ROW_BUFFER)
        .disable_statement_logging()
}

impl Store {
    fn new(readers: Readers) -> Self {
        Self {
            readers,
            caches: Arc::default(),
            lanes: Arc::default(),
            lane: Lane::Short,
        }
    }

    /// Returns the same index for the explorer's own tasks, which have connections that no request can take.
    pub fn for_tasks(&self) -> Self {
        Self {
            lane: Lane::Task,
            ..self.clone()
        }
    }

    /// Waits for a place and a connection. In PostgreSQL it also begins the transaction.
    async fn reader(&self) -> Result<Reader, StoreError> {
        let entered = Place::enter(&self.lanes, self.lane);
        let (place, pooled) = match &self.readers {
            Readers::Sqlite(pool) => (entered.await?, Pooled::Sqlite(pool.acquire().await?)),
            Readers::Postgres(server) => {
                let place = tokio::select! {
                    place = entered => place?,
                    error = server.outage() => return Err(error),
                };
                (place, Pooled::Postgres(server.begin().await?))
            }
        };
        Ok(Reader {
            tx: ReadTx { pooled, place },
            caches: Arc::clone(&self.caches),
        })
    }

    /// Opens or creates the index and brings its schema up to date.
    ///
    /// # Errors
    /// A file that is no database of ours, or that cannot be written; a server that refuses.
    pub async fn open(place: IndexLocation<'_>) -> Result<(Self, Writer), StoreError> {
        Self::open_in_parts(place, PART_TRANSACTIONS).await
    }

    /// Opens it with parts of another size.
    ///
    /// # Errors
    /// As [`Store::open`].
    pub async fn open_in_parts(
        place: IndexLocation<'_>,
        part_transactions: u32,
    ) -> Result<(Self, Writer), StoreError> {
        Self::open_with(place, part_transactions, PAGE_BYTES).await
    }

    /// Opens it; a new file gets small pages.
    ///
    /// # Errors
    /// As [`Store::open`].
    pub async fn open_with_small_pages(
        place: IndexLocation<'_>,
    ) -> Result<(Self, Writer), StoreError> {
        Self::open_with(place, PART_TRANSACTIONS, SMALL_PAGE_BYTES).await
    }

    async fn open_with(
        place: IndexLocation<'_>,
        part_transactions: u32,
        page_bytes: u32,
    ) -> Result<(Self, Writer), StoreError> {
        let path = match place {
            IndexLocation::File(path) => path,
            IndexLocation::Server(url) => {
                let (server, session) = postgres::Server::open(url).await?;
                let readers = Readers::Postgres(server);
                let writer = Writer::new(Database::Postgres(session), part_transactions);
                return Ok((Self::new(readers), writer));
            }
        };
        // Correctness: closing a descriptor of an existing database would release this process's locks on it.
        if !path.exists() {
            // Security: it holds the secrets of webhooks. SQLite gives its log the same mode.
            private::open_or_create(path).map_err(sqlx::Error::Io)?;
        }
        private::restrict_database(path);
        let mut connection = options(path).page_size(page_bytes).connect().await?;
        SCHEMA.update(&mut connection).await?;
        connection.execute(WRITER_SETTINGS).await?;
        let page_size = sqlx::query_scalar::<_, u32>("PRAGMA page_size");
        let wal_bytes = WAL_PAGES * u64::from(page_size.fetch_one(&mut connection).await?);
        let wal_limit = WalLimit::new(path, wal_bytes..=wal_bytes);
        let readers = Self {
            lanes: Arc::new(Lanes::new(wal_limit.cutoff())),
            ..Self::read_file(path).await?
        };
        let writer = Writer::new(Database::Sqlite(connection, wal_limit), part_transactions);
        Ok((readers, writer))
    }

    /// Opens a file only to read it.
    ///
    /// # Errors
    /// There is no such file, or it is no database.
    pub async fn read_file(path: &Path) -> Result<Self, StoreError> {
        let readers = SqlitePoolOptions::new()
            .max_connections(CONNECTIONS)
            .acquire_timeout(MAX_WAIT)
            .test_before_acquire(false)
            .after_release(|connection, _| {
                // The savepoint begins a transaction if none is open, so that the rollback cannot fail.
                let rollback = connection.execute("SAVEPOINT released; ROLLBACK");
                Box::pin(async move { rollback.await.map(|_| true) })
            })
            .connect_with(options(path).pragma("query_only", "on"))
            .await?;
        let readers = Readers::Sqlite(readers);
        Ok(Self::new(readers))
    }

    /// Opens an index in PostgreSQL only to read it. The server may be a standby.
    ///
    /// # Errors
    /// The server refuses, or the database has no index of this release.
    pub async fn read_server(address: &str) -> Result<Self, StoreError> {
        let server = postgres::Server::open_read_only(address).await?;
        Ok(Self::new(Readers::Postgres(server)))
    }

    /// Returns whether other explorers may write to the index.
    pub(crate) fn is_shared(&self) -> bool {
        matches!(self.readers, Readers::Postgres(_))
    }

    /// Begins a read transaction; its snapshot is taken by its first statement.
    ///
    /// # Errors
    /// No connection became free in time.
    pub fn begin(&self) -> BoxFuture<'_, Result<Reader, StoreError>> {
        Box::pin(async move {
            let mut reader = self.reader().await?;
            if !self.is_shared() {
                reader.tx.pooled.connection().run_script("BEGIN").await?;
            }
            Ok(reader)
        })
    }

    /// Begins a read transaction and returns the last block that it sees.
    ///
    /// # Errors
    /// No connection became free in time, or the database failed.
    pub(crate) fn begin_at_tip(&self) -> BoxFuture<'_, Result<(Option<Tip>, Reader), StoreError>> {
        Box::pin(async move {
            let mut reader = self.reader().await?;
            let tip = match self.is_shared() {
                true => reader.tip().await?,
                false => reader.begin_at_tip().await?,
            };
            Ok((tip, reader))
        })
    }

    /// Closes all connections.
    pub async fn close(&self) {
        match &self.readers {
            Readers::Sqlite(pool) => pool.close().await,
            Readers::Postgres(server) => server.pool.close().await,
        }
    }
}

impl Reader {
    /// Announces work that returns no rows, such as a pass over the mempool, as the rows that would cost as much. If that
    /// makes the read long, it waits for a turn.
    ///
    /// # Errors
    /// It has waited too long.
    pub async fn charge(&mut self, rows: usize) -> Result<(), StoreError> {
        self.tx.place.charge(rows).await
    }

    /// Makes the read a long one, and waits for a turn.
    ///
    /// # Errors
    /// It has waited too long.
    pub async fn take_turn(&mut self) -> Result<(), StoreError> {
        self.charge(SHORT_WORK).await
    }

    /// Returns the work of this read so far, in rows.
    pub fn work(&self) -> usize {
        self.tx.place.work
    }

    /// Restarts the transaction on the same connection, to see the newest state.
    ///
    /// # Errors
    /// The database failed.
    pub fn restart(&mut self) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let sql = match self.tx.pooled {
                Pooled::Sqlite(_) => "COMMIT; BEGIN",
                Pooled::Postgres(_) => "COMMIT AND CHAIN",
            };
            self.tx.pooled.connection().run_script(sql).await
        })
    }
}
