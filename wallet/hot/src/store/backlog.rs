//! Finding the requests that may be unpaid, without reading all of them.

use sqlx::{Row as _, sqlite::SqliteRow};
use synod_wallet_core::bitcoin::Amount;

use super::{PaymentRow, Store, StoreError, payments::select, row::variant};
use crate::request::{Payee, owed::PayoutGroup, state::State};

macro_rules! select_groups {
    ($condition:literal) => {
        concat!(
            "SELECT instruction, stage = 'queued' AND hold IS NOT NULL AS awaits_approval, count(*) AS count, \
             count(nullif(payee_references, '{}')) AS referenced, \
             CAST(min(total(amount_sat), 21e14) AS INTEGER) AS sum FROM payouts CROSS JOIN requests USING (request) WHERE ",
            $condition,
            " GROUP BY 1, 2"
        )
    };
}

impl Store {
    /// Returns the attempts of batches and keyed payments that have ended and are not closed.
    pub(crate) async fn ended_attempts(&self) -> Result<Vec<PaymentRow>, StoreError> {
        self.fetch_payments(sqlx::query(select!("WHERE id IN ended_attempts")))
            .await
    }

    /// Returns [`Self::ended_attempts`], and also the rejected and closed attempts of keyed payments to some addresses.
    pub(crate) async fn ended_attempts_including(
        &self,
        addresses: &[String],
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE state IN ('failed', 'released', 'replaced') AND (id IN ended_attempts OR kind = 'payment' \
             AND key IS NOT NULL AND NOT is_undone AND details ->> '$[0][0]' IN (SELECT value FROM json_each(?)))"
        ));
        let addresses = serde_json::json!(addresses).to_string();
        self.fetch_payments(query.bind(addresses)).await
    }

    /// Records that the requests of some ended attempts are cancelled, or paid in a final or deep block.
    pub(crate) async fn close_attempts(&self, numbers: &[i64]) -> Result<(), StoreError> {
        self.run(
            sqlx::query(
                "UPDATE payments SET is_closed = 1 WHERE id IN (SELECT value FROM json_each(?))",
            )
            .bind(serde_json::json!(numbers).to_string()),
        )
        .await?;
        Ok(())
    }

    pub(crate) async fn queued_groups(&self) -> Result<Vec<PayoutGroup>, StoreError> {
        let query = sqlx::query(select_groups!("stage = 'queued'"));
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(|row| read(row, State::Queued)).collect()
    }

    /// Returns the addresses and amounts of the payouts whose newest attempt is this batch, unless they are cancelled.
    pub(crate) async fn open_payees(&self, batch: &PaymentRow) -> Result<Vec<Payee>, StoreError> {
        let query = "SELECT address, amount_sat FROM payouts WHERE batch = ? AND attempt = ? AND stage != 'cancelled'";
        let query = sqlx::query_as(query)
            .bind(batch.lineage()[0].0)
            .bind(batch.id);
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }

    /// Returns the payouts whose newest attempt is this batch, which is in a given state.
    pub(crate) async fn batch_groups(
        &self,
        batch: &PaymentRow,
        state: State,
    ) -> Result<Vec<PayoutGroup>, StoreError> {
        let query = sqlx::query(select_groups!("batch = ? AND attempt = ?"))
            .bind(batch.lineage()[0].0)
            .bind(batch.id);
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(|row| read(row, state)).collect()
    }
}

fn read(row: &SqliteRow, state: State) -> Result<PayoutGroup, StoreError> {
    Ok(PayoutGroup {
        state,
        instruction: variant("requests", "instruction", row)?,
        awaits_approval: row.try_get("awaits_approval")?,
        count: row.try_get("count")?,
        referenced: row.try_get("referenced")?,
        sum: Amount::from_sat(row.try_get("sum")?),
    })
}
