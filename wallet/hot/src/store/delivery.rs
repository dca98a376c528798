//! The results of delivering signed payments.

use sqlx::{Row, SqliteConnection};
use synod_wallet_core::{
    bitcoin::{Transaction, Txid, consensus::serialize, hashes::Hash},
    wallet::ChangeSet,
};

use super::{
    Batch, PaymentRow, PaymentState, Store, StoreError, change_set,
    conflicts::record_loss,
    payments::{read, select},
    row::signed,
    save_changes,
};

/// The stored error of a lost payment. [`PaymentRow::is_lost`] compares it, so it must not change.
const LOST: &str = "one of its coins was spent by another transaction or no longer exists";

/// How the delivery of a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Settlement<'a> {
    Accepted,
    /// Its first submission was refused for this reason.
    Rejected(&'a str),
    /// Another attempt of the same payment took its place.
    Replaced,
    /// A conflict or a stale block excludes it or an ancestor.
    Lost,
    Abandoned,
}

impl PaymentRow {
    /// Returns whether its delivery ended with [`Settlement::Lost`].
    pub(crate) fn is_lost(&self) -> bool {
        self.error.as_deref() == Some(LOST)
    }
}

impl Store {
    /// Ends deliveries, frees their coins and stores the wallet's changes. Returns the new revision.
    pub(crate) async fn settle(
        &self,
        settlements: &[(Txid, Settlement<'_>)],
        changes: Option<&ChangeSet>,
    ) -> Result<i64, StoreError> {
        self.write(async |connection| {
            let mut batch = change_set::statements(changes, &[])?;
            end_deliveries(connection, &mut batch, settlements).await?;
            Ok(batch)
        })
        .await
    }

    /// Makes a transaction an unsent payment again, which holds its coins. Returns the new revision.
    pub(crate) async fn requeue(
        &self,
        transaction: &Transaction,
        changes: Option<&ChangeSet>,
        now: u64,
    ) -> Result<i64, StoreError> {
        // A transaction that was built elsewhere has no row yet.
        let upsert = "INSERT INTO payments (id, request, state, txid, raw, created_at) \
             VALUES ((SELECT max(id) FROM payments WHERE txid = ?1), '', 'signed', ?1, ?2, ?3) \
             ON CONFLICT (id) DO UPDATE SET state = 'signed', raw = ?2 RETURNING id";
        let hold = "INSERT OR IGNORE INTO reservations (txid, vout, payment) VALUES (?, ?, ?)";
        self.write(async |connection| {
            save_changes(connection, changes).await?;
            let row = sqlx::query(upsert)
                .bind(transaction.compute_txid().to_byte_array().to_vec())
                .bind(serialize(transaction))
                .bind(signed("payments", "created_at", now)?)
                .fetch_one(&mut *connection)
                .await?;
            let payment: i64 = row.try_get("id")?;
            for input in &transaction.input {
                sqlx::query(hold)
                    .bind(input.previous_output.txid.to_byte_array().to_vec())
                    .bind(input.previous_output.vout)
                    .bind(payment)
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Records why a payment is still unsent.
    pub(crate) async fn explain_unsent(&self, txid: Txid, reason: &str) -> Result<(), StoreError> {
        sqlx::query("UPDATE payments SET error = ?1 WHERE txid = ?2 AND state = 'signed' AND error IS NOT ?1")
            .bind(reason)
            .bind(txid.to_byte_array().to_vec())
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }

    /// Returns the delivered payments whose presence in the network is still checked, oldest first.
    pub(crate) async fn tracked_payments(&self) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!(
            "INDEXED BY tracked_payments WHERE is_tracked = 1 AND state = 'broadcast' ORDER BY id"
        );
        sqlx::query(query)
            .fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }

    pub(crate) async fn stop_tracking(&self, payment: i64) -> Result<(), StoreError> {
        sqlx::query("UPDATE payments SET is_tracked = 0 WHERE id = ?")
            .bind(payment)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }
}

/// Adds the statements that end deliveries to a batch, whose rest the caller runs.
pub(super) async fn end_deliveries(
    connection: &mut SqliteConnection,
    batch: &mut Batch,
    settlements: &[(Txid, Settlement<'_>)],
) -> Result<(), StoreError> {
    for &(txid, settlement) in settlements {
        let (state, error) = match settlement {
            Settlement::Accepted => (PaymentState::Broadcast, None),
            Settlement::Rejected(reason) => (PaymentState::Failed, Some(reason)),
            Settlement::Replaced => (PaymentState::Replaced, None),
            Settlement::Lost => (PaymentState::Failed, Some(LOST)),
            Settlement::Abandoned => (PaymentState::Released, None),
        };
        let key = txid.to_byte_array().to_vec();
        batch
            .add("DELETE FROM reservations WHERE payment IN (SELECT id FROM payments WHERE txid = ")
            .push_bind(key.as_slice())
            .push(" AND state = 'signed')");
        batch
            .add("UPDATE payments SET state = ")
            .push_bind(state.as_str())
            .push(", error = ")
            .push_bind(error)
            .push(" WHERE state IN ('signed', 'broadcast') AND txid = ")
            .push_bind(key);
        if settlement == Settlement::Lost {
            batch.run(connection).await?;
            record_loss(connection, txid, LOST).await?;
        }
    }
    Ok(())
}
