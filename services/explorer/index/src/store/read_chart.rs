//! Reading many blocks at once, for charts.

use super::bulk::Bulk;
use super::query::query;
use super::read_blocks::record;
use super::segments::Segment;
use super::value::number_column;
use super::{BlockRecord, FeeRates, HashPrefix, Reader, StoreError, TxNumber};

/// The blocks whose totals are cached together.
const SEGMENT_BLOCKS: u32 = 1024;

/// What blocks paid to their miners.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct RewardSums {
    /// Subsidies and fees.
    pub reward_sat: i64,
    pub fees_sat: i64,
    pub tx_count: i64,
}

/// Totals of consecutive blocks.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct BlockSums {
    /// Transactions other than coinbases.
    pub(crate) payment_count: u64,
    pub(crate) size: i64,
    pub(crate) weight: i64,
    pub(crate) fees_sat: i64,
    /// The blocks that have payments, and the sum of each fee rate percentile over them.
    pub(crate) nonempty_count: i64,
    pub(crate) rates: [f64; 7],
}

/// The balance of a script over consecutive transactions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BalanceStep {
    pub(crate) first_height: u32,
    pub(crate) last_height: u32,
    pub(crate) lowest_sat: i64,
    pub(crate) highest_sat: i64,
    pub(crate) closing_sat: i64,
}

impl Reader {
    /// Summarizes a script's history in steps of `blocks` blocks, the oldest first. Steps without activity are omitted.
    pub(crate) async fn balance_steps(
        &mut self,
        script: &[u8; 32],
        blocks: u32,
    ) -> Result<Vec<BalanceStep>, StoreError> {
        let sql = "SELECT steps.part, first_id, last_id, lowest, highest, funded_sat - spent_sat
                   FROM (SELECT part, min(tx_id) AS first_id, max(tx_id) AS last_id,
                             min(funded_sat - spent_sat) AS lowest, max(funded_sat - spent_sat) AS highest
                         FROM parts CROSS JOIN history WHERE history.part = parts.id AND history.script = $1
                         GROUP BY part, (tx_id >> 20) / $2) AS steps CROSS JOIN history
                   WHERE history.part = steps.part AND history.script = $1 AND history.tx_id = last_id
                   ORDER BY last_id";
        let rows = query(sql)
            .bind(HashPrefix::of(script))
            .bind(blocks)
            .fetch_all(&mut self.tx)
            .await?;
        let mut steps: Vec<BalanceStep> = Vec::with_capacity(rows.len());
        let (mut current_part, mut base_sat) = (None, 0);
        for row in &rows {
            // The sums of the history restart in each part.
            let part: i64 = row.get(0)?;
            if current_part.replace(part) != Some(part) {
                base_sat = steps.last().map_or(0, |step| step.closing_sat);
            }
            steps.push(BalanceStep {
                first_height: TxNumber::from_column(row.get(1)?).height(),
                last_height: TxNumber::from_column(row.get(2)?).height(),
                lowest_sat: base_sat + row.get::<i64>(3)?,
                highest_sat: base_sat + row.get::<i64>(4)?,
                closing_sat: base_sat + row.get::<i64>(5)?,
            });
        }
        Ok(steps)
    }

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

    /// Adds up the blocks from `first` to `last`, which must exist.
    pub(crate) async fn block_sums(
        &mut self,
        first: u32,
        last: u32,
    ) -> Result<BlockSums, StoreError> {
        let mut total = BlockSums::default();
        for segment in self.segments(first, last, SEGMENT_BLOCKS).await? {
            let sums = self.segment_sums(&segment).await?;
            total.payment_count += sums.payment_count;
            total.size += sums.size;
            total.weight += sums.weight;
            total.fees_sat += sums.fees_sat;
            total.nonempty_count += sums.nonempty_count;
            for (sum, rate) in total.rates.iter_mut().zip(sums.rates) {
                *sum += rate;
            }
        }
        Ok(total)
    }

    async fn segment_sums(&mut self, segment: &Segment) -> Result<BlockSums, StoreError> {
        if let Some(sums) = self.totals.blocks.get(segment) {
            return Ok(sums);
        }
        let sql = "SELECT CAST(sum(tx_count - 1) AS BIGINT) AS tx_count, CAST(sum(size) AS BIGINT) AS size,
                          CAST(sum(weight) AS BIGINT) AS weight, CAST(sum(fees_sat) AS BIGINT) AS fees_sat
                   FROM blocks WHERE height >= $1 AND height <= $2";
        let row = query(sql)
            .bind(segment.first)
            .bind(segment.last)
            .fetch_optional(&mut self.tx)
            .await?;
        let row = row.ok_or_else(|| StoreError::bad_row("blocks", "height", segment.first))?;
        let mut sums = BlockSums {
            payment_count: number_column(&row, "blocks", "tx_count")?,
            size: row.try_get("size")?,
            weight: row.try_get("weight")?,
            fees_sat: row.try_get("fees_sat")?,
            ..BlockSums::default()
        };
        if sums.payment_count == 0 || self.read_rates(segment, &mut sums).await? {
            self.totals.blocks.insert(segment, &sums);
        }
        Ok(sums)
    }

    /// Adds the fee rates of the blocks that have payments; `false` if a migration has yet to compute some.
    async fn read_rates(
        &mut self,
        segment: &Segment,
        sums: &mut BlockSums,
    ) -> Result<bool, StoreError> {
        let sql = "SELECT rates, count(*) FROM blocks
                   WHERE tx_count > 1 AND height >= $1 AND height <= $2 GROUP BY rates";
        let rows = query(sql)
            .bind(segment.first)
            .bind(segment.last)
            .fetch_all(&mut self.tx)
            .await?;
        let mut is_complete = true;
        for row in &rows {
            let rates = row.get::<Option<&[u8]>>(0)?.and_then(FeeRates::from_column);
            let count: i64 = row.get(1)?;
            for (sum, rate) in sums.rates.iter_mut().zip(rates.unwrap_or_default().0) {
                *sum += rate * count as f64;
            }
            sums.nonempty_count += count;
            is_complete &= rates.is_some();
        }
        Ok(is_complete)
    }

    /// Adds up what the blocks from `first` to `last` paid.
    pub(crate) async fn rewards_between(
        &mut self,
        first: u32,
        last: u32,
    ) -> Result<RewardSums, StoreError> {
        let mut total = RewardSums::default();
        for segment in self.segments(first, last, SEGMENT_BLOCKS).await? {
            let sums = self.segment_rewards(&segment).await?;
            total.reward_sat += sums.reward_sat;
            total.fees_sat += sums.fees_sat;
            total.tx_count += sums.tx_count;
        }
        for output in self.allocated(first..last + 1).await? {
            total.reward_sat -= output.value_sat;
        }
        Ok(total)
    }

    async fn segment_rewards(&mut self, segment: &Segment) -> Result<RewardSums, StoreError> {
        if let Some(sums) = self.totals.rewards.get(segment) {
            return Ok(sums);
        }
        // The coinbase is the first transaction of its block.
        let row = query(
            "SELECT CAST(sum(fees_sat) AS BIGINT) AS fees_sat, CAST(sum(tx_count) AS BIGINT) AS tx_count,
                    CAST(sum(coalesce((SELECT reward_sat FROM stake_blocks WHERE stake_blocks.height = blocks.height),
                                      (SELECT sum(value_sat) FROM outputs WHERE tx_id = height << 20))) AS BIGINT)
                        AS reward_sat
             FROM blocks WHERE height >= $1 AND height <= $2",
        )
        .bind(segment.first).bind(segment.last)
        .fetch_optional(&mut self.tx)
        .await?;
        let sum = |column| match &row {
            Some(row) => row.try_get::<Option<i64>>(column),
            None => Ok(None),
        };
        let sums = RewardSums {
            reward_sat: sum("reward_sat")?.unwrap_or(0),
            fees_sat: sum("fees_sat")?.unwrap_or(0),
            tx_count: sum("tx_count")?.unwrap_or(0),
        };
        self.totals.rewards.insert(segment, &sums);
        Ok(sums)
    }
}
