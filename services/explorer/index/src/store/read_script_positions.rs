//! Reads the chain positions of many scripts' transactions at once.

use std::ops::Range;

use bytes::Bytes;
use sqlx::AssertSqlSafe;

use super::bulk::{Bulk, size_for};
use super::query::query;
use super::value::{bytes_column, number_column};
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// A part of the index, which covers a range of the chain.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartRef {
    pub(super) id: i64,
    /// The height of its last block.
    pub last_height: u32,
}

impl Reader {
    /// Lists the parts that reach a height, the oldest first.
    pub(crate) async fn parts_from(&mut self, height: u32) -> Result<Vec<PartRef>, StoreError> {
        let sql = "SELECT id, last_height FROM parts WHERE last_height >= $1 ORDER BY id";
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
        let marks: Vec<String> = (4..4 + size).map(|number| format!("${number}")).collect();
        // Speed: with the limit as a parameter, SQLite would compile this long statement again for each execution.
        let sql = format!(
            "SELECT script, tx_id FROM history WHERE part = $1 AND script IN ({})
             AND tx_id >= $2 AND tx_id < $3 ORDER BY script, tx_id LIMIT {limit}",
            marks.join(",")
        );
        let mut query = query(AssertSqlSafe(sql))
            .bind(part.id)
            .bind(range.start)
            .bind(range.end);
        // What is missing to one of the few sizes is filled up with the last one.
        for script in scripts.iter().chain(std::iter::repeat(last)).take(size) {
            query = query.bind(script.column());
        }
        let rows = query.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| {
                let number = TxNumber::from_column(row.try_get("tx_id")?);
                Ok((bytes_column(row, "history", "script")?.into(), number))
            })
            .collect()
    }

    /// Reads the bytes of transactions by their place, in the order of the chain.
    pub(crate) async fn raw_transactions(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<Vec<(TxNumber, Bytes)>, StoreError> {
        const RAW: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail: ") SELECT transactions.id, raw FROM asked CROSS JOIN transactions
                   WHERE transactions.id = asked.id",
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
