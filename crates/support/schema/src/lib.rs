//! Schema migrations, durability settings and the limit of the write-ahead log for SQLite databases.
//!
//! A [`Schema`] is the list of migrations in `migrations/`, compiled into the program. Opening a
//! database applies the missing ones, each in a transaction. A database written by a newer program is
//! refused before anything is changed.

mod wal_limit;

use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::sqlite::{SqliteConnectOptions, SqliteSynchronous, SqliteTransactionManager};
use sqlx::{Connection as _, SqlSafeStr as _, SqliteConnection};
use sqlx_core::transaction::TransactionManager as _;

pub use wal_limit::{ReadCutoff, WalLimit};

/// Makes every commit of a connection survive a power cut.
///
/// On macOS a plain sync leaves data in the disk's own cache, and only `fullfsync` makes it durable.
/// Elsewhere the two settings change nothing.
#[must_use]
pub fn durable(options: SqliteConnectOptions) -> SqliteConnectOptions {
    options
        .synchronous(SqliteSynchronous::Full)
        .pragma("fullfsync", "ON")
        .pragma("checkpoint_fullfsync", "ON")
}

/// Makes a connection usable after SQLite has rolled a transaction back by itself, as on a full disk.
/// Call it before each use, outside a transaction; it costs nothing if the last one was committed.
///
/// sqlx counts such a transaction as open, because its own `ROLLBACK` fails, and refuses to begin another.
///
/// # Errors
/// SQLite fails.
pub async fn recover(connection: &mut SqliteConnection) -> Result<(), sqlx::Error> {
    if !connection.is_in_transaction() {
        return Ok(());
    }
    // The rollback of a dropped transaction may still be queued.
    connection.ping().await?;
    if connection.is_in_transaction() {
        // The savepoint gives sqlx something to roll back. Unlike `BEGIN`, it can be repeated after a cancellation.
        sqlx::query("SAVEPOINT recover")
            .execute(&mut *connection)
            .await?;
        SqliteTransactionManager::start_rollback(connection);
    }
    Ok(())
}

/// One step: its number, its name, and its statements.
pub type Step = (i64, &'static str, &'static str);

/// The schema of one kind of database.
#[derive(Debug)]
pub struct Schema {
    database: &'static str,
    steps: &'static [Step],
}

/// Why a database was not brought to the current schema.
#[derive(Debug, thiserror::Error)]
pub enum SchemaError {
    /// A newer program wrote it.
    #[error(
        "the {database} has schema {found}, this build supports schemas up to {known}: \
         use the newer program that wrote it"
    )]
    Newer {
        /// What the database is.
        database: &'static str,
        /// The schema of the file.
        found: i64,
        /// The newest schema that this build supports.
        known: i64,
    },
    /// SQLite failed.
    #[error(transparent)]
    Sql(#[from] sqlx::Error),
    /// A step was changed after it had been applied.
    #[error("the schema of the {database} differs from the one that this program knows: {what}")]
    Different {
        /// What the database is.
        database: &'static str,
        /// What differs.
        what: String,
    },
}

impl Schema {
    /// Names the kind of database as messages do, and its steps in ascending order.
    #[must_use]
    pub const fn new(database: &'static str, steps: &'static [Step]) -> Self {
        Self { database, steps }
    }

    /// Returns the number of the newest step.
    #[must_use]
    pub fn newest(&self) -> i64 {
        self.steps.last().map_or(0, |step| step.0)
    }

    /// Refuses a schema that only a newer program knows.
    ///
    /// # Errors
    /// [`SchemaError::Newer`].
    pub fn check(&self, found: i64) -> Result<(), SchemaError> {
        let known = self.newest();
        if found <= known {
            return Ok(());
        }
        Err(SchemaError::Newer {
            database: self.database,
            found,
            known,
        })
    }

    /// Returns whether an earlier program wrote the database.
    ///
    /// # Errors
    /// SQLite fails.
    pub async fn is_outdated(
        &self,
        connection: &mut SqliteConnection,
    ) -> Result<bool, SchemaError> {
        Ok((1..self.newest()).contains(&applied(connection).await?))
    }

    /// Applies the steps that a database lacks.
    ///
    /// # Errors
    /// A newer program wrote it, or SQLite fails. What was stored is unchanged then.
    pub async fn update(&self, connection: &mut SqliteConnection) -> Result<(), SchemaError> {
        let found = applied(connection).await?;
        self.check(found)?;
        if found > 0 {
            return self.migrate(connection).await;
        }
        // Alone, each step commits twice. In a transaction the steps are savepoints, so one that
        // fails is still undone, and a new database is synced once.
        let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        let migrated = self.migrate(&mut transaction).await;
        let committed = transaction.commit().await;
        migrated.and(committed.map_err(SchemaError::from))
    }

    async fn migrate(&self, connection: &mut SqliteConnection) -> Result<(), SchemaError> {
        let steps = self.steps.iter().map(|&(version, name, sql)| {
            Migration::new(
                version,
                name.into(),
                MigrationType::Simple,
                sql.into_sql_str(),
                false,
            )
        });
        let migrator = Migrator::with_migrations(steps.collect());
        // `run` would do the same, but its future cannot be proved to be `Send`.
        migrator
            .run_direct(None, connection, false)
            .await
            .map_err(|error| self.failed(error))
    }

    fn failed(&self, error: sqlx::migrate::MigrateError) -> SchemaError {
        use sqlx::migrate::MigrateError;
        match error {
            MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _) => error.into(),
            other => SchemaError::Different {
                database: self.database,
                what: other.to_string(),
            },
        }
    }
}

/// Returns the number of the last step that was applied to a database; 0 for a new one.
async fn applied(connection: &mut SqliteConnection) -> Result<i64, sqlx::Error> {
    let tables = "SELECT count(*) FROM sqlite_schema WHERE name = '_sqlx_migrations'";
    let tables: i64 = sqlx::query_scalar(tables)
        .fetch_one(&mut *connection)
        .await?;
    if tables == 0 {
        return Ok(0);
    }
    sqlx::query_scalar("SELECT coalesce(max(version), 0) FROM _sqlx_migrations")
        .fetch_one(connection)
        .await
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use sqlx::ConnectOptions as _;

    use super::*;

    const FIRST: Step = (1, "first", "CREATE TABLE a (x INTEGER);");
    const SECOND: Step = (2, "second", "CREATE TABLE b (x INTEGER);");

    async fn database() -> SqliteConnection {
        SqliteConnection::connect("sqlite::memory:")
            .await
            .expect("opened")
    }

    #[tokio::test]
    async fn missing_migrations_are_applied_once() {
        let mut db = database().await;
        let old = Schema::new("test database", &[FIRST]);
        let new = Schema::new("test database", &[FIRST, SECOND]);
        for schema in [&old, &old, &new, &new] {
            schema.update(&mut db).await.expect("updated");
            assert_eq!(applied(&mut db).await.expect("read"), schema.newest());
        }
        sqlx::query("INSERT INTO b SELECT 1")
            .execute(&mut db)
            .await
            .expect("there is a table b");
    }

    #[tokio::test]
    async fn a_new_database_is_created_in_one_commit() {
        let mut db = database().await;
        let commits = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&commits);
        db.lock_handle()
            .await
            .expect("locked")
            .set_commit_hook(move || {
                counter.fetch_add(1, Ordering::Relaxed);
                true
            });
        let schema = Schema::new("test database", &[FIRST, SECOND]);
        schema.update(&mut db).await.expect("updated");
        assert_eq!(commits.load(Ordering::Relaxed), 1);
        assert_eq!(applied(&mut db).await.expect("read"), 2);
    }

    #[tokio::test]
    async fn a_connection_writes_again_after_the_disk_was_full() {
        let mut db = database().await;
        let setup = "CREATE TABLE a (x); PRAGMA max_page_count = 10";
        sqlx::query(setup).execute(&mut db).await.expect("created");
        for (bytes, fits) in [(1_000_000, false), (1_000_000, false), (1, true)] {
            recover(&mut db).await.expect("recovered");
            let mut transaction = db.begin_with("BEGIN IMMEDIATE").await.expect("begun");
            let insert = sqlx::query("INSERT INTO a VALUES (?)").bind(vec![0_u8; bytes]);
            assert_eq!(insert.execute(&mut *transaction).await.is_ok(), fits);
            assert_eq!(transaction.commit().await.is_ok(), fits);
        }
    }

    #[tokio::test]
    async fn a_newer_schema_is_refused_with_both_versions_in_the_error() {
        let mut db = database().await;
        let new = Schema::new("test database", &[FIRST, SECOND]);
        new.update(&mut db).await.expect("updated");
        let old = Schema::new("test database", &[FIRST]);
        let error = old.update(&mut db).await.expect_err("newer");
        assert_eq!(
            error.to_string(),
            "the test database has schema 2, this build supports schemas up to 1: use the newer \
             program that wrote it"
        );
    }

    #[tokio::test]
    async fn a_failed_migration_does_not_advance_the_schema_version() {
        let mut db = database().await;
        let broken = Schema::new(
            "test database",
            &[
                FIRST,
                (2, "broken", "CREATE TABLE c (x INTEGER); nonsense;"),
            ],
        );
        assert!(matches!(
            broken.update(&mut db).await,
            Err(SchemaError::Sql(_))
        ));
        assert_eq!(applied(&mut db).await.expect("read"), 1);
        Schema::new("test database", &[FIRST, SECOND])
            .update(&mut db)
            .await
            .expect("the right step is applied instead");
    }

    #[tokio::test]
    async fn a_durable_connection_sets_synchronous_full_and_fullfsync() {
        let options = durable(SqliteConnectOptions::new().in_memory(true));
        let mut db = options.connect().await.expect("opened");
        for (setting, value) in [
            ("PRAGMA synchronous", 2),
            ("PRAGMA fullfsync", 1),
            ("PRAGMA checkpoint_fullfsync", 1),
        ] {
            let found: i64 = sqlx::query_scalar(setting)
                .fetch_one(&mut db)
                .await
                .expect("read");
            assert_eq!(found, value, "{setting}");
        }
    }

    /// Before 3.51.3 a checkpoint that resets the log beside a writer could lose commits
    /// (<https://www.sqlite.org/wal.html#walresetbug>).
    #[tokio::test]
    async fn the_linked_sqlite_loses_no_commit_when_a_log_is_reset() {
        let version: String = sqlx::query_scalar("SELECT sqlite_version()")
            .fetch_one(&mut database().await)
            .await
            .expect("read");
        let parts: Vec<u32> = version
            .split('.')
            .map(|part| part.parse().expect("a number"))
            .collect();
        assert!(parts >= vec![3, 51, 3], "SQLite {version} is linked");
    }
}
