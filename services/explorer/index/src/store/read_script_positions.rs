//! Reading where scripts are in the chain, for many of them at once.

use std::ops::Range;

use bytes::Bytes;

use super::query::query;
use super::rows::{Shape, number_column, size_for};
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// A part of the index, which has a stretch of the chain.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartRef {
    id: i64,
    /// The height of its last block.
    pub last_height: u32,
}

impl Reader {
    /// Lists the parts that reach a height, the oldest first.
    pub(crate) async fn parts_from(&mut self, height: u32) -> Result<Vec<PartRef>, StoreError> {
        let sql = "SELECT id, last_height FROM parts WHERE last_height >= ? ORDER BY id";
        let rows = query(sql)
            .bind(i64::from(height))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| {
                Ok(PartRef {
                    id: row.try_get("id")?,
                    last_height: number_column(row, "parts", "last_height")?,
                })
            })
            .collect()
    }

    /// Lists the places of up to 256 scripts in a part of the index: script by script, each in the order
    /// of the chain, up to a limit. The scripts are sorted.
    pub(crate) async fn script_positions(
        &mut self,
        part: PartRef,
        scripts: &[HashPrefix],
        range: Range<TxNumber>,
        limit: usize,
    ) -> Result<Vec<(HashPrefix, TxNumber)>, StoreError> {
        let Some(last) = scripts.last() else {
            return Ok(Vec::new());
        };
        let size = size_for(scripts.len());
        let marks = vec!["?"; size].join(",");
        let sql = format!(
            "SELECT script, tx_id FROM history WHERE part = ? AND script IN ({marks})
             AND tx_id >= ? AND tx_id < ? ORDER BY script, tx_id LIMIT ?"
        );
        let mut query = query(sql).bind(part.id);
        // What is missing to one of the few sizes is filled up with the last one.
        for script in scripts.iter().chain(std::iter::repeat(last)).take(size) {
            query = query.bind(script.column());
        }
        let rows = query
            .bind(range.start.column())
            .bind(range.end.column())
            .bind(i64::try_from(limit).unwrap_or(i64::MAX))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| {
                let number = TxNumber::from_column(row.try_get("tx_id")?);
                let script = HashPrefix::from_column(row.try_get("script")?)
                    .ok_or_else(|| StoreError::bad_row("history", "script", number.column()))?;
                Ok((script, number))
            })
            .collect()
    }

    /// Reads the bytes of transactions by their place, in the order of the chain.
    pub(crate) async fn raw_transactions(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<Vec<(TxNumber, Bytes)>, StoreError> {
        const RAW: Shape = Shape {
            head: "WITH asked (id) AS (VALUES",
            tail: ") SELECT transactions.id, raw FROM asked
                   CROSS JOIN transactions ON transactions.id = asked.id",
        };
        let rows = RAW
            .fetch(&mut self.tx, numbers, |number| [number.column().into()])
            .await?;
        let mut found = rows
            .iter()
            .map(|row| {
                let raw: Vec<u8> = row.try_get("raw")?;
                Ok((TxNumber::from_column(row.try_get("id")?), raw.into()))
            })
            .collect::<Result<Vec<_>, StoreError>>()?;
        found.sort_unstable_by_key(|(number, _)| *number);
        Ok(found)
    }
}
