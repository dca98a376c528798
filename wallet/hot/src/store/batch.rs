//! Statements that are sent to the database's thread together.
//!
//! Speed: a round trip to that thread costs more than a small write. A batch runs inside a transaction of sqlx, which rolls
//! back after an error or a dropped future.

use sqlx::{
    QueryBuilder, Row as _, Sqlite, SqliteConnection, query_builder::Separated, sqlite::SqliteRow,
};

/// The most rows of one statement.
const ROWS_PER_STATEMENT: usize = 128;
/// The most rows of a statement that stays prepared. Statements of every length would crowd the others out of the cache.
const MAX_CACHED_ROWS: usize = 2;
/// The most statements of one call.
const STATEMENTS_PER_CALL: usize = 12;

/// A statement, as its parts before and after `VALUES`.
pub(super) type Template = (&'static str, &'static str);
/// Binds the values of one row.
pub(super) type Bind<T> = fn(&mut Separated<'_, Sqlite, &'static str>, &T);

/// Statements that run in the order in which they were added.
#[derive(Default)]
pub(super) struct Batch {
    calls: Vec<Call>,
}

struct Call {
    query: QueryBuilder<Sqlite>,
    statements: usize,
    is_cached: bool,
}

impl Batch {
    /// Begins a statement, which the caller may continue.
    pub(super) fn add(&mut self, sql: &'static str) -> &mut QueryBuilder<Sqlite> {
        self.next_statement(true).push(sql)
    }

    /// Adds the statements that write some rows.
    pub(super) fn add_rows<T>(&mut self, template: Template, rows: &[T], bind: Bind<T>) {
        for rows in rows.chunks(ROWS_PER_STATEMENT) {
            self.next_statement(rows.len() <= MAX_CACHED_ROWS)
                .push(template.0)
                .push_values(rows, |mut row, values| bind(&mut row, values))
                .push(template.1);
        }
    }

    fn next_statement(&mut self, is_cached: bool) -> &mut QueryBuilder<Sqlite> {
        match self.calls.last_mut() {
            Some(call) if is_cached && call.is_cached && call.statements < STATEMENTS_PER_CALL => {
                call.statements += 1;
                call.query.push("; ");
            }
            _ => self.calls.push(Call {
                query: QueryBuilder::new(""),
                statements: 1,
                is_cached,
            }),
        }
        &mut self.calls.last_mut().expect("there is a call now").query
    }

    /// As [`Self::run`], and returns the number that the last statement returns.
    pub(super) async fn fetch_number(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<i64, sqlx::Error> {
        let row = self.run(connection).await?.pop();
        row.ok_or(sqlx::Error::RowNotFound)?.try_get(0)
    }

    /// Runs and removes the statements, and returns their rows. It stops at the first error.
    pub(super) async fn run(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<Vec<SqliteRow>, sqlx::Error> {
        let mut rows = Vec::new();
        for mut call in std::mem::take(&mut self.calls) {
            let query = call.query.build().persistent(call.is_cached);
            rows.extend(query.fetch_all(&mut *connection).await?);
        }
        Ok(rows)
    }
}

/// A write that returns nothing has no statements left to run.
impl From<()> for Batch {
    fn from((): ()) -> Self {
        Self::default()
    }
}
