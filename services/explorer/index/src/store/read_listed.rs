//! Finds transactions of one kind without visiting the blocks that have none.

use std::collections::HashSet;
use std::ops::Range;

use super::query::query;
use super::value::number_column;
use super::{HashPrefix, Reader, StoreError, TxNumber};
use crate::explore::TxKind;

/// The most transactions that are compared with the records at once.
const MAX_COMPARED: u32 = 4096;

impl Reader {
    /// Lists a script's coinbases, or its other transactions, the newest first.
    pub(crate) async fn script_candidates(
        &mut self,
        script: &[u8; 32],
        are_coinbases: bool,
        range: Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        // Speed: PostgreSQL expects few rows to pass an equality, and would sort all of them instead of stopping at the limit.
        let sql = "SELECT tx_id FROM history WHERE part = $1 AND script = $2 AND tx_id >= $3 AND tx_id < $4
                       AND CASE tx_id & 1048575 WHEN 0 THEN 0 ELSE 1 END <> $5 ORDER BY tx_id DESC LIMIT $6";
        for part in self.parts_from(range.start.height()).await?.iter().rev() {
            let statement = query(sql)
                .bind(part.id)
                .bind(HashPrefix::of(script))
                .bind(range.start)
                .bind(range.end);
            let rows = statement
                .bind(u32::from(are_coinbases))
                .bind(limit)
                .fetch_all(&mut self.tx)
                .await?;
            if !rows.is_empty() {
                return rows
                    .iter()
                    .map(|row| row.get(0).map(TxNumber::from_column))
                    .collect();
            }
        }
        Ok(Vec::new())
    }

    /// Lists the transactions that may be of a kind, the newest first; for `None`, all but coinbases.
    ///
    /// The range must begin with a block.
    pub(crate) async fn candidates(
        &mut self,
        kind: Option<TxKind>,
        range: Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        let sql = match kind {
            None => return self.spending(&range, limit).await,
            Some(TxKind::Payment) => return self.without_records(range, limit).await,
            // Stake that returns to the same validator is no event, and a withdrawal creates no stake output.
            Some(TxKind::Stake) => {
                "SELECT tx_id FROM (SELECT DISTINCT tx_id FROM stake_events WHERE tx_id >= $1 AND tx_id < $2
                                    ORDER BY tx_id DESC LIMIT $3) AS of_events
                 UNION SELECT tx_id FROM (SELECT DISTINCT tx_id FROM stake_outputs WHERE tx_id >= $1 AND tx_id < $2
                                          ORDER BY tx_id DESC LIMIT $3) AS of_outputs
                 ORDER BY 1 DESC LIMIT $3"
            }
            Some(TxKind::Record) => {
                "SELECT tx_id FROM kv_writes WHERE tx_id >= $1 AND tx_id < $2 ORDER BY tx_id DESC LIMIT $3"
            }
            Some(TxKind::Coinbase) => {
                "SELECT height << 20 FROM blocks
                 WHERE height >= CAST($1 AS BIGINT) >> 20 AND height <= (CAST($2 AS BIGINT) - 1) >> 20
                 ORDER BY height DESC LIMIT $3"
            }
        };
        let statement = query(sql).bind(range.start).bind(range.end).bind(limit);
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| row.get(0).map(TxNumber::from_column))
            .collect()
    }

    /// Lists all transactions but coinbases, the newest first. Their numbers follow from the count of each block.
    async fn spending(
        &mut self,
        range: &Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        let sql = "SELECT height, tx_count FROM blocks WHERE tx_count > 1 AND height >= $1 AND height <= $2
                   ORDER BY height DESC LIMIT $3";
        // The block in which the range ends may have none in it.
        let statement = query(sql)
            .bind(range.start.height())
            .bind(range.end.height())
            .bind(i64::from(limit) + 1);
        let mut numbers = Vec::new();
        for row in &statement.fetch_all(&mut self.tx).await? {
            let height: u32 = number_column(row, "blocks", "height")?;
            let count: u32 = number_column(row, "blocks", "tx_count")?;
            let end = TxNumber::new(height, count).min(range.end).position();
            let positions = (1..end).rev().take(limit as usize - numbers.len());
            numbers.extend(positions.map(|position| TxNumber::new(height, position)));
        }
        Ok(numbers)
    }

    /// Like [`Self::spending`], without those that write records.
    async fn without_records(
        &mut self,
        mut range: Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        let sql = "SELECT tx_id FROM kv_writes WHERE tx_id >= $1 AND tx_id < $2";
        let (mut found, mut batch) = (Vec::new(), limit);
        while found.len() < limit as usize {
            let mut numbers = self.spending(&range, batch).await?;
            let Some(&oldest) = numbers.last() else { break };
            let statement = query(sql).bind(oldest).bind(range.end);
            let mut records = HashSet::new();
            for row in &statement.fetch_all(&mut self.tx).await? {
                records.insert(TxNumber::from_column(row.get(0)?));
            }
            numbers.retain(|number| !records.contains(number));
            found.append(&mut numbers);
            range.end = oldest;
            batch = batch.saturating_mul(2).min(MAX_COMPARED);
        }
        found.truncate(limit as usize);
        Ok(found)
    }
}
