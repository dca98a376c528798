//! Typed access to columns. An unexpected type or length is reported as corruption.

use rusqlite::types::ValueRef;
use sqlx::sqlite::SqliteRow;
use sqlx::{Row as _, ValueRef as _};

use crate::error::StoreError;

/// A row of a known table.
#[derive(Clone, Copy)]
pub(crate) struct Columns<'r> {
    row: AnyRow<'r>,
    table: &'static str,
}

#[derive(Clone, Copy)]
enum AnyRow<'r> {
    Async(&'r SqliteRow),
    Blocking(&'r [ValueRef<'r>]),
}

impl<'r> Columns<'r> {
    pub(crate) fn new(row: &'r SqliteRow, table: &'static str) -> Self {
        let row = AnyRow::Async(row);
        Self { row, table }
    }

    /// Wraps the values of a row that a blocking connection has read.
    pub(crate) fn from_values(values: &'r [ValueRef<'r>], table: &'static str) -> Self {
        let row = AnyRow::Blocking(values);
        Self { row, table }
    }

    fn wrong(&self, index: usize) -> StoreError {
        wrong_column(self.table, index)
    }

    /// Returns whether the column holds NULL.
    pub(crate) fn is_null(&self, index: usize) -> Result<bool, StoreError> {
        Ok(match self.row {
            AnyRow::Async(row) => row.try_get_raw(index)?.is_null(),
            AnyRow::Blocking(values) => values[index] == ValueRef::Null,
        })
    }

    /// Borrows a blob.
    pub(crate) fn blob(&self, index: usize) -> Result<&'r [u8], StoreError> {
        match self.row {
            AnyRow::Async(row) => row.try_get::<&'r [u8], _>(index).ok(),
            AnyRow::Blocking(values) => values[index].as_blob().ok(),
        }
        .ok_or_else(|| self.wrong(index))
    }

    /// Reads a blob of a fixed length.
    pub(crate) fn array<const N: usize>(&self, index: usize) -> Result<[u8; N], StoreError> {
        self.blob(index)?.try_into().map_err(|_| self.wrong(index))
    }

    /// Reads a blob of a fixed length, or NULL.
    pub(crate) fn array_or_null<const N: usize>(
        &self,
        index: usize,
    ) -> Result<Option<[u8; N]>, StoreError> {
        if self.is_null(index)? {
            return Ok(None);
        }
        self.array(index).map(Some)
    }

    /// Reads a signed integer.
    pub(crate) fn int(&self, index: usize) -> Result<i64, StoreError> {
        match self.row {
            AnyRow::Async(row) => row.try_get(index).ok(),
            AnyRow::Blocking(values) => values[index].as_i64().ok(),
        }
        .ok_or_else(|| self.wrong(index))
    }

    /// Reads an integer that was written from an unsigned type.
    pub(crate) fn unsigned<T: TryFrom<i64>>(&self, index: usize) -> Result<T, StoreError> {
        T::try_from(self.int(index)?).map_err(|_| self.wrong(index))
    }

    /// Reads an integer that was written from an unsigned type, or NULL.
    pub(crate) fn unsigned_or_null<T: TryFrom<i64>>(
        &self,
        index: usize,
    ) -> Result<Option<T>, StoreError> {
        if self.is_null(index)? {
            return Ok(None);
        }
        self.unsigned(index).map(Some)
    }

    /// Borrows text.
    pub(crate) fn text(&self, index: usize) -> Result<&'r str, StoreError> {
        match self.row {
            AnyRow::Async(row) => row.try_get::<&'r str, _>(index).ok(),
            AnyRow::Blocking(values) => values[index].as_str().ok(),
        }
        .ok_or_else(|| self.wrong(index))
    }

    /// Reads text, or NULL.
    pub(crate) fn text_or_null(&self, index: usize) -> Result<Option<&'r str>, StoreError> {
        if self.is_null(index)? {
            return Ok(None);
        }
        self.text(index).map(Some)
    }
}

/// Returns the error for a column with an unexpected value.
pub(crate) fn wrong_column(table: &'static str, index: usize) -> StoreError {
    StoreError::corrupt(
        table,
        format_args!("column {index}"),
        "unexpected type or value out of range",
    )
}

/// Borrows all values of a row that a blocking connection has read.
pub(crate) fn values<'r>(row: &'r rusqlite::Row<'_>) -> rusqlite::Result<Vec<ValueRef<'r>>> {
    let columns = 0..row.as_ref().column_count();
    columns.map(|column| row.get_ref(column)).collect()
}
