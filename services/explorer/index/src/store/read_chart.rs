//! Reading many blocks at once, for charts.

use super::bulk::Bulk;
use super::read_blocks::record;
use super::{BlockRecord, Reader, StoreError};

/// What blocks paid to their miners.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct RewardSums {
    /// Subsidies and fees.
    pub reward_sat: i64,
    pub fees_sat: i64,
    pub tx_count: i64,
}

impl Reader {
    /// Reads the blocks at some heights of the active chain, the lowest first.
    pub async fn blocks_at(&mut self, heights: &[u32]) -> Result<Vec<BlockRecord>, StoreError> {
        const BLOCKS: Bulk = Bulk {
            head: "WITH asked (at) AS (",
            tail: ") SELECT height, hash, header, median_time, tx_count, size, weight, fees_sat,
                       output_sat, chainwork, seen_at, rates
                   FROM asked CROSS JOIN blocks
                   WHERE blocks.height = asked.at",
        };
        let rows = BLOCKS
            .fetch(&mut self.tx, heights, |height| [(*height).into()])
            .await?;
        let mut blocks: Vec<BlockRecord> = rows.iter().map(record).collect::<Result<_, _>>()?;
        blocks.sort_unstable_by_key(|block| block.height);
        blocks.dedup_by_key(|block| block.height);
        Ok(blocks)
    }

    /// Adds up what the blocks from `first` to `last` paid.
    pub(crate) async fn rewards_between(
        &mut self,
        first: u32,
        last: u32,
    ) -> Result<RewardSums, StoreError> {
        let sums = self
            .block_sums(first, &[last])
            .await?
            .pop()
            .unwrap_or_default();
        let allocated = self.allocated(first..last + 1).await?;
        Ok(RewardSums {
            reward_sat: sums.coinbase_sat - allocated.iter().map(|it| it.value_sat).sum::<i64>(),
            fees_sat: sums.fees_sat,
            tx_count: sums.payment_count + i64::from(last + 1 - first),
        })
    }
}
