//! A write transaction on either database, with blocking calls for the writer's thread.

use std::cell::RefCell;

use sqlx::{AssertSqlSafe, SqlSafeStr};
use tokio::runtime::Handle;

use super::bulk::Bulk;
use super::query::{Connection, Output};
use super::value::{Row, Value};
use super::{StoreError, postgres};

/// A write transaction; it is rolled back when dropped without [`Transaction::commit`].
///
/// Correctness: sqlx's own transaction would send the rollback only with the connection's next statement, and hold
/// the write lock of a shared database until then.
pub(super) struct Transaction<'c> {
    connection: RefCell<Connection<'c>>,
    runtime: &'c Handle,
    is_open: bool,
}

/// # Errors
/// Each of them fails when the database does.
impl<'c> Transaction<'c> {
    /// Waits for the write lock, begins, and returns the rows of a first query. SQLite gets both in one call.
    pub(super) fn begin(
        connection: Connection<'c>,
        runtime: &'c Handle,
        query: &'static str,
    ) -> Result<(Self, Vec<Row>), StoreError> {
        let tx = Self {
            connection: RefCell::new(connection),
            runtime,
            is_open: true,
        };
        let output = if tx.is_shared() {
            tx.run_script(postgres::BEGIN_WRITE)?;
            tx.output(query, &[])?
        } else {
            tx.output(AssertSqlSafe(format!("BEGIN IMMEDIATE; {query}")), &[])?
        };
        Ok((tx, output.rows))
    }

    /// Returns whether other explorers may write to the same index.
    pub(super) fn is_shared(&self) -> bool {
        matches!(*self.connection.borrow(), Connection::Postgres(_))
    }

    fn output(&self, sql: impl SqlSafeStr, values: &[Value<'_>]) -> Result<Output, StoreError> {
        let mut connection = self.connection.borrow_mut();
        self.runtime
            .block_on(connection.run(sql.into_sql_str(), values, None))
    }

    /// Runs a statement; returns how many rows it changed.
    pub(super) fn run(&self, sql: &'static str, values: &[Value<'_>]) -> Result<u64, StoreError> {
        Ok(self.output(sql, values)?.changed)
    }

    /// Runs several statements without parameters.
    pub(super) fn run_script(&self, sql: &'static str) -> Result<(), StoreError> {
        let mut connection = self.connection.borrow_mut();
        self.runtime.block_on(connection.run_script(sql))
    }

    /// Runs a statement over many rows.
    pub(super) fn run_bulk<'v, const N: usize>(
        &self,
        statement: &Bulk,
        mut rows: impl Iterator<Item = [Value<'v>; N]>,
    ) -> Result<Output, StoreError> {
        // Compiled once for each width and not for each caller.
        let rows: &mut dyn Iterator<Item = _> = &mut rows;
        let mut connection = self.connection.borrow_mut();
        self.runtime.block_on(statement.run(&mut connection, rows))
    }

    /// Reads the rows of a query.
    pub(super) fn rows<T>(
        &self,
        sql: &'static str,
        values: &[Value<'_>],
        read: impl FnMut(&Row) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        self.output(sql, values)?.rows.iter().map(read).collect()
    }

    /// Reads the first row of a query, if there is one.
    pub(super) fn first<T>(
        &self,
        sql: &'static str,
        values: &[Value<'_>],
        read: impl FnOnce(&Row) -> Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        self.output(sql, values)?.rows.first().map(read).transpose()
    }

    /// Commits.
    pub(super) fn commit(mut self) -> Result<(), StoreError> {
        self.run_script("COMMIT")?;
        self.is_open = false;
        Ok(())
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        if self.is_open
            && let Err(error) = self.run_script("ROLLBACK")
        {
            tracing::debug!(%error, "rollback failed; the transaction has ended already");
        }
    }
}
