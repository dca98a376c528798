//! The order in which the wallet learned of its transactions and drafts.

use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::bitcoin::{
    Transaction, Txid,
    consensus::{deserialize, serialize},
    hashes::Hash,
};

use super::{
    Store, StoreError,
    row::{hash, txid_list},
};

const TABLE: &str = "payment_list";

/// An entry of the list of payments.
#[derive(Debug, Clone)]
pub(crate) struct Listed {
    /// Greater for later entries.
    pub(crate) position: i64,
    pub(crate) txid: Txid,
    /// The unsigned transaction, if the payment began as a PSBT.
    pub(crate) draft: Option<Transaction>,
}

impl Store {
    /// Returns up to `limit` entries from a position downwards.
    pub(crate) async fn payment_list(
        &self,
        from: i64,
        limit: u32,
    ) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE position <= ? ORDER BY position DESC LIMIT ?";
        let rows = sqlx::query(query)
            .bind(from)
            .bind(limit)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the positions of all entries but the settled transactions that are confirmed, in ascending order.
    pub(crate) async fn unsettled_positions(&self) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT position FROM unsettled CROSS JOIN payment_list USING (txid) \
             UNION SELECT position FROM checkpoint_transactions INDEXED BY excluded_checkpoint_transactions \
             CROSS JOIN payment_list USING (txid) WHERE location IS NOT 'block' \
             UNION SELECT position FROM payment_list AS own INDEXED BY listed_drafts \
             WHERE draft IS NOT NULL AND NOT EXISTS (SELECT 1 FROM checkpoint_transactions WHERE txid = own.txid)";
        let query = sqlx::query_scalar(query);
        let mut positions: Vec<i64> = query.fetch_all(&mut *self.connection().await?).await?;
        positions.sort_unstable();
        Ok(positions)
    }

    /// Returns the entries at some positions, the last first.
    pub(crate) async fn listed_at(&self, positions: &[i64]) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE position IN (SELECT value FROM json_each(?)) ORDER BY position DESC";
        let rows = sqlx::query(query)
            .bind(serde_json::json!(positions).to_string())
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the entries of some transactions.
    pub(crate) async fn find_all_listed(&self, txids: &[Txid]) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        let rows = sqlx::query(query)
            .bind(txid_list(txids))
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the entries of the PSBTs whose requests can still be paid.
    pub(crate) async fn open_psbts(&self) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE draft IS NOT NULL AND txid IN \
             (SELECT txid FROM payments WHERE state = 'draft' UNION ALL SELECT txid FROM payments WHERE id IN ended_attempts)";
        let rows = sqlx::query(query)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    pub(crate) async fn find_listed(&self, txid: Txid) -> Result<Option<Listed>, StoreError> {
        if let Some(listed) = super::preload::find(|it| it.listed.get(&txid)) {
            return Ok(Some(listed));
        }
        let query = "SELECT position, txid, draft FROM payment_list WHERE txid = ?";
        let row = sqlx::query(query).bind(txid.to_byte_array().to_vec());
        let row = row.fetch_optional(&mut *self.connection().await?).await?;
        row.as_ref().map(read).transpose()
    }
}

/// Appends an entry, unless it is listed.
pub(super) async fn append(
    connection: &mut SqliteConnection,
    txid: Txid,
    draft: Option<&Transaction>,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO payment_list (txid, draft) VALUES (?, ?) ON CONFLICT (txid) DO NOTHING",
    )
    .bind(txid.to_byte_array().to_vec())
    .bind(draft.map(serialize))
    .execute(connection)
    .await?;
    Ok(())
}

fn read(row: &SqliteRow) -> Result<Listed, StoreError> {
    let draft: Option<&[u8]> = row.try_get("draft")?;
    let broken = |_| StoreError::Broken {
        table: TABLE,
        what: "draft",
    };
    Ok(Listed {
        position: row.try_get("position")?,
        txid: hash(TABLE, "txid", row.try_get("txid")?)?,
        draft: draft.map(deserialize).transpose().map_err(broken)?,
    })
}
