//! Fees and finality as the explorer reported them.

use synod_wallet_core::{
    bdk_wallet::chain::BlockId,
    bitcoin::{Txid, hashes::Hash},
};

use super::{
    Store, StoreError,
    row::{hash, signed, unsigned},
};
use crate::finality::Finality;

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
        self.write_unversioned(async |connection| {
            for (txid, fee_sat) in fees {
                sqlx::query("INSERT OR REPLACE INTO reported_fees (txid, fee_sat) VALUES (?, ?)")
                    .bind(txid.to_byte_array().to_vec())
                    .bind(signed("reported_fees", "fee_sat", *fee_sat)?)
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns the block of the newest transaction that was seen in a final block, while that is confirmed at the same height.
    pub(crate) async fn final_block(&self) -> Result<Option<BlockId>, StoreError> {
        let query = "SELECT height, hash FROM last_final CROSS JOIN blocks USING (height) \
             WHERE EXISTS (SELECT 1 FROM anchors WHERE txid = last_final.txid AND block_hash = hash)";
        let row = sqlx::query_as(query)
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        row.map(block_id).transpose()
    }

    /// Returns the finality that was last seen. Its height is that of [`Self::final_block`].
    pub(crate) async fn finality(&self) -> Result<Finality, StoreError> {
        let is_supported = sqlx::query_scalar("SELECT has_finality FROM engine")
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        Ok(Finality {
            is_supported,
            height: self.final_block().await?.map(|it| it.height),
        })
    }

    pub(crate) async fn set_has_finality(&self, has_finality: bool) -> Result<(), StoreError> {
        self.run(sqlx::query("REPLACE INTO engine VALUES (1, ?)").bind(has_finality))
            .await?;
        Ok(())
    }

    /// Returns the block of the newest transaction above a height that the account index has reported as settled.
    pub(crate) async fn settled_block_above(
        &self,
        height: u32,
    ) -> Result<Option<BlockId>, StoreError> {
        let query = r#"SELECT height, hash FROM anchors CROSS JOIN blocks USING (height) CROSS JOIN account_transactions USING (txid)
            WHERE height > ? AND hash = block_hash AND stage = '"settled"' ORDER BY height DESC LIMIT 1"#;
        let query = sqlx::query_as(query).bind(height);
        let row = query.fetch_optional(&mut *self.connection().await?).await?;
        row.map(block_id).transpose()
    }

    /// Returns the highest known block at or below a height.
    pub(crate) async fn block_up_to(&self, height: u32) -> Result<Option<BlockId>, StoreError> {
        let query =
            "SELECT height, hash FROM blocks WHERE height <= ? ORDER BY height DESC LIMIT 1";
        let query = sqlx::query_as(query).bind(height);
        let row = query.fetch_optional(&mut *self.connection().await?).await?;
        row.map(block_id).transpose()
    }

    pub(crate) async fn forget_last_final(&self) -> Result<(), StoreError> {
        self.execute("DELETE FROM last_final").await
    }

    pub(crate) async fn set_last_final(&self, height: u32, txid: Txid) -> Result<(), StoreError> {
        self.run(
            sqlx::query("INSERT OR REPLACE INTO last_final (id, txid, height) VALUES (1, ?, ?)")
                .bind(txid.to_byte_array().to_vec())
                .bind(height),
        )
        .await?;
        Ok(())
    }
}

fn block_id((height, bytes): (u32, Vec<u8>)) -> Result<BlockId, StoreError> {
    let hash = hash("blocks", "hash", &bytes)?;
    Ok(BlockId { height, hash })
}
