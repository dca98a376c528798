//! The fee rate percentiles of a block.

use synod_primitives::Transaction;

use super::bulk::Bulk;
use super::value::number_column;
use super::{StoreError, TxNumber, WriteTx};
use crate::statistics::percentiles;

/// Bytes of blocks that are looked at in one step.
const STEP: i64 = 16 * 1024 * 1024;
const DONE: &str = "fee_rates";

/// Fee rates from the lowest to the highest, in sat/vB; all zero where nothing paid.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct FeeRates(pub [f64; 7]);

impl FeeRates {
    /// Picks them from all rates of a block.
    pub fn of(mut rates: Vec<f64>) -> Self {
        rates.sort_by(f64::total_cmp);
        Self(percentiles(&rates))
    }

    /// The rate that half of the payments exceed.
    pub fn median(&self) -> f64 {
        self.0[3]
    }

    pub(super) fn column(&self) -> Vec<u8> {
        let thousandths = |rate: &f64| crate::text::whole((rate * 1000.0).round());
        let thousandths = self.0.iter().map(thousandths);
        let thousandths = thousandths.map(|it| u32::try_from(it).unwrap_or(u32::MAX));
        thousandths.flat_map(u32::to_le_bytes).collect()
    }

    pub(super) fn from_column(bytes: &[u8]) -> Option<Self> {
        let (numbers, []) = bytes.as_chunks::<4>() else {
            return None;
        };
        let rates: [[u8; 4]; 7] = numbers.try_into().ok()?;
        Some(Self(
            rates.map(|it| f64::from(u32::from_le_bytes(it)) / 1000.0),
        ))
    }
}

impl WriteTx<'_> {
    /// Looks up the fee rates of blocks that an earlier release indexed without them, from a height on, as many as fit a
    /// step; returns the height to go on from, or nothing when all blocks have them.
    ///
    /// # Errors
    /// The database failed, or a transaction is damaged.
    pub(crate) fn rate_blocks(&self, from: u32) -> Result<Option<u32>, StoreError> {
        let sql = "SELECT value FROM meta WHERE key = $1";
        if self.tx.first(sql, &[DONE.into()], |_| Ok(()))?.is_some() {
            return Ok(None);
        }
        let sql = "SELECT height, size FROM blocks WHERE height >= $1 AND rates IS NULL
                   ORDER BY height LIMIT 5000";
        let found = self.tx.rows(sql, &[from.into()], |row| {
            let height: u32 = number_column(row, "blocks", "height")?;
            Ok((height, row.get::<i64>(1)?))
        })?;
        let (mut rated, mut size) = (Vec::new(), 0);
        for (height, block_size) in found {
            if size > STEP {
                break;
            }
            size += block_size;
            rated.push((height, self.rates_at(height)?.column()));
        }
        let Some((last, _)) = rated.last() else {
            let sql = "INSERT INTO meta (key, value) VALUES ($1, $2)";
            self.tx.run(sql, &[DONE.into(), "1".into()])?;
            self.complete_totals()?;
            return Ok(None);
        };
        let next = last + 1;
        let rows = rated
            .iter()
            .map(|(height, rates)| [rates[..].into(), (*height).into()]);
        const UPDATE: Bulk = Bulk {
            head: "WITH given (rates, height) AS (",
            tail: ") UPDATE blocks SET rates = given.rates FROM given WHERE blocks.height = given.height",
        };
        self.tx.run_bulk(&UPDATE, rows)?;
        Ok(Some(next))
    }

    fn rates_at(&self, height: u32) -> Result<FeeRates, StoreError> {
        let payments = [TxNumber::new(height, 1), TxNumber::new(height + 1, 0)];
        let sql = "SELECT fee_sat, raw FROM transactions WHERE id >= $1 AND id < $2";
        let rates = self.tx.rows(sql, &payments.map(Into::into), |row| {
            let (fee_sat, raw): (i64, Vec<u8>) = (row.get(0)?, row.get(1)?);
            let transaction = Transaction::decode(&raw.into());
            let transaction =
                transaction.map_err(|_| StoreError::bad_row("transactions", "raw", height))?;
            Ok(fee_sat as f64 / transaction.weight().vsize().max(1) as f64)
        })?;
        Ok(FeeRates::of(rates))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_read_back_and_an_empty_block_has_zeros() {
        let rates = FeeRates::of((1..=101).map(f64::from).rev().collect());
        assert_eq!(rates.0, [1.0, 11.0, 26.0, 51.0, 76.0, 91.0, 101.0]);
        assert_eq!(FeeRates::from_column(&rates.column()), Some(rates));
        assert_eq!(FeeRates::of(Vec::new()).median(), 0.0);
        assert_eq!(FeeRates::from_column(&[0; 27]), None);
    }
}
