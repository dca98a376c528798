//! Running totals over the blocks of the active chain, so that the sums of a range cost the same at any length.
//!
//! They are stored for every eighth height, which spares most blocks a write. A reader adds the blocks above the nearest
//! stored height, however many they are, so a missing row only costs time.

use std::collections::BTreeMap;

use super::bulk::Bulk;
use super::value::{Row, bytes_column, number_column};
use super::{FeeRates, Reader, StoreError, WriteTx};

/// The totals are stored at the multiples of this height.
pub(super) const STRIDE: u32 = 8;
/// The blocks that the writer reads at once.
const STEP: u32 = 1024 * STRIDE;
const FIELDS: usize = 13;

/// Reads ranges of blocks. The coinbase is the first transaction of its block.
const BLOCKS: Bulk = Bulk {
    head: "WITH asked (first_height, last_height) AS (",
    tail: ") SELECT height, tx_count, size, weight, fees_sat, rates,
               CAST(coalesce((SELECT reward_sat FROM stake_blocks WHERE stake_blocks.height = blocks.height),
                             (SELECT sum(value_sat) FROM outputs WHERE tx_id = height << 20), 0) AS BIGINT) AS reward_sat
           FROM asked CROSS JOIN blocks WHERE height >= first_height AND height <= last_height",
};

/// Totals of consecutive blocks.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct BlockSums {
    /// Transactions other than coinbases.
    pub(crate) payment_count: i64,
    pub(crate) size: i64,
    pub(crate) weight: i64,
    pub(crate) fees_sat: i64,
    /// What the coinbases paid or credited, including first balances.
    pub(crate) coinbase_sat: i64,
    /// The blocks that have payments, and the sum of each fee rate percentile over them, in sat/kvB.
    pub(crate) nonempty_count: i64,
    pub(crate) rates: [i64; 7],
}

impl BlockSums {
    /// Reads a row of [`BLOCKS`].
    fn of_block(row: &Row) -> Result<(u32, Self), StoreError> {
        let payment_count = row.try_get::<i64>("tx_count")? - 1;
        let rates = row.try_get::<Option<&[u8]>>("rates")?;
        let rates = rates.and_then(FeeRates::from_column).unwrap_or_default();
        let sums = Self {
            payment_count,
            size: row.try_get("size")?,
            weight: row.try_get("weight")?,
            fees_sat: row.try_get("fees_sat")?,
            coinbase_sat: row.try_get("reward_sat")?,
            nonempty_count: i64::from(payment_count > 0),
            rates: rates.0.map(|rate| (rate * 1000.0).round() as i64),
        };
        Ok((number_column(row, "blocks", "height")?, sums))
    }

    /// Reads a row of `block_totals`.
    fn stored(row: &Row) -> Result<(u32, Self), StoreError> {
        let bytes: [u8; 8 * FIELDS] = bytes_column(row, "block_totals", "totals")?;
        let (numbers, _) = bytes.as_chunks::<8>();
        let sums = Self::from_fields(std::array::from_fn(|at| i64::from_le_bytes(numbers[at])));
        Ok((number_column(row, "block_totals", "height")?, sums))
    }

    fn column(self) -> Vec<u8> {
        self.fields()
            .into_iter()
            .flat_map(i64::to_le_bytes)
            .collect()
    }

    /// Returns the fields in their stored order.
    fn fields(self) -> [i64; FIELDS] {
        let mut fields = [0; FIELDS];
        fields[..6].copy_from_slice(&[
            self.payment_count,
            self.size,
            self.weight,
            self.fees_sat,
            self.coinbase_sat,
            self.nonempty_count,
        ]);
        fields[6..].copy_from_slice(&self.rates);
        fields
    }

    fn from_fields(fields: [i64; FIELDS]) -> Self {
        let [
            payment_count,
            size,
            weight,
            fees_sat,
            coinbase_sat,
            nonempty_count,
            rates @ ..,
        ] = fields;
        Self {
            payment_count,
            size,
            weight,
            fees_sat,
            coinbase_sat,
            nonempty_count,
            rates,
        }
    }

    /// Correctness: the same coins can be fees again and again, so totals may wrap. Their differences stay right.
    fn combine(self, other: Self, operation: fn(i64, i64) -> i64) -> Self {
        let (own, other) = (self.fields(), other.fields());
        Self::from_fields(std::array::from_fn(|at| operation(own[at], other[at])))
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Adds up consecutive ranges of blocks, which must exist. The first begins at `first`; `ends` ascend.
    pub(crate) async fn block_sums(
        &mut self,
        first: u32,
        ends: &[u32],
    ) -> Result<Vec<BlockSums>, StoreError> {
        let mut heights = Vec::from_iter(first.checked_sub(1));
        heights.extend_from_slice(ends);
        let mut totals = self.totals_at(&heights).await?;
        if first == 0 {
            totals.insert(0, BlockSums::default());
        }
        let sums = totals
            .windows(2)
            .map(|pair| pair[1].combine(pair[0], i64::wrapping_sub));
        Ok(sums.collect())
    }

    /// Adds up all blocks up to and including each of some ascending heights.
    async fn totals_at(&mut self, heights: &[u32]) -> Result<Vec<BlockSums>, StoreError> {
        const NEAREST: Bulk = Bulk {
            head: "WITH asked (at) AS (",
            tail: ") SELECT height, totals FROM asked CROSS JOIN block_totals
                   WHERE height = (SELECT max(below.height) FROM block_totals AS below WHERE below.height <= asked.at)",
        };
        let rows = NEAREST
            .fetch(&mut self.tx, heights, |height| [(*height).into()])
            .await?;
        let stored: BTreeMap<u32, BlockSums> = rows
            .iter()
            .map(BlockSums::stored)
            .collect::<Result<_, _>>()?;
        // Each height continues from its stored totals or from the height before it, whichever is nearer.
        let (mut bases, mut spans) = (Vec::new(), Vec::new());
        let mut next = 0_u32;
        for &height in heights {
            let base = stored.range(..=height).next_back();
            let base = base.filter(|(at, _)| **at >= next);
            spans.push((base.map_or(next, |(at, _)| *at + 1), height));
            bases.push(base.map(|(_, sums)| *sums));
            next = height + 1;
        }
        let rows = BLOCKS
            .fetch(&mut self.tx, &spans, |span| [span.0.into(), span.1.into()])
            .await?;
        let mut blocks: Vec<(u32, BlockSums)> = rows
            .iter()
            .map(BlockSums::of_block)
            .collect::<Result<_, _>>()?;
        blocks.sort_unstable_by_key(|(height, _)| *height);
        let mut blocks = blocks.into_iter().peekable();
        let (mut totals, mut total) = (Vec::with_capacity(heights.len()), BlockSums::default());
        for (base, height) in bases.into_iter().zip(heights) {
            total = base.unwrap_or(total);
            while let Some((_, block)) = blocks.next_if(|(at, _)| at <= height) {
                total = total.combine(block, i64::wrapping_add);
            }
            totals.push(total);
        }
        Ok(totals)
    }
}

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    /// Stores some of the totals that are missing; returns whether more may be.
    pub(super) fn extend_totals(&self) -> Result<bool, StoreError> {
        let sql = "SELECT height, totals FROM block_totals ORDER BY height DESC LIMIT 1";
        let last = self.tx.first(sql, &[], BlockSums::stored)?;
        let (first, mut total) =
            last.map_or((0, BlockSums::default()), |(at, sums)| (at + 1, sums));
        let span = [first.into(), (first + STEP - 1).into()];
        let mut blocks = Vec::new();
        for row in self.tx.run_bulk(&BLOCKS, std::iter::once(span))?.rows {
            let has_rates = row.try_get::<Option<&[u8]>>("rates")?.is_some();
            blocks.push((BlockSums::of_block(&row)?, has_rates));
        }
        blocks.sort_unstable_by_key(|((height, _), _)| *height);
        // An early release stored no fee rates. The totals continue once they have been computed.
        let complete = blocks
            .iter()
            .take_while(|(_, has_rates)| *has_rates)
            .count();
        let mut rows = Vec::new();
        for &((height, block), _) in &blocks[..complete] {
            total = total.combine(block, i64::wrapping_add);
            if height.is_multiple_of(STRIDE) {
                rows.push([height.into(), total.column().into()]);
            }
        }
        let sql = "INSERT INTO block_totals (height, totals)";
        self.tx.run_bulk(&Bulk::insert(sql), rows.into_iter())?;
        Ok(complete == STEP as usize)
    }

    /// Stores all totals that are missing.
    pub(super) fn complete_totals(&self) -> Result<(), StoreError> {
        while self.extend_totals()? {}
        Ok(())
    }

    /// Deletes the totals that include a block, which has changed or left the chain.
    pub(super) fn undo_totals(&self, height: u32) -> Result<(), StoreError> {
        let sql = "DELETE FROM block_totals WHERE height >= $1";
        self.tx.run(sql, &[height.into()]).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_is_frozen() {
        let sums = BlockSums {
            payment_count: 1,
            size: 2,
            weight: 3,
            fees_sat: 4,
            coinbase_sat: 5,
            nonempty_count: 6,
            rates: [7, 8, 9, 10, 11, 12, 13],
        };
        let expected = Vec::from_iter((1..=13_u8).flat_map(|number| [number, 0, 0, 0, 0, 0, 0, 0]));
        assert_eq!(sums.column(), expected);
    }
}
