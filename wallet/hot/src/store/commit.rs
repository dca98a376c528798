//! The one way in which a database is changed. It bounds and stamps the WAL, raises the generation, and replaces the marker (ADR 55).

use std::{
    ops::RangeInclusive,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicI64, Ordering::Relaxed},
    },
};

use futures_util::future::BoxFuture;
use sqlx::{
    Connection as _, FromRow as _, Sqlite, SqliteConnection, Transaction,
    query::Query,
    sqlite::{SqliteArguments, SqliteQueryResult},
};
use synod_schema::WalLimit;
use synod_wallet_rules::witness::Version;
use tokio::sync::{Mutex, Notify};

use super::{Batch, Store, StoreError, wal};
use crate::marker::Marker;

/// The size above which the WAL is merged.
const WAL_BYTES: RangeInclusive<u64> = 4 << 20..=4 << 20;

/// What the commits of one connection share.
#[derive(Debug)]
pub(super) struct Writer {
    pub(super) marker: Marker,
    /// Correctness: until the database was compared with its marker, no commit may change the result of that.
    pub(super) is_compared: AtomicBool,
    log: Mutex<Log>,
    /// SQLite's count of the rows that the connection had changed when its transaction began.
    changed_rows: AtomicI64,
    /// Whether the last transaction was committed. SQLite also counts the rows of one that was rolled back.
    is_counted: AtomicBool,
    /// Whether a commit has changed a row since [`Store::take_change`].
    has_change: AtomicBool,
    /// Is notified of each such commit.
    listener: OnceLock<Arc<Notify>>,
}

#[derive(Debug)]
struct Log {
    limit: WalLimit,
    /// A WAL that is found at the opening may have been copied, so its stamp is not continued.
    is_stamped: bool,
}

impl Writer {
    pub(super) fn of(database: &Path) -> Self {
        Self {
            marker: Marker::of(database),
            is_compared: AtomicBool::new(false),
            log: Mutex::new(Log {
                limit: WalLimit::new(database, WAL_BYTES),
                is_stamped: false,
            }),
            changed_rows: AtomicI64::new(0),
            is_counted: AtomicBool::new(false),
            has_change: AtomicBool::new(false),
            listener: OnceLock::new(),
        }
    }

    /// Merges a long WAL, and stamps the one that the next commit would begin.
    async fn prepare(&self, connection: &mut SqliteConnection) -> Result<(), sqlx::Error> {
        let mut log = self.log.lock().await;
        log.limit.enforce(connection).await?;
        if !log.is_stamped || wal::is_merged(connection).await? {
            log.is_stamped = false;
            if let Some(transaction) = wal::stamp(connection).await? {
                self.is_counted.store(false, Relaxed);
                // Each WAL has a generation of its own, which its file is compared with.
                let mut batch = Batch::default();
                batch.add("UPDATE generation SET number = number");
                self.commit(transaction, batch).await?;
                log.is_stamped = true;
            }
        }
        Ok(())
    }

    /// Runs the last statements of a transaction, commits it, and returns the revision.
    async fn commit(
        &self,
        mut transaction: Transaction<'_, Sqlite>,
        mut batch: Batch,
    ) -> Result<i64, sqlx::Error> {
        let (before, is_compared) = (
            self.changed_rows.load(Relaxed),
            self.is_compared.load(Relaxed),
        );
        if is_compared {
            let raise = "UPDATE generation SET number = number + 1 WHERE total_changes() != ";
            batch.add(raise).push_bind(before);
        }
        batch.add("SELECT database_id, number, total_changes(), (SELECT coalesce(max(revision), 0) FROM wallet) FROM generation");
        let row = batch.run(&mut transaction).await?.pop();
        let (database, generation, changed_rows, revision) =
            <(i64, i64, i64, i64)>::from_row(&row.ok_or(sqlx::Error::RowNotFound)?)?;
        transaction.commit().await?;
        self.changed_rows.store(changed_rows, Relaxed);
        self.is_counted.store(true, Relaxed);
        if is_compared && changed_rows != before {
            self.marker.replace(Version {
                database,
                generation,
            });
            self.has_change.store(true, Relaxed);
            self.listener.get().inspect(|it| it.notify_one());
        }
        Ok(revision)
    }
}

impl Store {
    /// Has a listener notified after each commit that changes a row.
    pub(super) fn notify_changes(&self, listener: &Arc<Notify>) {
        self.writer.listener.get_or_init(|| Arc::clone(listener));
    }

    /// Returns whether there was such a commit since the last call.
    pub(super) fn take_change(&self) -> bool {
        self.writer.has_change.swap(false, Relaxed)
    }

    async fn begin<'c>(
        &self,
        connection: &'c mut SqliteConnection,
    ) -> Result<Transaction<'c, Sqlite>, StoreError> {
        // A write that changes nothing also works on a full disk. The next one tries again.
        if let Err(error) = Box::pin(self.writer.prepare(connection)).await {
            let error = StoreError::from(error);
            if error.is_held() {
                self.access.set_held(true);
                return Err(error);
            }
            tracing::debug!(%error, "the wallet database was not merged and stamped");
            synod_schema::recover(connection).await?;
        }
        if !self.writer.is_counted.swap(false, Relaxed) {
            let count = sqlx::query_scalar("SELECT total_changes()").fetch_one(&mut *connection);
            self.writer.changed_rows.store(count.await?, Relaxed);
        }
        let begun = connection
            .begin_with("BEGIN IMMEDIATE")
            .await
            .map_err(StoreError::from);
        self.access
            .set_held(begun.as_ref().is_err_and(StoreError::is_held));
        begun
    }

    /// Runs a writing transaction that awaits nothing but the database; returns the new revision. `work` may return its last
    /// statements as a [`Batch`].
    pub(super) async fn write<F, T>(&self, work: F) -> Result<i64, StoreError>
    where
        F: AsyncFnOnce(&mut SqliteConnection) -> Result<T, StoreError>,
        T: Into<Batch>,
    {
        let mut connection = self.connection().await?;
        let mut transaction = self.begin(&mut connection).await?;
        let mut batch: Batch = work(&mut transaction).await?.into();
        batch.add("UPDATE wallet SET revision = revision + 1 WHERE id = 1");
        let revision = self.writer.commit(transaction, batch).await?;
        drop(connection);
        // The commit is durable, so this must not fail the operation. The next write tries again.
        if let Err(error) = self.update_main().await {
            tracing::warn!(%error, "the wallet's main database was not updated");
        }
        Ok(revision)
    }

    /// As `write`, for data that no process caches: the revision stays, so the wallet is not reloaded.
    pub(super) async fn write_unversioned<F, T>(&self, work: F) -> Result<T, StoreError>
    where
        F: AsyncFnOnce(&mut SqliteConnection) -> Result<T, StoreError>,
    {
        let mut connection = self.connection().await?;
        let mut transaction = self.begin(&mut connection).await?;
        let done = work(&mut transaction).await?;
        self.writer.commit(transaction, Batch::default()).await?;
        Ok(done)
    }

    /// As `write_unversioned`, for one query.
    pub(super) fn run<'a>(
        &'a self,
        query: Query<'a, Sqlite, SqliteArguments>,
    ) -> BoxFuture<'a, Result<SqliteQueryResult, StoreError>> {
        Box::pin(async move {
            let mut connection = self.connection().await?;
            let mut transaction = self.begin(&mut connection).await?;
            let done = query.execute(&mut *transaction).await?;
            self.writer.commit(transaction, Batch::default()).await?;
            Ok(done)
        })
    }

    /// As `run`, for statements without parameters.
    pub(super) async fn execute(&self, statements: &'static str) -> Result<(), StoreError> {
        self.run(sqlx::query(statements)).await.map(drop)
    }
}
