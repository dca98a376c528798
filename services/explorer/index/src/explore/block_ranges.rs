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
    /// The total that its coinbases paid or credited.
    coinbase_sat: i64,
}

impl Snapshot {
    /// Computes up to 100 block ranges from a height on, the oldest first. All but the oldest have the same number of blocks.
    pub async fn block_ranges(&mut self, from: u32) -> Result<Vec<BlockRange>, ExploreError> {
        let from = from.min(self.tip.height);
        let width = (self.tip.height - from + 1).div_ceil(RANGES);
        let mut ends: Vec<u32> = (from..=self.tip.height)
            .rev()
            .step_by(width as usize)
            .collect();
        ends.reverse();
        let sums = self.reader.block_sums(from, &ends).await?;
        // Block 0 is years older than block 1, so intervals begin at block 1.
        let mut before = self.reader.block_at(from.saturating_sub(1).max(1)).await?;
        let (mut ranges, mut first) = (Vec::with_capacity(ends.len()), from);
        for (last, sums) in self.reader.blocks_at(&ends).await?.into_iter().zip(sums) {
            ranges.push(summarize(before.as_ref(), first, &last, sums));
            first = last.height + 1;
            if last.height > 0 {
                before = Some(last);
            }
        }
        Ok(ranges)
    }

    /// Returns the mean subsidy and fees of the blocks of each of some consecutive ranges.
    pub async fn mean_rewards_sat(
        &mut self,
        ranges: &[BlockRange],
    ) -> Result<Vec<f64>, ExploreError> {
        let Some((oldest, newest)) = ranges.first().zip(ranges.last()) else {
            return Ok(Vec::new());
        };
        let mut sums = Vec::from_iter(ranges.iter().map(|range| range.coinbase_sat));
        for output in self
            .reader
            .allocated(oldest.bounds.0..newest.bounds.1 + 1)
            .await?
        {
            sums[ranges.partition_point(|range| range.bounds.1 < output.height)] -=
                output.value_sat;
        }
        let mean = |(range, sat): (&BlockRange, i64)| {
            sat as f64 / f64::from(range.bounds.1 - range.bounds.0 + 1)
        };
        Ok(ranges.iter().zip(sums).map(mean).collect())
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
        payment_count: sums.payment_count.unsigned_abs(),
        coinbase_sat: sums.coinbase_sat,
        rates: sums
            .rates
            .map(|sum| sum as f64 / 1000.0 / sums.nonempty_count.max(1) as f64),
    }
}
