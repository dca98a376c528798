//! Changing an index behind the explorer.

use std::path::Path;

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, Executor as _, PgConnection};

use super::database_for;

/// Brings the tables of webhooks into the form of SQLite schema 6 and PostgreSQL schema 2; there the later steps go too.
pub(crate) const WEBHOOKS_BEFORE_OUTBOX: [&str; 2] = [
    "DROP TABLE webhook_messages; DROP TABLE webhook_payments; DROP TABLE webhooks;
     CREATE TABLE webhooks (id INTEGER PRIMARY KEY, url TEXT NOT NULL, subject TEXT NOT NULL,
         secret TEXT NOT NULL) STRICT;
     DELETE FROM _sqlx_migrations WHERE version IN (7, 13)",
    "DROP TABLE webhook_messages; DROP TABLE webhook_payments; DROP TABLE webhooks;
     CREATE TABLE webhooks (id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, url TEXT NOT NULL,
         subject TEXT NOT NULL, secret TEXT NOT NULL);
     DROP TABLE kv_writes, kv_stores, kv_versions, kv_keys, kv_backlog;
     DROP TABLE stake_blocks, stake_rewards, stake_earnings, stake_outputs, stake_events, stake_gaps, stake_misses, stake_backlog;
     DELETE FROM schema_steps WHERE step >= 3",
];

/// Runs statements on the index of a data directory: the first text on SQLite, the second on PostgreSQL.
pub(crate) async fn execute(data: &Path, [sqlite, postgres]: [&str; 2]) {
    if let Some(url) = database_for(data).await {
        let mut connection = PgConnection::connect(&url).await.expect("the server");
        let executed = connection.execute(AssertSqlSafe(postgres)).await;
        executed.expect("executed");
    } else {
        let options = SqliteConnectOptions::new().filename(data.join("explorer.sqlite"));
        let connected = options.create_if_missing(true).connect().await;
        let mut connection = connected.expect("a database");
        let executed = connection.execute(AssertSqlSafe(sqlite)).await;
        executed.expect("executed");
        connection.close().await.expect("closed");
    }
}
