//! The index of transactions by the scripts that they pay. Only a wallet that is searched by address has one.

use synod_wallet_core::bitcoin::{Script, Transaction, consensus::deserialize};

use super::{Batch, Store, StoreError};
use crate::progress;

/// The transactions that are indexed in one commit. Other users of the database get their turn in between.
const STEP: u32 = 500;

impl Store {
    /// Returns the positions of the transactions and drafts that may pay a script, in ascending order.
    pub(crate) async fn positions_paying(&self, script: &Script) -> Result<Vec<i64>, StoreError> {
        self.index_scripts().await?;
        let query =
            "SELECT DISTINCT position FROM paid_scripts WHERE script IN (?, x'') ORDER BY position";
        let query = sqlx::query_scalar(query).bind(script.as_bytes());
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }

    /// Adds the transactions that are new since the last call.
    pub(crate) async fn index_scripts(&self) -> Result<(), StoreError> {
        let range = "SELECT position, (SELECT coalesce(max(position), 0) FROM payment_list) FROM paid_scripts_end";
        let (start, end): (i64, i64) = sqlx::query_as(range)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let mut position = start;
        while position < end {
            let next = self.index_scripts_after(position).await?;
            let [before, after, total] = [position, next, end].map(|it| it - start);
            progress::report("indexing addresses", before..after, total);
            position = next;
        }
        Ok(())
    }

    /// Indexes some transactions, and returns the position of the last.
    async fn index_scripts_after(&self, position: i64) -> Result<i64, StoreError> {
        let query = "SELECT position, coalesce(raw, draft) FROM payment_list LEFT JOIN transactions USING (txid) \
             WHERE position > ? ORDER BY position LIMIT ?";
        let rows: Vec<(i64, Option<Vec<u8>>)> = sqlx::query_as(query)
            .bind(position)
            .bind(STEP)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        let mut scripts = Vec::new();
        for (position, raw) in &rows {
            match raw.as_deref().map(deserialize::<Transaction>) {
                Some(Ok(transaction)) => {
                    let outputs = transaction.output.into_iter();
                    scripts.extend(outputs.map(|it| (it.script_pubkey.into_bytes(), *position)));
                }
                _ => scripts.push((Vec::new(), *position)),
            }
        }
        let (last, _) = *rows.last().ok_or(sqlx::Error::RowNotFound)?;
        let mut batch = Batch::default();
        let insert = ("INSERT OR IGNORE INTO paid_scripts (script, position) ", "");
        batch.add_rows(insert, &scripts, |row, (script, position)| {
            row.push_bind(script.as_slice()).push_bind(*position);
        });
        batch
            .add("UPDATE paid_scripts_end SET position = max(position, ")
            .push_bind(last)
            .push(")");
        self.write_unversioned(async |connection| Ok(batch.run(connection).await?))
            .await?;
        Ok(last)
    }
}
