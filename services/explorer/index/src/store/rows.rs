//! Statements over many rows at once.
//!
//! One call of sqlx costs 25 to 110 microseconds since it crosses threads; a row in a statement
//! of a hundred costs 3. Rows are cut into a few fixed sizes so that each statement text is
//! prepared once.

use super::StoreError;
use super::query::{Query, ReadTx, query};
use super::value::{Row, Value};

/// Rows per statement, largest first.
const SIZES: [usize; 4] = [256, 32, 4, 1];

/// The smallest size of a statement that has room for so many values.
pub(super) fn size_for(values: usize) -> usize {
    let mut sizes = SIZES.into_iter().rev();
    sizes.find(|size| *size >= values).unwrap_or(SIZES[0])
}

/// A statement text around a list of rows: `head (?, ?), (?, ?) tail`.
pub(super) struct Shape {
    pub(super) head: &'static str,
    pub(super) tail: &'static str,
}

impl Shape {
    fn sql(&self, rows: usize, columns: usize) -> String {
        let row = format!("({})", vec!["?"; columns].join(","));
        format!("{} {} {}", self.head, vec![row; rows].join(","), self.tail)
    }

    /// Calls for each statement's worth of rows: its text and its values.
    fn cut<'r, T>(rows: &'r [T], mut each: impl FnMut(&'r [T])) {
        let mut rest = rows;
        for size in SIZES {
            while rest.len() >= size {
                let (chunk, after) = rest.split_at(size);
                each(chunk);
                rest = after;
            }
        }
    }

    /// Runs the statement over all rows and gathers what it returns.
    pub(super) async fn fetch<'r, T, const N: usize>(
        &self,
        tx: &mut ReadTx,
        rows: &'r [T],
        bind: impl Fn(&'r T) -> [Value<'r>; N],
    ) -> Result<Vec<Row>, StoreError> {
        let mut statements = Vec::new();
        Self::cut(rows, |chunk| {
            let statement = query(self.sql(chunk.len(), N));
            let values = chunk.iter().flat_map(&bind);
            statements.push(values.fold(statement, Query::bind));
        });
        let mut found = Vec::new();
        for statement in statements {
            found.extend(statement.fetch_all(tx).await?);
        }
        Ok(found)
    }
}

/// Reads a column of 32 bytes.
pub(super) fn hash_column(
    row: &Row,
    table: &'static str,
    column: &'static str,
) -> Result<[u8; 32], StoreError> {
    let bytes: &[u8] = row.try_get(column)?;
    bytes
        .try_into()
        .map_err(|_| StoreError::bad_row(table, column, synod_primitives::hex::encode(bytes)))
}

/// Reads an integer column that must not be negative and fits the type asked for.
pub(super) fn number_column<N: TryFrom<i64>>(
    row: &Row,
    table: &'static str,
    column: &'static str,
) -> Result<N, StoreError> {
    let number: i64 = row.try_get(column)?;
    N::try_from(number).map_err(|_| StoreError::bad_row(table, column, number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_cut_into_sizes_that_repeat_and_none_is_lost() {
        for count in [0, 1, 3, 4, 31, 33, 255, 256, 257, 1000] {
            let rows: Vec<usize> = (0..count).collect();
            let mut seen = Vec::new();
            Shape::cut(&rows, |chunk| {
                assert!(SIZES.contains(&chunk.len()));
                seen.extend_from_slice(chunk);
            });
            assert_eq!(seen, rows);
        }
    }

    #[test]
    fn the_text_has_one_group_a_row() {
        let shape = Shape {
            head: "VALUES",
            tail: "",
        };
        assert_eq!(shape.sql(2, 2), "VALUES (?,?),(?,?) ");
    }
}
