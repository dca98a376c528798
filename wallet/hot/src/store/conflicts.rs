//! Conflicting payments, which spend the same coins.

use sqlx::{Row, SqliteConnection};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash},
    wallet::Conflicts,
};

use super::{
    Store, StoreError,
    row::{hash, txid_list},
};

/// Why a payment is void together with another transaction.
const ORPHANED: &str = "a transaction that it depends on was replaced";

impl Store {
    /// Records which payments were replaced, made void or reinstated. Returns the new revision.
    ///
    /// # Errors
    /// When SQLite fails; nothing is changed then.
    pub async fn record_conflicts(&self, conflicts: &Conflicts) -> Result<i64, StoreError> {
        self.write(async |connection| {
            for txid in &conflicts.replaced {
                replace(connection, *txid, &conflicts.replacing).await?;
            }
            for txid in &conflicts.orphaned {
                record_loss(connection, *txid, ORPHANED).await?;
            }
            for txid in &conflicts.replacing {
                let update =
                    "UPDATE payments SET state = 'broadcast', error = NULL, end_reason = NULL WHERE txid = ? AND state = 'replaced'";
                sqlx::query(update)
                    .bind(txid.to_byte_array().to_vec())
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns those of some transactions that are not new payments, records or stamps which the network refused at once.
    pub(crate) async fn without_refused(&self, txids: &[Txid]) -> Result<Vec<Txid>, StoreError> {
        if txids.is_empty() {
            return Ok(Vec::new());
        }
        let query = "SELECT unhex(value) FROM json_each(?) WHERE ( \
             SELECT min(end_reason IS 'rejected' AND kind IN ('payment', 'record', 'stamp')) \
             FROM payments CROSS JOIN requests USING (request) WHERE txid = unhex(value)) IS NOT 1";
        let rows: Vec<Vec<u8>> = sqlx::query_scalar(query)
            .bind(txid_list(txids))
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter()
            .map(|txid| hash("payments", "txid", txid))
            .collect()
    }

    /// Takes the void payments that have not been reported yet, with the reasons.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails; they stay unreported then.
    pub async fn take_void(&self) -> Result<Vec<(Txid, String)>, StoreError> {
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
            let mut void = Vec::new();
            for row in taken.fetch_all(connection).await? {
                let txid = hash("lost_payments", "txid", row.try_get("txid")?)?;
                void.push((txid, row.try_get("reason")?));
            }
            Ok(void)
        })
        .await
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
/// Those that a later bump or cancellation of this wallet replaces are ended on purpose.
async fn replace(
    connection: &mut SqliteConnection,
    txid: Txid,
    winners: &[Txid],
) -> Result<(), StoreError> {
    let end = "DELETE FROM reservations WHERE payment IN (SELECT id FROM payments WHERE txid = ?1 AND state IN ('draft', 'signed')); \
         UPDATE payments AS loser SET state = 'replaced', error = NULL, end_reason = iif(EXISTS ( \
         SELECT 1 FROM payments INDEXED BY payments_by_txid CROSS JOIN requests USING (request) \
         WHERE txid IN (SELECT unhex(value) FROM json_each(?2)) AND kind = 'amendment' AND id > loser.id), NULL, 'conflicted') \
         WHERE txid = ?1 AND state IN ('draft', 'signed', 'broadcast', 'released')";
    let query = sqlx::query(end).bind(&txid[..]).bind(txid_list(winners));
    query.execute(connection).await?;
    Ok(())
}
