//! Frozen coins.

use sqlx::Row;
use synod_wallet_core::bitcoin::{OutPoint, hashes::Hash};

use super::{
    Store, StoreError,
    row::{hash, unsigned},
};

impl Store {
    /// Freezes coins, or frees them again; those that are so already stay so. Returns the new revision.
    ///
    /// # Errors
    /// When SQLite fails; nothing is changed then.
    pub async fn set_frozen(&self, coins: &[OutPoint], is_frozen: bool) -> Result<i64, StoreError> {
        let statement = if is_frozen {
            "INSERT INTO frozen (txid, vout) VALUES (?, ?) ON CONFLICT DO NOTHING"
        } else {
            "DELETE FROM frozen WHERE txid = ? AND vout = ?"
        };
        self.write(async |connection| {
            for coin in coins {
                sqlx::query(statement)
                    .bind(coin.txid.to_byte_array().to_vec())
                    .bind(coin.vout)
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns the frozen coins, spent ones too: a reorganization may bring them back.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn frozen(&self) -> Result<Vec<OutPoint>, StoreError> {
        let rows = sqlx::query("SELECT txid, vout FROM frozen ORDER BY txid, vout");
        let rows = rows.fetch_all(&mut *self.connection().await?).await?;
        let coins = rows.iter().map(|row| {
            let txid = hash("frozen", "txid", row.try_get("txid")?)?;
            let vout = unsigned("frozen", "vout", row.try_get("vout")?)?;
            Ok(OutPoint::new(txid, vout))
        });
        coins.collect()
    }
}
