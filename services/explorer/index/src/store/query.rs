//! Runs statements on either database.
//!
//! Both get the same text, so statements use only what SQLite and PostgreSQL have in common. Parameters are `$1`, `$2`.
//! Joins are written `a CROSS JOIN b WHERE ...`, which makes both visit the tables in the listed order.

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgArguments, PgConnection, PgQueryResult, Postgres};
use sqlx::sqlite::{Sqlite, SqliteArguments, SqliteConnection, SqliteQueryResult};
use sqlx::{Either, Executor as _, SqlSafeStr, SqlStr};

use super::StoreError;
use super::lanes::Place;
use super::value::{Row, Value};

/// A connection to either database.
pub(super) enum Connection<'c> {
    Sqlite(&'c mut SqliteConnection),
    Postgres(&'c mut PgConnection),
}

/// What statements returned.
#[derive(Default)]
pub(super) struct Output {
    pub(super) rows: Vec<Row>,
    /// Rows inserted, updated or deleted.
    pub(super) changed: u64,
}

impl Output {
    /// A reader gives its place; the writer has none.
    async fn collect<Done, Found>(
        &mut self,
        mut results: BoxStream<'_, Result<Either<Done, Found>, sqlx::Error>>,
        changed: fn(&Done) -> u64,
        row: fn(Found) -> Row,
        place: Option<&mut Place>,
    ) -> Result<(), StoreError> {
        let mut add = |result: Either<Done, Found>| match result {
            Either::Left(done) => self.changed += changed(&done),
            Either::Right(found) => self.rows.push(row(found)),
        };
        if let Some(place) = place {
            return place.run(results, add).await;
        }
        while let Some(result) = results.try_next().await? {
            add(result);
        }
        Ok(())
    }

    /// Runs a statement on SQLite and adds what it returns.
    pub(super) async fn add_sqlite(
        &mut self,
        connection: &mut SqliteConnection,
        sql: SqlStr,
        values: &[Value<'_>],
        place: Option<&mut Place>,
    ) -> Result<(), StoreError> {
        let arguments: SqliteArguments = Value::arguments(values)?;
        let results = connection.fetch_many(sqlx::query_with(sql, arguments));
        self.collect(
            results,
            SqliteQueryResult::rows_affected,
            Row::Sqlite,
            place,
        )
        .await
    }

    /// Runs a statement on PostgreSQL and adds what it returns.
    pub(super) async fn add_postgres(
        &mut self,
        connection: &mut PgConnection,
        sql: SqlStr,
        arguments: PgArguments,
        place: Option<&mut Place>,
    ) -> Result<(), StoreError> {
        let results = connection.fetch_many(sqlx::query_with(sql, arguments));
        self.collect(results, PgQueryResult::rows_affected, Row::Postgres, place)
            .await
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Connection<'_> {
    /// Runs one statement.
    pub(super) fn run<'a>(
        &'a mut self,
        sql: SqlStr,
        values: &'a [Value<'a>],
        place: Option<&'a mut Place>,
    ) -> BoxFuture<'a, Result<Output, StoreError>> {
        Box::pin(async move {
            let mut output = Output::default();
            match self {
                Self::Sqlite(connection) => {
                    output.add_sqlite(connection, sql, values, place).await?;
                }
                Self::Postgres(connection) => {
                    let arguments = Value::arguments(values)?;
                    output
                        .add_postgres(connection, sql, arguments, place)
                        .await?;
                }
            }
            Ok(output)
        })
    }

    /// Runs several statements without parameters.
    pub(super) async fn run_script(&mut self, sql: &'static str) -> Result<(), StoreError> {
        match self {
            Self::Sqlite(connection) => connection.execute(sql).await.map(drop)?,
            Self::Postgres(connection) => connection.execute(sql).await.map(drop)?,
        }
        Ok(())
    }
}

/// A read transaction: all its statements see one state of the index.
///
/// Correctness: a read may be dropped at any `await`, so the pool rolls back every connection that it gets back. sqlx's
/// own transaction relies on a depth counter, which a dropped `COMMIT; BEGIN` leaves wrong for good.
#[derive(Debug)]
pub(super) struct ReadTx {
    pub(super) pooled: Pooled,
    pub(super) place: Place,
}

/// A connection from the readers' pool.
#[derive(Debug)]
pub(super) enum Pooled {
    Sqlite(PoolConnection<Sqlite>),
    Postgres(PoolConnection<Postgres>),
}

impl Pooled {
    pub(super) fn connection(&mut self) -> Connection<'_> {
        match self {
            Self::Sqlite(tx) => Connection::Sqlite(tx),
            Self::Postgres(tx) => Connection::Postgres(tx),
        }
    }
}

/// A reader's statement with its parameters.
pub(super) struct Query<'v> {
    sql: SqlStr,
    values: Vec<Value<'v>>,
}

/// Begins a query.
pub(super) fn query<'v>(sql: impl SqlSafeStr) -> Query<'v> {
    Query {
        sql: sql.into_sql_str(),
        values: Vec::new(),
    }
}

impl<'v> Query<'v> {
    /// Binds the next parameter.
    pub(super) fn bind(mut self, value: impl Into<Value<'v>>) -> Self {
        self.values.push(value.into());
        self
    }

    /// Returns all rows.
    ///
    /// # Errors
    /// The database failed.
    pub(super) async fn fetch_all(self, tx: &mut ReadTx) -> Result<Vec<Row>, StoreError> {
        let mut connection = tx.pooled.connection();
        let output = connection
            .run(self.sql, &self.values, Some(&mut tx.place))
            .await?;
        Ok(output.rows)
    }

    /// Returns the row of a statement that selects at most one.
    ///
    /// # Errors
    /// The database failed.
    pub(super) async fn fetch_optional(self, tx: &mut ReadTx) -> Result<Option<Row>, StoreError> {
        Ok(self.fetch_all(tx).await?.into_iter().next())
    }
}
