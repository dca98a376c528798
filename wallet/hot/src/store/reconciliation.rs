//! The transactions that are newer than a restored backup, and the assignment of payouts and payments to them.

use serde_json::json;
use synod_wallet_core::bitcoin::{Script, Txid, hashes::Hash as _};

use super::{BatchRequest, PayoutRow, Store, StoreError, accounts::close_withdrawal, row::hash};
use crate::hot::Intent;

impl Store {
    /// Returns whether the wallet was restored and has not been reconciled.
    pub(crate) async fn needs_reconciliation(&self) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT is_restored OR lacks_payments FROM payout_queue");
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Returns the transactions after the backup that contain the bytes of a script, oldest first.
    pub(crate) async fn find_since_backup(&self, script: &Script) -> Result<Vec<Txid>, StoreError> {
        let query = "SELECT txid FROM payment_list JOIN transactions USING (txid) \
             WHERE position > (SELECT backup_position FROM payout_queue) AND instr(raw, ?) ORDER BY position";
        let rows: Vec<Vec<u8>> = sqlx::query_scalar(query)
            .bind(script.to_bytes())
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter()
            .map(|txid| hash("payment_list", "txid", txid))
            .collect()
    }

    /// Returns whether the wallet has learned of one transaction before another.
    pub(crate) async fn is_listed_before(
        &self,
        first: Txid,
        second: Txid,
    ) -> Result<bool, StoreError> {
        let query = "SELECT 1 FROM payment_list WHERE txid = ? AND position < (SELECT position FROM payment_list WHERE txid = ?)";
        let row = sqlx::query(query)
            .bind(first.to_byte_array().to_vec())
            .bind(second.to_byte_array().to_vec())
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        Ok(row.is_some())
    }

    /// Returns the newest attempt of each other batched payout with the same address and amount.
    pub(crate) async fn attempts_of_equal_payouts(&self, id: i64) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT attempt FROM payouts WHERE batch IS NOT NULL AND id != ?1 \
             AND (address, amount_sat) = (SELECT address, amount_sat FROM payouts WHERE id = ?1)";
        Ok(sqlx::query_scalar(query)
            .bind(id)
            .fetch_all(&mut *self.connection().await?)
            .await?)
    }

    /// Stores a transaction as an attempt of a request, which `is_retry` if it has earlier ones. Returns the new revision.
    pub(crate) async fn insert_recovered(
        &self,
        intent: &Intent,
        txid: Txid,
        is_replaced: bool,
        is_retry: bool,
    ) -> Result<i64, StoreError> {
        const INSERT: &str = "UPDATE payments SET retried_request_id = request_id, request_id = NULL WHERE request_id = ?; \
             INSERT INTO payments (request_id, request, options, state, txid, raw, created_at) \
             SELECT ?, ?, ?, iif(?, 'replaced', 'broadcast'), txid, raw, unixepoch() FROM transactions WHERE txid = ?";
        self.write(async |connection| {
            sqlx::query(INSERT)
                .bind(&intent.id)
                .bind(&intent.id)
                .bind(&intent.request)
                .bind(&intent.options)
                .bind(is_replaced)
                .bind(txid.to_byte_array().to_vec())
                .execute(&mut *connection)
                .await?;
            if is_retry {
                close_withdrawal(connection, txid).await?;
            }
            Ok(())
        })
        .await
    }

    /// Assigns a payout to a transaction that has paid it. Unless that has the number of a recovered batch, it is stored as
    /// one, which continues the `earlier` attempts. Returns the new revision.
    pub(crate) async fn assign_recovered(
        &self,
        payout: &PayoutRow,
        txid: Txid,
        number: Option<i64>,
        earlier: Vec<(i64, Txid)>,
    ) -> Result<i64, StoreError> {
        const INSERT: &str = "INSERT INTO payments (request, state, txid, raw, created_at) \
             SELECT ?, 'broadcast', txid, raw, unixepoch() FROM transactions WHERE txid = ? RETURNING id";
        const ASSIGN: &str = "UPDATE payouts SET stage = 'batched', error = NULL, attempt = ?1, \
             batch = (SELECT coalesce(request ->> '$.earlier[0][0]', id) FROM payments WHERE id = ?1) \
             WHERE id = ?2 AND attempt IS ?3 AND stage != 'cancelled'";
        let request = json!(BatchRequest {
            payouts: Vec::new(),
            earlier,
            is_recovered: true
        });
        self.write(async |connection| {
            let number: i64 = match number {
                Some(number) => number,
                None => {
                    sqlx::query_scalar(INSERT)
                        .bind(request.to_string())
                        .bind(txid.to_byte_array().to_vec())
                        .fetch_one(&mut *connection)
                        .await?
                }
            };
            let assign = sqlx::query(ASSIGN)
                .bind(number)
                .bind(payout.id)
                .bind(payout.attempt);
            if assign.execute(&mut *connection).await?.rows_affected() != 1 {
                return Err(StoreError::PayoutsChanged);
            }
            close_withdrawal(connection, txid).await
        })
        .await
    }
}
