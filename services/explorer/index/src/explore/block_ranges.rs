//! Block statistics, averaged over ranges of the chain.

use super::ExploreError;
use crate::snapshot::Snapshot;
use crate::store::BlockRecord;

/// Block ranges of a chart, and blocks that are looked at in each: enough for an average, however long it is.
const RANGES: u32 = 100;
const SAMPLES: u32 = 20;

/// Averages over a range of blocks.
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
    /// New coins and fees.
    pub reward_sat: f64,
    /// Fee rates from the lowest to the highest, in sat/vB.
    pub rates: [f64; 7],
}

impl Snapshot {
    /// Computes up to 100 block ranges from a height on, the oldest first.
    pub async fn block_ranges(&mut self, from: u32) -> Result<Vec<BlockRange>, ExploreError> {
        let from = from.min(self.tip.height);
        let count = self.tip.height - from + 1;
        let range_count = count.min(RANGES);
        let begin = |index: u32| {
            let offset = u64::from(count) * u64::from(index) / u64::from(range_count);
            from + u32::try_from(offset).unwrap_or(count)
        };
        let ranges: Vec<(u32, u32)> = (0..range_count)
            .map(|index| (begin(index), begin(index + 1)))
            .collect();
        let heights: Vec<u32> = ranges.iter().flat_map(|range| samples(*range)).collect();
        let blocks = self.reader.blocks_at(&heights).await?;
        let rewards = self.reader.rewards_at(&heights).await?;
        let mut block_ranges = Vec::with_capacity(ranges.len());
        let parent = self.reader.block_at(from.saturating_sub(1)).await?;
        let mut before = parent.as_ref();
        for (first, end) in ranges {
            let start = blocks.partition_point(|block| block.height < first);
            let stop = blocks.partition_point(|block| block.height < end);
            let some = &blocks[start..stop];
            let Some(last) = some.last() else { continue };
            let paid = some.iter().filter_map(|block| rewards.get(&block.height));
            block_ranges.push(summarize(before, (first, last), some, paid.sum()));
            before = Some(last);
        }
        Ok(block_ranges)
    }
}

/// Samples the blocks of a range, including the last one.
fn samples((first, end): (u32, u32)) -> impl Iterator<Item = u32> {
    let count = end - first;
    let taken = count.min(SAMPLES);
    (1..=taken).map(move |index| {
        let offset = u64::from(count) * u64::from(index) / u64::from(taken);
        first + u32::try_from(offset).unwrap_or(count) - 1
    })
}

fn summarize(
    before: Option<&BlockRecord>,
    (first, last): (u32, &BlockRecord),
    blocks: &[BlockRecord],
    reward_sat: i64,
) -> BlockRange {
    let count = blocks.len() as f64;
    let average = |value: fn(&BlockRecord) -> f64| blocks.iter().map(value).sum::<f64>() / count;
    // The first block of a test network is years younger than block 0.
    let begin = before
        .into_iter()
        .chain(blocks)
        .find(|block| block.height > 0)
        .unwrap_or(last);
    let passed = f64::from(last.header.time.saturating_sub(begin.header.time));
    let count_passed = last.height - begin.height;
    let mut rates = [0.0; 7];
    // A block without payments has no fee rate.
    let paying = blocks.iter().filter(|block| block.tx_count > 1);
    let paying_count = paying.clone().count() as f64;
    for block in paying {
        let of_block = block.rates.unwrap_or_default().0;
        rates
            .iter_mut()
            .zip(of_block)
            .for_each(|(sum, rate)| *sum += rate / paying_count);
    }
    BlockRange {
        height: first.midpoint(last.height),
        bounds: (first, last.height),
        time: last.header.time,
        interval_s: (count_passed > 0).then(|| passed / f64::from(count_passed)),
        tx_count: average(|it| f64::from(it.tx_count)),
        size: average(|it| it.size as f64),
        weight: average(|it| it.weight as f64),
        fees_sat: average(|it| it.fees_sat as f64),
        reward_sat: reward_sat as f64 / count,
        rates,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_sampled_evenly_up_to_its_last_block() {
        assert_eq!(samples((0, 3)).collect::<Vec<_>>(), [0, 1, 2]);
        let many: Vec<u32> = samples((100, 1100)).collect();
        assert_eq!((many.len(), many[0], many[19]), (20, 149, 1099));
    }
}
