//! The settings and the status of the payout queue.

use std::path::Path;

use serde_json::json;
use sqlx::{Connection, Row, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_api::{
    AmountSat,
    wallet::{PayoutQueue, PayoutSettings},
};

use super::{Store, StoreError, row::unsigned};

const TABLE: &str = "payout_queue";

/// Why the queue of a restored wallet is paused.
const RESTORED: &str = "the wallet was restored from a backup, and its queued payouts may have been paid since; \
    cancel those, then resume the queue";

impl Store {
    pub(crate) async fn payout_queue(&self) -> Result<PayoutQueue, StoreError> {
        // Unlike `sum`, `total` cannot overflow. It is exact up to the 21 million coins that it is limited to.
        let query = "SELECT * FROM payout_queue, (SELECT count(*) AS queued, coalesce(min(created_at), 0) AS oldest, \
             CAST(min(total(amount_sat), 21e14) AS INTEGER) AS queued_sat FROM payouts WHERE stage = 'queued')";
        let row = sqlx::query(query).fetch_one(&self.pool).await?;
        let number = |column: &'static str| unsigned::<u64>(TABLE, column, row.try_get(column)?);
        let broken = |what| StoreError::Broken { table: TABLE, what };
        let mut queue = PayoutQueue::default();
        queue.settings =
            serde_json::from_str(row.try_get("settings")?).map_err(|_| broken("settings"))?;
        queue.queued = row.try_get("queued")?;
        if queue.queued == 0 {
            return Ok(queue);
        }
        queue.queued_sat =
            AmountSat::new(number("queued_sat")?).map_err(|_| broken("queued_sat"))?;
        queue.error = row.try_get("error")?;
        // Counting from the last batch keeps a payout that cannot be funded from making all later ones due at once.
        let mut due_at = number("oldest")?.max(number("batched_at")?);
        if queue.queued < queue.settings.batch_size {
            due_at += u64::from(queue.settings.max_age_s);
        }
        queue.due_at = (!queue.settings.paused).then_some(due_at);
        Ok(queue)
    }

    pub(crate) async fn set_payout_settings(
        &self,
        settings: PayoutSettings,
    ) -> Result<(), StoreError> {
        let text = json!(settings).to_string();
        sqlx::query("UPDATE payout_queue SET settings = ?, error = NULL")
            .bind(text)
            .execute(&self.pool)
            .await?;
        Ok(())
    }

    pub(crate) async fn set_payout_error(&self, error: Option<&str>) -> Result<(), StoreError> {
        sqlx::query("UPDATE payout_queue SET error = ?1 WHERE error IS NOT ?1")
            .bind(error)
            .execute(&self.pool)
            .await?;
        Ok(())
    }
}

/// Pauses the queue in a copy of the database, which will not learn that the original has paid the queued payouts.
pub(super) async fn pause_in_copy(path: &Path) -> Result<(), sqlx::Error> {
    let pause = "UPDATE payout_queue SET settings = json_set(settings, '$.paused', json('true')), error = ? \
         WHERE EXISTS (SELECT 1 FROM payouts WHERE stage = 'queued')";
    let mut connection =
        SqliteConnection::connect_with(&SqliteConnectOptions::new().filename(path)).await?;
    sqlx::query(pause)
        .bind(RESTORED)
        .execute(&mut connection)
        .await?;
    connection.close().await
}
