//! What orders the settled transactions in the list of raw transactions.

use sqlx::Row as _;
use synod_wallet_core::bitcoin::Txid;

use super::{Store, StoreError, change_set::decode_transaction, row::hash, summaries::Version};

/// The rows that are read at a time while other users of the database wait.
const STEP: u32 = 1000;

/// When a transaction came to the wallet.
#[derive(Debug)]
pub(crate) struct Arrival {
    pub(crate) txid: Txid,
    pub(crate) is_coinbase: bool,
    /// When it was first seen, or else the time of its block (Unix seconds).
    pub(crate) time: u64,
    /// Its position in `payment_list`.
    pub(crate) position: Option<i64>,
}

impl Store {
    /// Returns the next confirmed transactions of a version with their heights, and the cursor that follows them; `None` at the end.
    pub(crate) async fn settled_arrivals(
        &self,
        cursor: i64,
        version: Version,
    ) -> Result<Option<(Vec<(Arrival, u32)>, i64)>, StoreError> {
        // Only a transaction without cost can be a coinbase.
        let query = "SELECT sequence, txid, height, position, CASE WHEN sent_sat = 0 AND fee_sat = 0 THEN raw END AS candidate, \
             coalesce(first_seen, last_seen, (SELECT min(block_time) FROM anchors WHERE txid = settled.txid), 0) AS arrival \
             FROM checkpoint_transactions AS settled CROSS JOIN transactions USING (txid) LEFT JOIN payment_list USING (txid) \
             WHERE sequence > ? AND sequence <= ? AND +height IS NOT NULL ORDER BY sequence LIMIT ?";
        let query = sqlx::query(query).bind(cursor).bind(version.end).bind(STEP);
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        let Some(last) = rows.last() else {
            return Ok(None);
        };
        let mut settled = Vec::new();
        for row in &rows {
            let txid = hash("checkpoint_transactions", "txid", row.try_get("txid")?)?;
            let arrival = Arrival {
                txid,
                is_coinbase: match row.try_get::<Option<&[u8]>, _>("candidate")? {
                    Some(raw) => decode_transaction(txid, raw)?.is_coinbase(),
                    None => false,
                },
                time: row.try_get("arrival")?,
                position: row.try_get("position")?,
            };
            settled.push((arrival, row.try_get("height")?));
        }
        Ok(Some((settled, last.try_get("sequence")?)))
    }
}
