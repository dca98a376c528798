//! Reads blocks grouped by payout script.

use synod_primitives::Script;

use super::query::query;
use super::value::number_column;
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// A script that coinbases paid most to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MinerShare {
    /// The output script.
    pub script: Script,
    /// How many blocks.
    pub blocks: u32,
    /// Blocks without a payment.
    pub empty: u32,
    /// The fees in its blocks.
    pub fees_sat: i64,
    /// The height of the newest of them.
    pub last_height: u32,
}

impl Reader {
    /// Adds up the blocks from a height on by whom they paid, those with the most blocks first.
    pub async fn miners_since(
        &mut self,
        height: u32,
        limit: u32,
    ) -> Result<Vec<MinerShare>, StoreError> {
        // The coinbase is the first transaction of its block. `MATERIALIZED` looks it up once, not for each use.
        let sql = "WITH mined AS MATERIALIZED (
                       SELECT height, tx_count, fees_sat,
                           (SELECT script FROM outputs WHERE tx_id = height << 20
                            ORDER BY value_sat DESC, vout LIMIT 1) AS script
                       FROM blocks WHERE height >= $1)
                   SELECT script, count(*) AS blocks, CAST(sum(fees_sat) AS BIGINT) AS fees_sat,
                          CAST(sum(CASE WHEN tx_count = 1 THEN 1 ELSE 0 END) AS BIGINT) AS empty,
                          max(height) AS last_height
                   FROM mined WHERE script IS NOT NULL GROUP BY script ORDER BY 2 DESC, 5 DESC LIMIT $2";
        let rows = query(sql).bind(height).bind(limit);
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| {
                Ok(MinerShare {
                    script: Script::new(row.try_get::<Vec<u8>>("script")?),
                    blocks: number_column(row, "blocks", "blocks")?,
                    empty: number_column(row, "blocks", "empty")?,
                    fees_sat: row.try_get("fees_sat")?,
                    last_height: number_column(row, "blocks", "last_height")?,
                })
            })
            .collect()
    }

    /// Lists the heights below one at which a coinbase pays a script, the highest first.
    pub async fn rewarded_below(
        &mut self,
        script_hash: &[u8; 32],
        height: u32,
        limit: u32,
    ) -> Result<Vec<u32>, StoreError> {
        let sql = "SELECT history.tx_id >> 20 AS height FROM parts CROSS JOIN history
                   WHERE history.part = parts.id AND history.script = $1 AND history.tx_id < $2
                       AND history.tx_id % (1 << 20) = 0
                   ORDER BY parts.id DESC, history.tx_id DESC LIMIT $3";
        let rows = query(sql)
            .bind(HashPrefix::of(script_hash))
            .bind(TxNumber::new(height, 0))
            .bind(limit)
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| number_column(row, "history", "height"))
            .collect()
    }

    /// Lists the heights from one on at which the blocks paid most to a script, the lowest first.
    pub async fn mined_since(
        &mut self,
        height: u32,
        script: &Script,
    ) -> Result<Vec<u32>, StoreError> {
        let sql = "SELECT height FROM blocks WHERE height >= $1
                   AND (SELECT script FROM outputs WHERE tx_id = height << 20
                        ORDER BY value_sat DESC, vout LIMIT 1) = $2 ORDER BY height";
        let rows = query(sql).bind(height).bind(script.as_bytes());
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| number_column(row, "blocks", "height"))
            .collect()
    }
}
