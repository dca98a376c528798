//! The payments that a snapshot revert has undone.

use std::collections::BTreeSet;

use synod_wallet_core::{bitcoin::Txid, wallet::ChangeSet};

use super::{PaymentRow, Settlement, Store, StoreError, change_set, delivery::end_deliveries, row};

/// The stored error of such a payment. [`PaymentRow::is_undone`] compares it, so it must not change.
const UNDONE: &str = "undone by a snapshot revert";

impl PaymentRow {
    pub(crate) fn is_undone(&self) -> bool {
        self.error.as_deref() == Some(UNDONE)
    }
}

impl Store {
    /// Returns the payments that are stored as sent or to be sent.
    pub(crate) async fn live_payments(&self) -> Result<Vec<Txid>, StoreError> {
        let query =
            sqlx::query_scalar("SELECT txid FROM payments WHERE state IN ('signed', 'broadcast')");
        let found: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        found
            .iter()
            .map(|txid| row::hash("payments", "txid", txid))
            .collect()
    }

    /// Fails payments, frees request ids and stores the wallet's changes. Returns the new revision.
    pub(crate) async fn undo(
        &self,
        payments: &BTreeSet<Txid>,
        request_ids: &BTreeSet<String>,
        changes: Option<&ChangeSet>,
    ) -> Result<i64, StoreError> {
        let settlements = Vec::from_iter(
            payments
                .iter()
                .map(|txid| (*txid, Settlement::Rejected(UNDONE))),
        );
        let free = "REPLACE INTO undone_requests (payment, request_id) SELECT id, ?1 FROM payments WHERE request_id = ?1; \
             UPDATE payments SET request_id = NULL, retried_request_id = NULL WHERE request_id = ?1 OR retried_request_id = ?1; \
             DELETE FROM cancelled_requests WHERE request_id = ?1";
        self.write(async |connection| {
            let mut batch = change_set::statements(changes, &[])?;
            end_deliveries(connection, &mut batch, &settlements).await?;
            batch.run(connection).await?;
            for id in request_ids {
                sqlx::query(free).bind(id).execute(&mut *connection).await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns the numbers of the payments whose request ids were freed, newest first.
    pub(crate) async fn undone_requests(&self) -> Result<Vec<i64>, StoreError> {
        let query = sqlx::query_scalar("SELECT payment FROM undone_requests ORDER BY payment DESC");
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }

    /// Gives a payment its request id back, unless another has it.
    pub(crate) async fn redo(&self, payment: i64) -> Result<(), StoreError> {
        let restore = "UPDATE OR IGNORE payments SET request_id = (SELECT request_id FROM undone_requests WHERE payment = ?1), \
             state = iif(error = ?2, 'broadcast', state), error = nullif(error, ?2) WHERE id = ?1 AND request_id IS NULL";
        sqlx::query(restore)
            .bind(payment)
            .bind(UNDONE)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }
}
