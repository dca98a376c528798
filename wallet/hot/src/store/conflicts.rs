//! Conflicting payments, which spend the same coins.

use sqlx::{Row, SqliteConnection};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash},
    wallet::Conflicts,
};

use super::{
    PaymentRow, Store, StoreError,
    payments::{read, select},
    row::hash,
};

/// Why a payment is lost together with another transaction.
const ORPHANED: &str = "a transaction that it depends on was replaced";

impl Store {
    /// Records which payments were replaced, lost or reinstated. Returns the new revision.
    ///
    /// # Errors
    /// When SQLite fails; nothing is changed then.
    pub async fn record_conflicts(&self, conflicts: &Conflicts) -> Result<i64, StoreError> {
        self.write(async |connection| {
            for txid in &conflicts.replaced {
                replace(connection, *txid).await?;
            }
            for txid in &conflicts.orphaned {
                record_loss(connection, *txid, ORPHANED).await?;
            }
            for txid in &conflicts.replacing {
                let update =
                    "UPDATE payments SET state = 'broadcast', error = NULL WHERE txid = ? AND state = 'replaced'";
                sqlx::query(update)
                    .bind(txid.to_byte_array().to_vec())
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Takes the lost payments that have not been reported yet, with the reasons.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails; they stay unreported then.
    pub async fn take_lost(&self) -> Result<Vec<(Txid, String)>, StoreError> {
        let any = sqlx::query("SELECT 1 FROM lost_payments LIMIT 1");
        if any
            .fetch_optional(&mut *self.connection().await?)
            .await?
            .is_none()
        {
            return Ok(Vec::new());
        }
        self.write_unversioned(async |connection| {
            let taken = sqlx::query("DELETE FROM lost_payments RETURNING txid, reason");
            let mut lost = Vec::new();
            for row in taken.fetch_all(connection).await? {
                let txid = hash("lost_payments", "txid", row.try_get("txid")?)?;
                lost.push((txid, row.try_get("reason")?));
            }
            Ok(lost)
        })
        .await
    }

    /// Returns the payments with a txid, newest first: one, or several if the same PSBT was created again.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn payments_of(&self, txid: Txid) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!("WHERE txid = ? ORDER BY id DESC LIMIT 100");
        let rows = sqlx::query(query).bind(txid.to_byte_array().to_vec());
        rows.fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }
}

/// Records why a payment can no longer be confirmed, and that this is still to be reported.
pub(super) async fn record_loss(
    connection: &mut SqliteConnection,
    txid: Txid,
    reason: &str,
) -> Result<(), StoreError> {
    let explain = "UPDATE payments SET error = ? WHERE txid = ? AND state = 'replaced'";
    let report = "INSERT OR REPLACE INTO lost_payments (reason, txid) VALUES (?, ?)";
    for statement in [explain, report] {
        sqlx::query(statement)
            .bind(reason)
            .bind(txid.to_byte_array().to_vec())
            .execute(&mut *connection)
            .await?;
    }
    Ok(())
}

/// Ends the payments of a transaction whose place another has taken, and frees what they hold.
async fn replace(connection: &mut SqliteConnection, txid: Txid) -> Result<(), StoreError> {
    let free = "DELETE FROM reservations WHERE payment IN \
         (SELECT id FROM payments WHERE txid = ? AND state IN ('draft', 'signed'))";
    let end = "UPDATE payments SET state = 'replaced', error = NULL \
         WHERE txid = ? AND state IN ('draft', 'signed', 'broadcast', 'released')";
    for statement in [free, end] {
        sqlx::query(statement)
            .bind(txid.to_byte_array().to_vec())
            .execute(&mut *connection)
            .await?;
    }
    Ok(())
}
