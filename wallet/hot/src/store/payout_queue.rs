//! The settings and the status of the payout queue.

use serde_json::json;
use sqlx::Row;
use synod_api::{
    AmountSat,
    wallet::{ConfigurePayouts, PayoutQueue, PayoutSettings},
};

use super::{
    Store, StoreError,
    row::{self, unsigned},
};

const TABLE: &str = "payout_queue";
/// The reason of payouts that do not make a batch due by their number.
pub(crate) const UNECONOMICAL: &str = "the fee would exceed 10 % of its batch; it waits for lower fees or for larger payouts to share one with";

impl Store {
    pub(crate) async fn payout_queue(&self) -> Result<PayoutQueue, StoreError> {
        // Unlike `sum`, `total` cannot overflow. It is exact up to the 21 million coins that it is limited to.
        let query = "SELECT *, json_remove(settings, '$.successor') AS queue_settings, \
            (SELECT sweep FROM surplus_sweep) AS sweep, (SELECT error FROM surplus_sweep) AS sweep_error \
            FROM payout_queue, (SELECT is_reconciling AS is_restored FROM restore), \
             (SELECT count(*) AS queued, count(error) FILTER (WHERE hold IS NULL) AS set_aside, nullif(count(hold), 0) AS held, \
             count(*) FILTER (WHERE NOT is_held) AS payable, \
             count(*) FILTER (WHERE error IS NOT ? AND NOT is_held) AS economical, coalesce(min(coalesce(queued_at, created_at)) FILTER (WHERE hold IS NULL), 0) AS oldest, \
             count(*) FILTER (WHERE queued_at = 0 AND error IS NULL AND NOT is_held) AS deferred, \
             CAST(min(total(amount_sat), 21e14) AS INTEGER) AS queued_sat \
             FROM (SELECT *, hold IS NOT NULL OR error IS NOT NULL AND (SELECT instruction != 'pay' FROM requests WHERE request = payouts.request) AS is_held \
             FROM payouts WHERE stage = 'queued'))";
        let row = sqlx::query(query)
            .bind(UNECONOMICAL)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let number = |column: &'static str| unsigned::<u64>(TABLE, column, row.try_get(column)?);
        let broken = |what| StoreError::Broken { table: TABLE, what };
        let mut queue = PayoutQueue::default();
        queue.settings = row::json(TABLE, "queue_settings", &row)?;
        queue.restored = row.try_get("is_restored")?;
        queue.queued = row.try_get("queued")?;
        queue.held = row.try_get("held")?;
        queue.sweep = row::json(TABLE, "sweep", &row)?;
        queue.error = row.try_get("sweep_error")?;
        if queue.queued == 0 {
            return Ok(queue);
        }
        queue.queued_sat =
            AmountSat::new(number("queued_sat")?).map_err(|_| broken("queued_sat"))?;
        queue.set_aside = row.try_get("set_aside")?;
        if queue.held != Some(queue.queued) {
            queue.error = row.try_get::<Option<_>, _>("error")?.or(queue.error);
        }
        // Counting from the last batch keeps a payout that cannot be funded from making all later ones due at once.
        let mut due_at = number("oldest")?.max(number("batched_at")?);
        let is_full = row.try_get::<u32, _>("economical")? >= queue.settings.batch_size;
        if !is_full && number("deferred")? == 0 {
            due_at += u64::from(queue.settings.max_age_s);
        }
        let due_at = self.clock.now().to_network(due_at);
        queue.due_at = (!queue.settings.paused && number("payable")? > 0).then_some(due_at);
        Ok(queue)
    }

    /// Returns the settings alone, without reading the queued payouts.
    pub(crate) async fn payout_settings(&self) -> Result<PayoutSettings, StoreError> {
        let row = sqlx::query(
            "SELECT json_remove(settings, '$.successor') AS settings FROM payout_queue",
        )
        .fetch_one(&mut *self.connection().await?)
        .await?;
        row::json(TABLE, "settings", &row)
    }

    /// Correctness: one statement merges the changes, so a concurrent caller cannot undo a pause.
    pub(crate) async fn update_payout_settings(
        &self,
        settings: ConfigurePayouts,
    ) -> Result<(), StoreError> {
        let text = json!(settings).to_string();
        self.run(
            sqlx::query("UPDATE payout_queue SET settings = json_patch(settings, ?), error = NULL")
                .bind(text),
        )
        .await?;
        Ok(())
    }

    pub(crate) async fn set_payout_error(&self, error: Option<&str>) -> Result<(), StoreError> {
        self.run(
            sqlx::query("UPDATE payout_queue SET error = ?1 WHERE error IS NOT ?1").bind(error),
        )
        .await?;
        Ok(())
    }

    /// Records or clears why payable payouts are set aside: some by their ids, and all after the id `last` with `later`.
    pub(crate) async fn set_aside(
        &self,
        reasons: &[(i64, Option<&str>)],
        last: i64,
        later: Option<&str>,
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET error = value ->> 1 FROM json_each(?1) WHERE payouts.id = value ->> 0 \
             AND +stage = 'queued' AND (SELECT instruction FROM requests WHERE request = payouts.request) = 'pay'; \
             UPDATE payouts SET error = ?3 WHERE stage = 'queued' AND id > ?2 AND hold IS NULL AND error IS NOT ?3 \
             AND (SELECT instruction FROM requests WHERE request = payouts.request) = 'pay'";
        let query = sqlx::query(update).bind(json!(reasons).to_string());
        let query = query.bind(last).bind(later);
        self.run(query).await?;
        Ok(())
    }

    /// Keeps payouts due after the batch that has left them out. A `queued_at` of 0 marks them.
    pub(crate) async fn defer_payouts(&self, ids: &[i64]) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET queued_at = 0 WHERE id IN (SELECT value FROM json_each(?)) AND queued_at IS NOT 0";
        let query = sqlx::query(update).bind(json!(ids).to_string());
        self.run(query).await?;
        Ok(())
    }

    /// Holds queued payouts, each for its reason; those without one are released.
    pub(crate) async fn hold_payouts(
        &self,
        reasons: &[(i64, Option<String>)],
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET error = value ->> 1 FROM json_each(?1) WHERE payouts.id = value ->> 0 AND stage = 'queued'; \
             UPDATE requests SET instruction = iif(value ->> 1 IS NULL, 'pay', 'hold') \
             FROM json_each(?1) CROSS JOIN payouts ON payouts.id = value ->> 0 \
             WHERE requests.request = payouts.request AND stage = 'queued' AND instruction != 'cancel'; \
             UPDATE payout_queue SET error = NULL";
        let query = sqlx::query(update).bind(json!(reasons).to_string());
        self.write_unversioned(async |connection| Ok(query.execute(connection).await.map(drop)?))
            .await
    }
}
