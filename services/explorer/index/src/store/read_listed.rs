//! Finds transactions of one kind without visiting the blocks that have none.

use std::ops::Range;

use super::query::query;
use super::{HashPrefix, Reader, StoreError, TxNumber};
use crate::explore::TxKind;

/// Selects all transactions but coinbases. With one upper bound, the database keeps to the range of each block.
macro_rules! select_spending {
    ($condition:literal) => {
        concat!(
            "SELECT id FROM blocks CROSS JOIN transactions
             WHERE tx_count > 1 AND height >= CAST($1 AS BIGINT) >> 20 AND height <= CAST($2 AS BIGINT) >> 20
                 AND id > height << 20 AND id < CASE WHEN (height + 1) << 20 < $2 THEN (height + 1) << 20 ELSE $2 END ",
            $condition,
            " ORDER BY height DESC, id DESC LIMIT $3"
        )
    };
}

impl Reader {
    /// Lists a script's coinbases, or its other transactions, the newest first.
    pub(crate) async fn script_candidates(
        &mut self,
        script: &[u8; 32],
        are_coinbases: bool,
        range: Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        let sql = "SELECT tx_id FROM history WHERE part = $1 AND script = $2 AND tx_id >= $3 AND tx_id < $4
                       AND CASE tx_id & 1048575 WHEN 0 THEN 1 ELSE 0 END = $5 ORDER BY tx_id DESC LIMIT $6";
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
            None => select_spending!(""),
            Some(TxKind::Payment) => {
                select_spending!("AND NOT EXISTS (SELECT 1 FROM kv_writes WHERE tx_id = id)")
            }
            // Stake that returns to the same validator is no event, and a withdrawal creates no stake output.
Some(TxKind::Stake) => {
                "SELECT tx_id FROM stake_events WHERE tx_id >= $1 AND tx_id < $2
                 UNION SELECT tx_id FROM stake_outputs WHERE tx_id >= $1 AND tx_id < $2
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
}
