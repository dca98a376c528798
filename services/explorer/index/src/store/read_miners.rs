//! Reads blocks grouped by payout script.

use std::cmp::Reverse;
use std::collections::HashMap;

use sqlx::AssertSqlSafe;
use synod_api::node::Allocation;
use synod_primitives::Script;

use super::first_rows::FirstRows;
use super::query::query;
use super::segments::Segment;
use super::value::number_column;
use super::{HashPrefix, Reader, StoreError, TxNumber};
use crate::pool::script_key;

/// The numbers of blocks whose miners are cached together.
const SEGMENT_BLOCKS: &[u32] = &[4096, 256, 16];
/// A segment with more miners is not cached, so that a new address in each block cannot fill the memory.
const MAX_CACHED_MINERS: usize = 256;

/// Returns [`crate::reward::Reward::payee`] as SQL over a row of `blocks`. A founding block has none, and gets the empty script.
fn payee(allocation: Allocation) -> String {
    let vouts = allocation.vouts(1);
    // The coinbase is the first transaction of its block.
    format!(
        "coalesce((SELECT script FROM pool_payees WHERE pool_payees.height = blocks.height),
                  (SELECT script FROM outputs WHERE tx_id = height << 20
                       AND NOT (height BETWEEN 1 AND {} AND vout >= {} AND vout < {})
                   ORDER BY value_sat DESC, vout LIMIT 1),
                  substr(header, 1, 0))",
        allocation.last_height, vouts.start, vouts.end
    )
}

/// A script that coinbases paid or credited most to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MinerShare {
    /// The output script; empty for the founding blocks.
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
    /// Returns the [`miners`](Self::miners) from a height to the tip.
    pub async fn miners_since(&mut self, height: u32) -> Result<Vec<MinerShare>, StoreError> {
        let last = self.tip().await?.map_or(0, |tip| tip.height);
        self.miners(height, last).await
    }

    /// Adds up the blocks from `first` to `last` by whom they paid, those with the most blocks first.
    pub async fn miners(&mut self, first: u32, last: u32) -> Result<Vec<MinerShare>, StoreError> {
        let mut by_script: HashMap<Vec<u8>, MinerShare> = HashMap::new();
        let allocation = self.allocation().await?.unwrap_or_default();
        let pool_start = self.pool_start().await?.0;
        for segment in self.segments(first, last, SEGMENT_BLOCKS).await? {
            for share in self
                .segment_miners(&segment, allocation, pool_start)
                .await?
            {
                if let Some(total) = by_script.get_mut(share.script.as_bytes()) {
                    total.blocks += share.blocks;
                    total.empty += share.empty;
                    total.fees_sat += share.fees_sat;
                    total.last_height = share.last_height;
                } else {
                    by_script.insert(share.script.as_bytes().to_vec(), share);
                }
            }
        }
        let mut miners: Vec<MinerShare> = by_script.into_values().collect();
        miners.sort_unstable_by_key(|miner| Reverse((miner.blocks, miner.last_height)));
        Ok(miners)
    }

    async fn segment_miners(
        &mut self,
        segment: &Segment,
        allocation: Allocation,
        pool_start: u32,
    ) -> Result<Vec<MinerShare>, StoreError> {
        let key = segment.key.map(|key| (key, pool_start));
        // The first blocks may have been cached before the allocation was known.
        if allocation.vouts(segment.first.max(1)).is_empty()
            && let Some(miners) = key.and_then(|key| self.caches.miners.get(&key))
        {
            return Ok(miners);
        }
        self.charge((segment.last - segment.first) as usize).await?;
        // `MATERIALIZED` looks the payee up once, not for each use.
        let payee = payee(allocation);
        let sql = format!(
            "WITH mined AS MATERIALIZED (
                       SELECT height, tx_count, fees_sat, {payee} AS script
                       FROM blocks WHERE height >= $1 AND height <= $2)
                   SELECT script, count(*) AS blocks, CAST(sum(fees_sat) AS BIGINT) AS fees_sat,
                          CAST(sum(CASE WHEN tx_count = 1 THEN 1 ELSE 0 END) AS BIGINT) AS empty,
                          max(height) AS last_height
                   FROM mined GROUP BY script"
        );
        let rows = query(AssertSqlSafe(sql))
            .bind(segment.first)
            .bind(segment.last);
        let rows = rows.fetch_all(&mut self.tx).await?;
        let miners = rows
            .iter()
            .map(|row| {
                Ok(MinerShare {
                    script: Script::new(row.try_get::<Vec<u8>>("script")?),
                    blocks: number_column(row, "blocks", "blocks")?,
                    empty: number_column(row, "blocks", "empty")?,
                    fees_sat: row.try_get("fees_sat")?,
                    last_height: number_column(row, "blocks", "last_height")?,
                })
            })
            .collect::<Result<Vec<_>, StoreError>>()?;
        if let Some(key) = key.filter(|_| miners.len() <= MAX_CACHED_MINERS) {
            self.caches.miners.insert(key, miners.clone());
        }
        Ok(miners)
    }

    /// Lists the heights below one at which a coinbase pays or credits its reward to a script, the highest first.
    pub async fn rewarded_below(
        &mut self,
        script_hash: &[u8; 32],
        height: u32,
        limit: u32,
    ) -> Result<Vec<u32>, StoreError> {
        let sql = "SELECT height FROM pool_payees WHERE script_hash = $1 AND height < $2 ORDER BY height DESC LIMIT $3";
        let credited = query(sql)
            .bind(HashPrefix::of(script_hash))
            .bind(height)
            .bind(limit)
            .fetch_all(&mut self.tx)
            .await?;
        let paid_below = height.min(self.pool_start().await?.0);
        // Speed: PostgreSQL expects few rows to pass an equality, and would sort all of them instead of stopping at the limit.
        const COINBASES: FirstRows = FirstRows {
            table: "history",
            columns: "tx_id, tx_id >> 20 AS height",
            condition: "script = $2 AND tx_id < $3 AND tx_id % (1 << 20) < 1",
            order: "tx_id DESC",
        };
        let rows = COINBASES
            .query(&self.tx, limit.into())
            .bind(HashPrefix::of(script_hash))
            .bind(TxNumber::new(paid_below, 0))
            .fetch_all(&mut self.tx)
            .await?;
        let allocation = self.allocation().await?.unwrap_or_default();
        let mut heights = Vec::new();
        for row in credited.iter().chain(&rows).take(limit as usize) {
            let height: u32 = number_column(row, "history", "height")?;
            let is_payee = |miner: &MinerShare| script_key(&miner.script) == *script_hash;
            if allocation.vouts(height).is_empty()
                || self.miners(height, height).await?.iter().any(is_payee)
            {
                heights.push(height);
            }
        }
        Ok(heights)
    }

    /// Lists the heights from one on at which the blocks paid most to a script, the lowest first.
    pub async fn mined_since(
        &mut self,
        height: u32,
        script: &Script,
    ) -> Result<Vec<u32>, StoreError> {
        self.take_turn().await?;
        let payee = payee(self.allocation().await?.unwrap_or_default());
        let sql = format!(
            "SELECT height FROM blocks WHERE height >= $1 AND {payee} = $2 ORDER BY height"
        );
        let rows = query(AssertSqlSafe(sql))
            .bind(height)
            .bind(script.as_bytes());
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| number_column(row, "blocks", "height"))
            .collect()
    }
}
