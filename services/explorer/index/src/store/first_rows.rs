//! Reads the first rows of a table that is divided into parts.
//!
//! Speed: SQLite knows that a join with the parts is in order, and stops at the limit. PostgreSQL would read and sort all
//! matching rows of a part, so it gets the limit for each part too.

use sqlx::AssertSqlSafe;

use super::query::{Pooled, Query, ReadTx, query};

/// A statement that lists rows in the order of the chain, or in its reverse.
pub(super) struct FirstRows {
    pub(super) table: &'static str,
    /// They follow `part`, and include those of `order`.
    pub(super) columns: &'static str,
    /// Its parameters begin with `$2`.
    pub(super) condition: &'static str,
    /// The order within a part.
    pub(super) order: &'static str,
}

impl FirstRows {
    /// Begins the query.
    pub(super) fn query<'v>(&self, tx: &ReadTx, limit: i64) -> Query<'v> {
        let Self {
            table,
            columns,
            condition,
            order,
        } = self;
        let direction = if order.ends_with("DESC") { "DESC" } else { "" };
        let rows = match tx.pooled {
            Pooled::Sqlite(_) => format!("part, {columns} FROM parts CROSS JOIN {table} WHERE part = parts.id AND {condition}"),
            Pooled::Postgres(_) => format!(
                "own.* FROM parts CROSS JOIN LATERAL (
                     SELECT part, {columns} FROM {table} WHERE part = parts.id AND {condition} ORDER BY {order} LIMIT $1) AS own"
            ),
        };
        let sql = format!("SELECT {rows} ORDER BY parts.id {direction}, {order} LIMIT $1");
        query(AssertSqlSafe(sql)).bind(limit)
    }
}
