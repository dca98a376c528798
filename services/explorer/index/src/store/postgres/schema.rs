//! The version of the tables in PostgreSQL, and their migrations.

use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Executor as _};

use super::{BEGIN_READ, BEGIN_WRITE};
use crate::store::StoreError;

static SCHEMA: &[&str] = &[
    include_str!("../../../../../../migrations/explorer-postgres/0001_index.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0002_tx_keys.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0003_webhook_outbox.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0004_key_value_stores.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0005_blocks_with_payments.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0006_stake.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0007_pool_payees.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0008_stale_inputs.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0009_signed_webhooks.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0010_node_changes.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0011_running_totals.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0012_search.sql"),
    include_str!("../../../../../../migrations/explorer-postgres/0013_timestamps.sql"),
];

fn newest() -> i64 {
    i64::try_from(SCHEMA.len()).unwrap_or(i64::MAX)
}

/// Returns the last step that the database has; 0 if it has no index.
async fn applied(connection: &mut PgConnection) -> Result<i64, StoreError> {
    let exists = sqlx::query_scalar("SELECT to_regclass('schema_steps') IS NOT NULL");
    let exists: bool = exists.fetch_one(&mut *connection).await?;
    if !exists {
        return Ok(0);
    }
    let last = sqlx::query_scalar("SELECT coalesce(max(step), 0) FROM schema_steps");
    Ok(last.fetch_one(connection).await?)
}

/// Applies the migrations that the database lacks, all in one transaction.
pub(super) async fn migrate(connection: &mut PgConnection) -> Result<(), StoreError> {
    connection.execute(BEGIN_WRITE).await?;
    let sql = "CREATE TABLE IF NOT EXISTS schema_steps (step BIGINT PRIMARY KEY)";
    connection.execute(sql).await?;
    let (found, known) = (applied(connection).await?, newest());
    if found > known {
        return Err(StoreError::NewerSchema { found, known });
    }
    for (step, sql) in (1..).zip(SCHEMA).filter(|(step, _)| *step > found) {
        let sql = format!("{sql}; INSERT INTO schema_steps (step) VALUES ({step})");
        connection.execute(AssertSqlSafe(sql)).await?;
    }
    connection.execute("COMMIT").await?;
    Ok(())
}

/// Fails unless the database, whose name is for the message, has the tables of this release. It writes nothing.
pub(super) async fn check(connection: &mut PgConnection, name: &str) -> Result<(), StoreError> {
    connection.execute(BEGIN_READ).await?;
    let (found, known) = (applied(connection).await?, newest());
    connection.execute("COMMIT").await?;
    match found {
        0 => Err(StoreError::NoIndex(name.to_owned())),
        _ if found < known => Err(StoreError::OlderSchema { found, known }),
        _ if found > known => Err(StoreError::NewerSchema { found, known }),
        _ => Ok(()),
    }
}
