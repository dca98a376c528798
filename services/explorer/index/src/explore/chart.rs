//! Hash rate and difficulty series for charts.

use super::ExploreError;
use crate::snapshot::Snapshot;
use crate::store::{BlockRecord, RewardSums};

/// Block ranges of a chart.
const POINTS: u32 = 100;
/// Blocks over which the present hash rate is measured.
const HASH_RATE_BLOCKS: u32 = 120;
/// Difficulty adjustments in one response.
const MAX_ADJUSTMENTS: u32 = 1000;
/// Blocks whose times decide on a median, and one more.
const MEDIAN_SPAN: u32 = 12;

/// The hash rate over a block range.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct HashRate {
    /// The height below its first block.
    pub before: u32,
    /// The height of its last block.
    pub last: u32,
    /// The start of the range, in Unix seconds.
    pub time: u32,
    /// The work of its blocks divided by their time.
    pub hashes_per_second: f64,
}

/// The begin of a period with a difficulty of its own.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Adjustment {
    /// The height of its first block.
    pub height: u32,
    /// Unix seconds.
    pub time: u32,
    /// From this block on.
    pub difficulty: f64,
    /// The ratio of the new difficulty to the old one.
    pub factor: f64,
}

impl Snapshot {
    /// Finds the first block whose median time is at least `time`; the tip when there is none.
    pub(crate) async fn first_since(&mut self, time: u32) -> Result<u32, ExploreError> {
        // Median times never go back.
        let (mut low, mut high) = (0, self.tip.height);
        while low < high {
            let middle = low + (high - low) / 2;
            let block = self.reader.block_at(middle).await?;
            if block.is_some_and(|block| block.median_time < time) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Ok(low)
    }

    /// Finds the last block whose own time is at most `time`; block 0 when there is none.
    pub async fn last_until(&mut self, time: u32) -> Result<BlockRecord, ExploreError> {
        // Every later block is younger than a median above `time`.
        let from = self.first_since(time.saturating_add(1)).await?;
        let blocks = self.reader.blocks_down_from(from, MEDIAN_SPAN).await?;
        let found = blocks.into_iter().find(|block| block.header.time <= time);
        match found {
            Some(block) => Ok(block),
            None => Ok(self.expect_block(0).await?),
        }
    }

    async fn expect_block(&mut self, height: u32) -> Result<BlockRecord, ExploreError> {
        let block = self.reader.block_at(height).await?;
        block.ok_or(ExploreError::Snapshot(
            crate::snapshot::SnapshotError::Empty,
        ))
    }

    /// Measures the hash rate from a height on.
    pub async fn hash_rates(&mut self, from: u32) -> Result<Vec<HashRate>, ExploreError> {
        // Block 0 is years older than block 1.
        let from = from.max(1);
        let span = self.tip.height.saturating_sub(from);
        let points = span.min(POINTS);
        let height = |point: u32| {
            let offset = u64::from(span) * u64::from(point) / u64::from(points.max(1));
            from + u32::try_from(offset).unwrap_or(span)
        };
        let heights: Vec<u32> = (0..=points).map(height).collect();
        let blocks = self.reader.blocks_at(&heights).await?;
        Ok(blocks
            .windows(2)
            .map(|pair| hash_rate(&pair[0], &pair[1]))
            .collect())
    }

    /// Measures the hash rate over the last blocks, without block 0; 0 until there are two.
    pub async fn present_hash_rate(&mut self) -> Result<f64, ExploreError> {
        let heights = [
            self.tip.height.saturating_sub(HASH_RATE_BLOCKS).max(1),
            self.tip.height,
        ];
        let blocks = self.reader.blocks_at(&heights).await?;
        Ok(match blocks.as_slice() {
            [first, .., last] if first.height < last.height => {
                hash_rate(first, last).hashes_per_second
            }
            _ => 0.0,
        })
    }

    /// Lists the difficulty adjustments from a height on, the oldest first. Without an interval there is only the
    /// difficulty that the chain began with. Also returns whether older ones are omitted.
    pub async fn adjustments(
        &mut self,
        from: u32,
        interval: Option<u32>,
    ) -> Result<(Vec<Adjustment>, bool), ExploreError> {
        let interval = interval.map_or(u32::MAX, |interval| interval.max(1));
        let last = self.tip.height / interval;
        let first = from
            .div_ceil(interval)
            .max(last.saturating_sub(MAX_ADJUSTMENTS - 1));
        let begins = (first..=last).map(|period| period * interval);
        let heights: Vec<u32> = begins
            .flat_map(|height| [height.checked_sub(1), Some(height)])
            .flatten()
            .collect();
        let blocks = self.reader.blocks_at(&heights).await?;
        let mut adjustments = Vec::new();
        for (index, block) in blocks.iter().enumerate() {
            if block.height % interval == 0 {
                let before = index.checked_sub(1).map(|it| &blocks[it]);
                let before = before.filter(|it| it.height + 1 == block.height);
                adjustments.push(adjustment(before, block));
            }
        }
        Ok((adjustments, first > from.div_ceil(interval)))
    }

    /// Adds up what the last `count` blocks paid.
    pub async fn rewards(&mut self, count: u32) -> Result<(u32, RewardSums), ExploreError> {
        let first = (self.tip.height + 1).saturating_sub(count.max(1));
        Ok((
            first,
            self.reader.rewards_between(first, self.tip.height).await?,
        ))
    }
}

fn hash_rate(first: &BlockRecord, last: &BlockRecord) -> HashRate {
    let seconds = last.header.time.saturating_sub(first.header.time).max(1);
    let work = last.chainwork.saturating_sub(first.chainwork);
    HashRate {
        before: first.height,
        last: last.height,
        time: first.header.time,
        hashes_per_second: work.to_f64() / f64::from(seconds),
    }
}

fn adjustment(before: Option<&BlockRecord>, block: &BlockRecord) -> Adjustment {
    let difficulty = block.header.bits.difficulty();
    let before = before.map(|it| it.header.bits.difficulty());
    let factor = before
        .filter(|it| *it > 0.0)
        .map_or(1.0, |it| difficulty / it);
    Adjustment {
        height: block.height,
        time: block.header.time,
        difficulty,
        factor,
    }
}
