//! Statements over many rows at once.
//!
//! Each call costs a round trip, to the server or to SQLite's thread. PostgreSQL gets the rows as one array for each
//! column. SQLite has no arrays and gets `VALUES` lists, in a few fixed sizes so that each text is prepared once.

use std::collections::HashSet;
use std::hash::Hash;

use futures_util::future::BoxFuture;
use sqlx::{AssertSqlSafe, SqlSafeStr as _, SqlStr};

use super::StoreError;
use super::lanes::Place;
use super::query::{Connection, Output, ReadTx};
use super::value::{Row, Value};

/// Rows in a statement of SQLite, largest first. With the small sizes, a block with one payment needs one statement
/// for each table.
const SIZES: [usize; 6] = [256, 32, 4, 3, 2, 1];
/// The most rows whose parameters are in memory at once, and so in one statement of PostgreSQL.
const CHUNK: usize = 4096;

/// Returns the smallest statement size that has room for `values`, or else the largest.
pub(super) fn size_for(values: usize) -> usize {
    let mut sizes = SIZES.into_iter().rev();
    sizes.find(|size| *size >= values).unwrap_or(SIZES[0])
}

/// Keeps the last item of each key, in order. One statement of PostgreSQL must not upsert a row twice.
pub(super) fn last_of_each<'i, T, K: Hash + Eq>(
    items: &'i [T],
    key: impl Fn(&'i T) -> K,
) -> Vec<&'i T> {
    let mut seen = HashSet::new();
    let newest_first = items.iter().rev();
    let mut kept: Vec<&T> = newest_first.filter(|it| seen.insert(key(it))).collect();
    kept.reverse();
    kept
}

/// The text of a statement before and after the subquery that yields the caller's rows.
pub(super) struct Bulk {
    pub(super) head: &'static str,
    pub(super) tail: &'static str,
}

impl Bulk {
    /// A statement that ends with its rows: `INSERT INTO table (columns)`.
    pub(super) const fn insert(head: &'static str) -> Self {
        Self { head, tail: "" }
    }

    fn around(&self, rows: &str) -> SqlStr {
        AssertSqlSafe(format!("{} {rows} {}", self.head, self.tail)).into_sql_str()
    }

    fn for_sqlite(&self, rows: usize, columns: usize) -> SqlStr {
        // Numbered parameters would be looked up by name, in quadratic time.
        let row = format!("(?{})", ",?".repeat(columns - 1));
        let others = format!(",{row}").repeat(rows - 1);
        self.around(&format!("VALUES {row}{others}"))
    }

    fn for_postgres(&self, columns: usize) -> SqlStr {
        let arrays: Vec<String> = (1..=columns).map(|number| format!("${number}")).collect();
        self.around(&format!("SELECT * FROM unnest({})", arrays.join(",")))
    }

    /// Runs the statement over `values`, which holds row after row.
    fn run_chunk<'a>(
        &'a self,
        connection: &'a mut Connection<'_>,
        (values, columns): (&'a [Value<'a>], usize),
        output: &'a mut Output,
        mut place: Option<&'a mut Place>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        match connection {
            Connection::Sqlite(connection) => Box::pin(async move {
                for values in cut(values, columns) {
                    let sql = self.for_sqlite(values.len() / columns, columns);
                    output
                        .add_sqlite(connection, sql, values, place.as_deref_mut())
                        .await?;
                }
                Ok(())
            }),
            Connection::Postgres(connection) => Box::pin(async move {
                let (sql, arrays) = (self.for_postgres(columns), Value::arrays(values, columns)?);
                output.add_postgres(connection, sql, arrays, place).await
            }),
        }
    }

    /// Runs the statement over all rows.
    ///
    /// # Errors
    /// The database failed.
    pub(super) async fn run<'v, const N: usize>(
        &self,
        connection: &mut Connection<'_>,
        mut rows: impl Iterator<Item = [Value<'v>; N]>,
    ) -> Result<Output, StoreError> {
        let mut output = Output::default();
        loop {
            let chunk: Vec<_> = rows.by_ref().take(CHUNK).collect();
            if chunk.is_empty() {
                return Ok(output);
            }
            self.run_chunk(connection, (chunk.as_flattened(), N), &mut output, None)
                .await?;
        }
    }

    /// Runs a reader's statement with one row for each item.
    ///
    /// # Errors
    /// The database failed.
    pub(super) async fn fetch<'r, T, const N: usize>(
        &self,
        tx: &mut ReadTx,
        items: &'r [T],
        bind: impl Fn(&'r T) -> [Value<'r>; N],
    ) -> Result<Vec<Row>, StoreError> {
        let rows: Vec<_> = items.iter().map(bind).collect();
        let mut output = Output::default();
        for chunk in rows.chunks(CHUNK) {
            // A lookup that finds nothing costs less than a row that is returned.
            tx.place.charge(chunk.len() / 2).await?;
            let (mut connection, place) = (tx.pooled.connection(), Some(&mut tx.place));
            self.run_chunk(
                &mut connection,
                (chunk.as_flattened(), N),
                &mut output,
                place,
            )
            .await?;
        }
        Ok(output.rows)
    }
}

/// Cuts rows of `columns` values into runs of the fixed sizes.
fn cut<T>(mut values: &[T], columns: usize) -> Vec<&[T]> {
    let mut runs = Vec::new();
    for size in SIZES {
        while let Some((run, rest)) = values.split_at_checked(size * columns) {
            runs.push(run);
            values = rest;
        }
    }
    runs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_split_into_batches_of_fixed_sizes_and_none_is_lost() {
        for count in [0, 1, 3, 4, 31, 33, 255, 256, 257, 1000] {
            let values: Vec<usize> = (0..3 * count).collect();
            let runs = cut(&values, 3);
            let is_whole = |run: &&[usize]| SIZES.iter().any(|size| 3 * size == run.len());
            assert!(runs.iter().all(is_whole));
            assert_eq!(runs.concat(), values);
        }
    }

    #[test]
    fn up_to_four_rows_take_one_statement() {
        for count in 1..=4 {
            assert_eq!(cut(&vec![0; 3 * count], 3).len(), 1);
        }
    }

    #[test]
    fn sqlite_gets_a_group_for_each_row_and_postgresql_an_array_for_each_column() {
        let bulk = Bulk {
            head: "(",
            tail: ")",
        };
        assert_eq!(bulk.for_sqlite(2, 2).as_str(), "( VALUES (?,?),(?,?) )");
        assert_eq!(
            bulk.for_postgres(2).as_str(),
            "( SELECT * FROM unnest($1,$2) )"
        );
    }

    #[test]
    fn deduplication_keeps_the_last_item_of_each_key() {
        let items = [(1, 'a'), (2, 'b'), (1, 'c')];
        assert_eq!(last_of_each(&items, |it| it.0), [&(2, 'b'), &(1, 'c')]);
    }
}
