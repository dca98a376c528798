//! The settings and the status of the payout queue.

use std::{ops::RangeInclusive, path::Path};

use serde_json::json;
use sqlx::{Connection, Row, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_api::{
    AmountSat,
    wallet::{ConfigurePayouts, PayoutQueue},
};

use synod_wallet_core::bitcoin::Amount;

use super::{
    Store, StoreError,
    row::{signed, unsigned},
};

const TABLE: &str = "payout_queue";
const UNFUNDED: &str =
    "the wallet's spendable coins do not cover it and its fee; fund the wallet, or cancel it";
const UNECONOMICAL: &str = "the fee would exceed 10 % of its batch; it waits for lower fees or for larger payouts to share one with";

impl Store {
    pub(crate) async fn payout_queue(&self) -> Result<PayoutQueue, StoreError> {
        // Unlike `sum`, `total` cannot overflow. It is exact up to the 21 million coins that it is limited to.
        let query = "SELECT * FROM payout_queue, (SELECT count(*) AS queued, count(error) AS set_aside, \
             count(*) FILTER (WHERE error IS NOT ?) AS economical, coalesce(min(created_at), 0) AS oldest, \
             CAST(min(total(amount_sat), 21e14) AS INTEGER) AS queued_sat FROM payouts WHERE stage = 'queued')";
        let row = sqlx::query(query)
            .bind(UNECONOMICAL)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let number = |column: &'static str| unsigned::<u64>(TABLE, column, row.try_get(column)?);
        let broken = |what| StoreError::Broken { table: TABLE, what };
        let mut queue = PayoutQueue::default();
        queue.settings =
            serde_json::from_str(row.try_get("settings")?).map_err(|_| broken("settings"))?;
        queue.restored = row.try_get("is_restored")?;
        queue.queued = row.try_get("queued")?;
        if queue.queued == 0 {
            return Ok(queue);
        }
        queue.queued_sat =
            AmountSat::new(number("queued_sat")?).map_err(|_| broken("queued_sat"))?;
        queue.set_aside = row.try_get("set_aside")?;
        queue.error = row.try_get("error")?;
        // Counting from the last batch keeps a payout that cannot be funded from making all later ones due at once.
        let mut due_at = number("oldest")?.max(number("batched_at")?);
        if row.try_get::<u32, _>("economical")? < queue.settings.batch_size {
            due_at += u64::from(queue.settings.max_age_s);
        }
        queue.due_at = (!queue.settings.paused).then_some(due_at);
        Ok(queue)
    }

    /// Correctness: one statement merges the changes, so a concurrent caller cannot undo a pause.
    pub(crate) async fn update_payout_settings(
        &self,
        settings: ConfigurePayouts,
    ) -> Result<(), StoreError> {
        let text = json!(settings).to_string();
        sqlx::query("UPDATE payout_queue SET settings = json_patch(settings, ?), error = NULL")
            .bind(text)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }

    pub(crate) async fn set_payout_error(&self, error: Option<&str>) -> Result<(), StoreError> {
        sqlx::query("UPDATE payout_queue SET error = ?1 WHERE error IS NOT ?1")
            .bind(error)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }

    /// Records why the queued payouts with other amounts are set aside, and clears the reason of the rest.
    pub(crate) async fn set_aside(
        &self,
        payable: RangeInclusive<Amount>,
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET error = CASE WHEN amount_sat > ?1 THEN ?2 WHEN amount_sat < ?3 THEN ?4 END \
             WHERE stage = 'queued' AND error IS NOT CASE WHEN amount_sat > ?1 THEN ?2 WHEN amount_sat < ?3 THEN ?4 END";
        sqlx::query(update)
            .bind(signed(TABLE, "amount_sat", payable.end().to_sat())?)
            .bind(UNFUNDED)
            .bind(signed(TABLE, "amount_sat", payable.start().to_sat())?)
            .bind(UNECONOMICAL)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }

    /// Returns whether the queue comes from a backup and has not been reconciled.
    pub(crate) async fn is_payout_queue_restored(&self) -> Result<bool, StoreError> {
        let query = sqlx::query("SELECT is_restored FROM payout_queue");
        Ok(query
            .fetch_one(&mut *self.connection().await?)
            .await?
            .try_get(0)?)
    }

    /// Correctness: a backup without payouts may be of a recovered wallet, and then has batches among its own transactions.
    pub(crate) async fn mark_payouts_restored(&self) -> Result<(), StoreError> {
        let update = "UPDATE account_progress SET lacks_addresses = 1; UPDATE payout_queue SET is_restored = 1, \
             backup_position = iif(EXISTS (SELECT 1 FROM payouts), coalesce(backup_position, 0), 0)";
        sqlx::query(update)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }

    pub(crate) async fn mark_payouts_reconciled(&self) -> Result<(), StoreError> {
        sqlx::query("UPDATE payout_queue SET is_restored = 0, lacks_payments = 0")
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }
}

/// Stops the queue in a copy of the database, which will not learn which payouts the original pays. If the wallet keeps
/// customers' accounts, the copy also issues no addresses.
pub(super) async fn mark_restored(path: &Path) -> Result<(), sqlx::Error> {
    let mut connection =
        SqliteConnection::connect_with(&SqliteConnectOptions::new().filename(path)).await?;
    let update = "UPDATE payout_queue SET lacks_payments = 1, backup_position = (SELECT coalesce(max(position), 0) FROM payment_list), \
         is_restored = (EXISTS (SELECT 1 FROM payouts) OR settings ->> 'max_fee_rate_sat_vb' OR settings ->> 'retry_failed') IS TRUE \
         WHERE NOT is_restored; \
         UPDATE account_progress SET lacks_addresses = 1 WHERE EXISTS (SELECT 1 FROM account_entries) \
         OR EXISTS (SELECT 1 FROM webhooks WHERE topics != 'payment')";
    sqlx::query(update).execute(&mut connection).await?;
    connection.close().await
}
