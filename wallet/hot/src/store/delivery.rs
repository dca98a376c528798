//! The results of delivering signed payments.

use sqlx::SqliteConnection;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid, consensus::serialize, hashes::Hash},
    wallet::ChangeSet,
};

use super::{
    Batch, EndReason, PaymentRow, PaymentState, Store, StoreError,
    accounts::name,
    conflicts::record_loss,
    payments::{adopt, select},
};
use crate::request::Request;

const COIN_GONE: &str = "one of its coins was spent by another transaction or no longer exists";

/// How the delivery of a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending<'a> {
    Accepted,
    /// Its first submission was refused for this reason.
    Rejected(&'a str),
    /// Another attempt of the same payment took its place.
    Replaced,
    /// A conflict or a stale block excludes it or an ancestor.
    Conflicted,
    /// An ancestor will not be sent, or its network no longer exists.
    Void,
    /// A snapshot revert has undone it.
    Undone,
    Abandoned,
}

impl Store {
    /// Ends deliveries, frees their coins and stores the wallet's changes. Returns the new revision.
    pub(crate) async fn end_delivery(
        &self,
        endings: &[(Txid, Ending<'_>)],
        changes: Option<&ChangeSet>,
    ) -> Result<i64, StoreError> {
        self.write(async |connection| {
            let mut batch = self.statements(changes, &[])?;
            end_deliveries(connection, &mut batch, endings).await?;
            Ok(batch)
        })
        .await
    }

    /// Makes a transaction an unsent payment again, which holds its coins. Returns the new revision.
    pub(crate) async fn requeue(
        &self,
        transaction: &Transaction,
        changes: Option<&ChangeSet>,
        is_tracked: bool,
    ) -> Result<i64, StoreError> {
        let update = "UPDATE payments SET state = 'signed', end_reason = NULL, error = NULL, is_closed = 0, raw = ?, is_tracked = ? WHERE id = ?";
        let txid = transaction.compute_txid();
        let stored = self.payments_of(txid).await?.first().map(|row| row.id);
        let hold = "INSERT OR IGNORE INTO reservations (txid, vout, payment) VALUES (?, ?, ?)";
        self.write(async |connection| {
            self.save_changes(connection, changes).await?;
            let payment = match stored {
                Some(payment) => payment,
                None => {
                    adopt(
                        connection,
                        &Request::default(),
                        txid,
                        PaymentState::Signed,
                        self.clock.now(),
                    )
                    .await?
                }
            };
            sqlx::query(update)
                .bind(serialize(transaction))
                .bind(is_tracked)
                .bind(payment)
                .execute(&mut *connection)
                .await?;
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
        self.run(sqlx::query("UPDATE payments SET error = ?1 WHERE txid = ?2 AND state = 'signed' AND error IS NOT ?1")
            .bind(reason)
            .bind(txid.to_byte_array().to_vec())).await?;
        Ok(())
    }

    /// Returns the delivered payments whose presence in the network is still checked, oldest first.
    pub(crate) async fn tracked_payments(&self) -> Result<Vec<PaymentRow>, StoreError> {
        let query = "SELECT * FROM payments INDEXED BY tracked_payments CROSS JOIN requests USING (request) \
             WHERE is_tracked = 1 AND state = 'broadcast' ORDER BY id";
        self.fetch_payments(sqlx::query(query)).await
    }

    /// Returns the payments that wait for their conflicts to settle or vanish, oldest first.
    pub(crate) async fn conflicted_payments(&self) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!("WHERE end_reason = 'conflicted' ORDER BY id");
        self.fetch_payments(sqlx::query(query)).await
    }

    pub(crate) async fn reinstate(&self, payment: i64) -> Result<(), StoreError> {
        let query = sqlx::query(
            "UPDATE payments SET state = 'broadcast', end_reason = NULL, error = NULL WHERE id = ?",
        );
        self.run(query.bind(payment)).await?;
        Ok(())
    }

    /// Ends the wait of a conflicted payment; returns whether it was one.
    pub(crate) async fn mark_void(&self, txid: Txid) -> Result<bool, StoreError> {
        let query = sqlx::query(
            "UPDATE payments SET end_reason = 'lost' WHERE txid = ? AND end_reason = 'conflicted'",
        );
        let done = self.run(query.bind(&txid[..])).await?;
        Ok(done.rows_affected() > 0)
    }

    pub(crate) async fn stop_tracking(&self, payment: i64) -> Result<(), StoreError> {
        self.run(sqlx::query("UPDATE payments SET is_tracked = 0 WHERE id = ?").bind(payment))
            .await?;
        Ok(())
    }
}

/// Adds the statements that end deliveries to a batch, whose rest the caller runs.
pub(super) async fn end_deliveries(
    connection: &mut SqliteConnection,
    batch: &mut Batch,
    endings: &[(Txid, Ending<'_>)],
) -> Result<(), StoreError> {
    for &(txid, ending) in endings {
        let failed = |reason, error| (PaymentState::Failed, Some(name(reason)), Some(error));
        let (state, end_reason, error) = match ending {
            Ending::Accepted => (PaymentState::Broadcast, None, None),
            Ending::Replaced => (PaymentState::Replaced, None, None),
            Ending::Abandoned => (PaymentState::Released, None, None),
            Ending::Rejected(reason) => failed(EndReason::Rejected, reason),
            Ending::Conflicted => failed(EndReason::Conflicted, COIN_GONE),
            Ending::Void => failed(EndReason::Void, COIN_GONE),
            Ending::Undone => failed(EndReason::Undone, "undone by a snapshot revert"),
        };
        let key = txid.to_byte_array().to_vec();
        batch
            .add("DELETE FROM reservations WHERE payment IN (SELECT id FROM payments WHERE txid = ")
            .push_bind(key.as_slice())
            .push(" AND state = 'signed')");
        batch
            .add("UPDATE payments SET state = ")
            .push_bind(name(state))
            .push(", end_reason = ")
            .push_bind(end_reason)
            .push(", error = ")
            .push_bind(error)
            .push(" WHERE state IN ('signed', 'broadcast') AND txid = ")
            .push_bind(key);
        if let (Ending::Conflicted | Ending::Void, Some(error)) = (ending, error) {
            batch.run(connection).await?;
            record_loss(connection, txid, error).await?;
        }
    }
    Ok(())
}
