//! Fees and finality as the explorer reported them.

use sqlx::{Connection, Row};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};

use super::{
    Store, StoreError,
    row::{hash, signed, unsigned},
};

// These tables are not part of the loaded wallet, so a write leaves the revision as it is.
impl Store {
    /// Returns a stored fee in satoshis.
    pub(crate) async fn reported_fee(&self, txid: Txid) -> Result<Option<u64>, StoreError> {
        let fee: Option<i64> =
            sqlx::query_scalar("SELECT fee_sat FROM reported_fees WHERE txid = ?")
                .bind(txid.to_byte_array().to_vec())
                .fetch_optional(&mut *self.connection().await?)
                .await?;
        fee.map(|fee| unsigned("reported_fees", "fee_sat", fee))
            .transpose()
    }

    pub(crate) async fn insert_reported_fees(
        &self,
        fees: &[(Txid, u64)],
    ) -> Result<(), StoreError> {
        if fees.is_empty() {
            return Ok(());
        }
        let mut connection = self.connection().await?;
        let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        for (txid, fee_sat) in fees {
            sqlx::query("INSERT OR REPLACE INTO reported_fees (txid, fee_sat) VALUES (?, ?)")
                .bind(txid.to_byte_array().to_vec())
                .bind(signed("reported_fees", "fee_sat", *fee_sat)?)
                .execute(&mut *transaction)
                .await?;
        }
        Ok(transaction.commit().await?)
    }

    /// Returns the height and the id of the newest transaction that was seen in a final block.
    pub(crate) async fn last_final(&self) -> Result<Option<(u32, Txid)>, StoreError> {
        let row = sqlx::query("SELECT txid, height FROM last_final");
        let Some(row) = row.fetch_optional(&mut *self.connection().await?).await? else {
            return Ok(None);
        };
        let height = unsigned("last_final", "height", row.try_get("height")?)?;
        let txid = hash("last_final", "txid", row.try_get("txid")?)?;
        Ok(Some((height, txid)))
    }

    pub(crate) async fn set_last_final(&self, height: u32, txid: Txid) -> Result<(), StoreError> {
        sqlx::query("INSERT OR REPLACE INTO last_final (id, txid, height) VALUES (1, ?, ?)")
            .bind(txid.to_byte_array().to_vec())
            .bind(height)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }
}
