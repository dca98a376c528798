//! Block statistics, averaged over ranges of the chain.

use super::ExploreError;
use crate::snapshot::Snapshot;
use crate::store::{BlockRecord, BlockSums};

/// The most block ranges of a chart.
const RANGES: u32 = 100;

/// Statistics of all blocks of a range: averages, except for `payment_count`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct BlockRange {
    /// The height in its middle.
    pub height: u32,
    /// The heights of its first and last block.
    pub bounds: (u32, u32),
    /// Unix seconds, of its last block.
    pub time: u32,
    /// Seconds between two blocks; `None` where there are no two.
    pub interval_s: Option<f64>,
    /// Transactions in a block.
    pub tx_count: f64,
    /// Bytes.
    pub size: f64,
    /// Weight units.
    pub weight: f64,
    /// The fees in a block.
    pub fees_sat: f64,
    /// The total number of transactions other than coinbases.
    pub payment_count: u64,
    /// Fee rates from the lowest to the highest, in sat/vB.
    pub rates: [f64; 7],
}

impl Snapshot {
    /// Computes up to 100 block ranges from a height on, the oldest first. All but the oldest have the same number of blocks.
    pub async fn block_ranges(&mut self, from: u32) -> Result<Vec<BlockRange>, ExploreError> {
        let from = from.min(self.tip.height);
        let width = (self.tip.height - from + 1).div_ceil(RANGES);
        let ends: Vec<u32> = (from..=self.tip.height)
            .rev()
            .step_by(width as usize)
            .collect();
        // Block 0 is years older than block 1, so intervals begin at block 1.
        let mut before = self.reader.block_at(from.saturating_sub(1).max(1)).await?;
        let (mut ranges, mut first) = (Vec::with_capacity(ends.len()), from);
        for last in self.reader.blocks_at(&ends).await? {
            let sums = self.reader.block_sums(first, last.height).await?;
            ranges.push(summarize(before.as_ref(), first, &last, sums));
            first = last.height + 1;
            if last.height > 0 {
                before = Some(last);
            }
        }
        Ok(ranges)
    }

    /// Returns the mean subsidy and fees of the blocks of a range. It reads each coinbase, so it is slower than the rest.
    pub async fn mean_reward_sat(&mut self, range: &BlockRange) -> Result<f64, ExploreError> {
        let (first, last) = range.bounds;
        let sums = self.reader.rewards_between(first, last).await?;
        Ok(sums.reward_sat as f64 / f64::from(last - first + 1))
    }
}

fn summarize(
    before: Option<&BlockRecord>,
    first: u32,
    last: &BlockRecord,
    sums: BlockSums,
) -> BlockRange {
    let count = f64::from(last.height - first + 1);
    let interval_s = before
        .filter(|before| before.height < last.height)
        .map(|before| {
            f64::from(last.header.time.saturating_sub(before.header.time))
                / f64::from(last.height - before.height)
        });
    BlockRange {
        height: first.midpoint(last.height),
        bounds: (first, last.height),
        time: last.header.time,
        interval_s,
        tx_count: sums.payment_count as f64 / count + 1.0,
        size: sums.size as f64 / count,
        weight: sums.weight as f64 / count,
        fees_sat: sums.fees_sat as f64 / count,
        payment_count: sums.payment_count,
        rates: sums
            .rates
            .map(|sum| sum / sums.nonempty_count.max(1) as f64),
    }
}
