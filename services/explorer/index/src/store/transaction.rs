//! The statements of a writing transaction, whichever database runs them.
//!
//! They are written as for readers. SQLite runs them on the calling thread, one after the other; PostgreSQL gets
//! those of a whole list at once, and answers them in their order.

use rusqlite::params_from_iter;

use super::StoreError;
use super::postgres;
use super::value::{Value, WriterRow};

/// A writing transaction of a database; dropped without [`Transaction::commit`] it changes nothing.
pub(super) enum Transaction<'c> {
    Sqlite(rusqlite::Transaction<'c>),
    Postgres(postgres::WriteTx<'c>),
}

/// # Errors
/// Each of them fails when the database does.
impl Transaction<'_> {
    /// Says whether other explorers write to the same index.
    pub(super) fn is_shared(&self) -> bool {
        matches!(self, Self::Postgres(_))
    }

    /// Runs a statement; gives how many rows it changed.
    pub(super) fn run(&self, sql: &str, values: &[Value<'_>]) -> Result<u64, StoreError> {
        match self {
            Self::Sqlite(tx) => {
                let changed = tx.prepare_cached(sql)?.execute(params_from_iter(values))?;
                Ok(changed as u64)
            }
            Self::Postgres(tx) => tx.run(sql, values),
        }
    }

    /// Runs statements without values.
    pub(super) fn run_script(&self, sql: &str) -> Result<(), StoreError> {
        match self {
            Self::Sqlite(tx) => Ok(tx.execute_batch(sql)?),
            Self::Postgres(tx) => tx.run_script(sql),
        }
    }

    /// Runs a statement for each row of values; gives the position of the first that changed nothing.
    pub(super) fn run_each<'v, const N: usize>(
        &self,
        sql: &str,
        rows: impl IntoIterator<Item = [Value<'v>; N]>,
    ) -> Result<Option<usize>, StoreError> {
        let tx = match self {
            Self::Sqlite(tx) => tx,
            Self::Postgres(tx) => return tx.run_each(sql, rows.into_iter()),
        };
        let mut statement = tx.prepare_cached(sql)?;
        let mut first_idle = None;
        for (index, values) in rows.into_iter().enumerate() {
            if statement.execute(params_from_iter(&values))? == 0 && first_idle.is_none() {
                first_idle = Some(index);
            }
        }
        Ok(first_idle)
    }

    /// Reads the rows that a statement finds.
    pub(super) fn rows<T>(
        &self,
        sql: &str,
        values: &[Value<'_>],
        mut read: impl FnMut(&WriterRow<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let tx = match self {
            Self::Sqlite(tx) => tx,
            Self::Postgres(tx) => return tx.rows(sql, values, read),
        };
        let mut statement = tx.prepare_cached(sql)?;
        let mut rows = statement.query(params_from_iter(values))?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            found.push(read(&WriterRow::Sqlite(row))?);
        }
        Ok(found)
    }

    /// Reads the first row that a statement finds, if there is one.
    pub(super) fn first<T>(
        &self,
        sql: &str,
        values: &[Value<'_>],
        read: impl FnMut(&WriterRow<'_>) -> Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        Ok(self.rows(sql, values, read)?.into_iter().next())
    }

    /// Reads for each row of values the first row that a statement finds.
    pub(super) fn first_each<'v, T, const N: usize>(
        &self,
        sql: &str,
        rows: impl IntoIterator<Item = [Value<'v>; N]>,
        mut read: impl FnMut(&WriterRow<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<Option<T>>, StoreError> {
        let tx = match self {
            Self::Sqlite(tx) => tx,
            Self::Postgres(tx) => {
                let found = tx.first_each(sql, rows.into_iter())?;
                let mut read = |row: &tokio_postgres::Row| read(&WriterRow::Postgres(row));
                let found = found
                    .iter()
                    .map(|row| row.as_ref().map(&mut read).transpose());
                return found.collect();
            }
        };
        let mut statement = tx.prepare_cached(sql)?;
        let mut found = Vec::new();
        for values in rows {
            let mut rows = statement.query(params_from_iter(&values))?;
            let row = rows.next()?.map(|row| read(&WriterRow::Sqlite(row)));
            found.push(row.transpose()?);
        }
        Ok(found)
    }

    /// Makes the changes visible.
    pub(super) fn commit(self) -> Result<(), StoreError> {
        match self {
            Self::Sqlite(tx) => Ok(tx.commit()?),
            Self::Postgres(tx) => tx.commit(),
        }
    }
}
