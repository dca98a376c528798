//! The payments that a snapshot revert has undone.

use std::collections::BTreeSet;

use synod_wallet_core::{bitcoin::Txid, wallet::ChangeSet};

use super::{Ending, Store, StoreError, delivery::end_deliveries, requests, row};
use crate::request::Request;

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
        freed: &[Request],
        changes: Option<&ChangeSet>,
    ) -> Result<i64, StoreError> {
        let endings = Vec::from_iter(payments.iter().map(|txid| (*txid, Ending::Undone)));
        let free = "UPDATE requests SET is_undone = 1, instruction = 'pay' WHERE request = ";
        self.write(async |connection| {
            let mut batch = self.statements(changes, &[])?;
            end_deliveries(connection, &mut batch, &endings).await?;
            for request in freed {
                batch.add(free).push_bind(request.number);
            }
            Ok(batch)
        })
        .await
    }

    /// Forgets the conflicts and unexplained spends of a chain that no longer exists.
    pub(crate) async fn forget_chain(&self) -> Result<(), StoreError> {
        self.execute("UPDATE payments SET end_reason = 'lost' WHERE end_reason = 'conflicted'; DELETE FROM unexplained_spends").await
    }

    /// Returns the requests whose keys were freed, newest first.
    pub(crate) async fn undone_requests(&self) -> Result<Vec<Request>, StoreError> {
        let query = sqlx::query("SELECT * FROM requests WHERE is_undone ORDER BY request DESC");
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(requests::read).collect()
    }

    /// Gives a request its key back, unless another has it.
    pub(crate) async fn redo(&self, request: &Request) -> Result<(), StoreError> {
        let restore = "UPDATE requests AS own SET is_undone = 0 WHERE request = ?1 \
             AND NOT EXISTS (SELECT 1 FROM requests WHERE key = own.key AND is_psbt = own.is_psbt AND NOT is_undone); \
             UPDATE payments SET state = 'broadcast', end_reason = NULL, error = NULL WHERE end_reason = 'undone' \
             AND request = (SELECT request FROM requests WHERE request = ?1 AND NOT is_undone)";
        let query = sqlx::query(restore).bind(request.number);
        self.run(query).await?;
        Ok(())
    }
}
