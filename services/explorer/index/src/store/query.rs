//! Questions of readers, whichever database answers them.
//!
//! Statements are written for SQLite: `?` stands for each value in turn, `?1` for the first one wherever it stands, and
//! `CROSS JOIN` lists tables in the order in which they are to be looked into. PostgreSQL gets the same text in its own
//! form ([`for_postgres`]); what only one of them can do is not used.

use std::borrow::Cow;

use futures_util::future::BoxFuture;
use sqlx::sqlite::{Sqlite, SqliteArguments};
use sqlx::{Arguments, AssertSqlSafe, SqlSafeStr};

use super::StoreError;
use super::postgres;
use super::value::{Row, Value};

/// A read transaction: all its statements see one state of the index.
#[derive(Debug)]
pub(super) enum ReadTx {
    Sqlite(sqlx::Transaction<'static, Sqlite>),
    Postgres(postgres::ReadTx),
}

/// A statement with its values.
pub(super) struct Query<'v> {
    sql: Cow<'static, str>,
    values: Vec<Value<'v>>,
}

/// Begins a question.
pub(super) fn query<'v>(sql: impl Into<Cow<'static, str>>) -> Query<'v> {
    Query {
        sql: sql.into(),
        values: Vec::new(),
    }
}

impl<'v> Query<'v> {
    /// Adds the next value.
    pub(super) fn bind(mut self, value: impl Into<Value<'v>>) -> Self {
        self.values.push(value.into());
        self
    }

    /// Returns all rows.
    ///
    /// # Errors
    /// The database failed.
    pub(super) fn fetch_all(
        self,
        tx: &'v mut ReadTx,
    ) -> BoxFuture<'v, Result<Vec<Row>, StoreError>> {
        Box::pin(async move {
            match tx {
                ReadTx::Postgres(tx) => {
                    let rows = tx.rows(&self.sql, &self.values).await?;
                    Ok(rows.into_iter().map(Row::Postgres).collect())
                }
                ReadTx::Sqlite(tx) => {
                    let arguments = arguments(&self.values)?;
                    let sql = match self.sql {
                        Cow::Borrowed(sql) => sql.into_sql_str(),
                        Cow::Owned(sql) => AssertSqlSafe(sql).into_sql_str(),
                    };
                    let rows = sqlx::query_with(sql, arguments).fetch_all(&mut **tx);
                    Ok(rows.await?.into_iter().map(Row::Sqlite).collect())
                }
            }
        })
    }

    /// Returns the first row, if there is one; the statement asks for no more than one.
    ///
    /// # Errors
    /// The database failed.
    pub(super) async fn fetch_optional(self, tx: &mut ReadTx) -> Result<Option<Row>, StoreError> {
        Ok(self.fetch_all(tx).await?.into_iter().next())
    }
}

fn arguments(values: &[Value<'_>]) -> Result<SqliteArguments, StoreError> {
    let mut arguments = SqliteArguments::default();
    arguments.reserve(values.len(), 0);
    for value in values {
        let added = match value {
            Value::Number(number) => arguments.add(*number),
            Value::Bytes(bytes) => arguments.add(&**bytes),
            Value::Text(text) => arguments.add(&**text),
        };
        added.map_err(StoreError::Encode)?;
    }
    Ok(arguments)
}

/// Writes a statement as PostgreSQL reads it: with marks of its own, and without `CROSS` before a join that has a condition.
pub(super) fn for_postgres(sql: &str) -> String {
    let mut out = String::with_capacity(sql.len() + 16);
    let mut count = 0;
    let mut parts = sql.split('?');
    out.push_str(parts.next().unwrap_or_default());
    for part in parts {
        out.push('$');
        if !part.starts_with(|it: char| it.is_ascii_digit()) {
            count += 1;
            out.push_str(&count.to_string());
        }
        out.push_str(part);
    }
    let mut joins = out.split("CROSS JOIN");
    let mut joined = joins.next().unwrap_or_default().to_owned();
    for part in joins {
        let has_condition = part.split_whitespace().nth(1) == Some("ON");
        joined.push_str(if has_condition { "JOIN" } else { "CROSS JOIN" });
        joined.push_str(part);
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_written_as_postgresql_reads_them() {
        for (sql, expected) in [
            ("SELECT 1", "SELECT 1"),
            ("a = ? AND b IN (?,?)", "a = $1 AND b IN ($2,$3)"),
            ("a = ?1 OR b = ?1 LIMIT ?2", "a = $1 OR b = $1 LIMIT $2"),
            (
                "FROM a CROSS JOIN b\n CROSS JOIN c ON c.x = a.x",
                "FROM a CROSS JOIN b\n JOIN c ON c.x = a.x",
            ),
        ] {
            assert_eq!(for_postgres(sql), expected);
        }
    }
}
