//! Reads the totals, history and unspent outputs of a locking script.

use synod_primitives::{Script, Txid, sha256};

use super::first_rows::FirstRows;
use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{HashPrefix, Reader, StoreError, TxNumber};

const UNSPENT_COLUMNS: &str =
    "tx_id, vout, value_sat, (SELECT txid FROM transactions WHERE transactions.id = tx_id) AS txid";

/// Sums of a script.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ScriptStats {
    /// How many transactions.
    pub tx_count: i64,
    /// The outputs that pay the script.
    pub funded_count: i64,
    /// What was paid to the script.
    pub funded_sat: i64,
    /// Those of them that are spent.
    pub spent_count: i64,
    /// What was spent from it.
    pub spent_sat: i64,
}

/// What one transaction did to a script.
#[derive(Clone, Copy, Debug)]
pub struct HistoryRow {
    /// The transaction's block and position.
    pub number: TxNumber,
    /// What was paid to the script.
    pub funded_sat: i64,
    /// What was spent from it.
    pub spent_sat: i64,
}

/// An unspent output of a script.
#[derive(Clone, Copy, Debug)]
pub struct UnspentRow {
    /// The position of its transaction.
    pub number: TxNumber,
    /// That transaction's id.
    pub txid: Txid,
    /// Its index there.
    pub vout: u32,
    /// Its amount.
    pub value_sat: i64,
}

impl ScriptStats {
    /// Adds two sums.
    pub fn plus(self, other: Self) -> Self {
        Self {
            tx_count: self.tx_count + other.tx_count,
            funded_count: self.funded_count + other.funded_count,
            funded_sat: self.funded_sat + other.funded_sat,
            spent_count: self.spent_count + other.spent_count,
            spent_sat: self.spent_sat + other.spent_sat,
        }
    }
}

pub(super) fn stats(row: &Row) -> Result<ScriptStats, StoreError> {
    Ok(ScriptStats {
        tx_count: row.try_get("tx_count")?,
        funded_count: row.try_get("funded_count")?,
        funded_sat: row.try_get("funded_sat")?,
        spent_count: row.try_get("spent_count")?,
        spent_sat: row.try_get("spent_sat")?,
    })
}

fn unspent(row: &Row) -> Result<UnspentRow, StoreError> {
    Ok(UnspentRow {
        number: TxNumber::from_column(row.try_get("tx_id")?),
        txid: Txid::from_bytes(bytes_column(row, "transactions", "txid")?),
        vout: number_column(row, "unspent", "vout")?,
        value_sat: row.try_get("value_sat")?,
    })
}

impl Reader {
    /// Returns a script's sums over the active chain; zeros for one that was never seen.
    pub async fn script_stats(&mut self, hash: &[u8; 32]) -> Result<ScriptStats, StoreError> {
        // The last row of each part has the part's sums.
        let rows = query(
            "SELECT history.tx_count, funded_count, funded_sat, spent_count, spent_sat
             FROM parts CROSS JOIN history
             WHERE history.part = parts.id AND history.script = $1
                 AND history.tx_id = (SELECT max(last.tx_id) FROM history AS last
                                    WHERE last.part = parts.id AND last.script = $1)",
        )
        .bind(HashPrefix::of(hash))
        .fetch_all(&mut self.tx)
        .await?;
        let mut sums = ScriptStats::default();
        for row in &rows {
            sums = sums.plus(stats(row)?);
        }
        Ok(sums)
    }

    /// Returns a script by its hash, if it was ever paid to on the active chain.
    pub async fn script(&mut self, hash: &[u8; 32]) -> Result<Option<Script>, StoreError> {
        // What touched it first has paid to it.
        let rows = query(
            "SELECT outputs.script FROM outputs WHERE tx_id =
                 (SELECT min(first_id) FROM (
                      SELECT (SELECT min(tx_id) FROM history WHERE part = parts.id AND script = $1) AS first_id FROM parts) AS firsts)",
        )
        .bind(HashPrefix::of(hash))
        .fetch_all(&mut self.tx)
        .await?;
        for row in &rows {
            let script: &[u8] = row.try_get("script")?;
            if sha256(script) == *hash {
                return Ok(Some(Script::new(script.to_vec())));
            }
        }
        Ok(None)
    }

    /// Returns whether a hash has only its first half in common with that of a known script. The other reads would take
    /// it for that script.
    pub async fn is_mistyped_script(&mut self, hash: &[u8; 32]) -> Result<bool, StoreError> {
        Ok(self.first_use(hash).await?.is_some() && self.script(hash).await?.is_none())
    }

    /// Lists a script's transactions before a place in the chain, the newest first.
    pub async fn script_history(
        &mut self,
        hash: &[u8; 32],
        before: Option<TxNumber>,
        limit: u32,
    ) -> Result<Vec<HistoryRow>, StoreError> {
        const HISTORY: FirstRows = FirstRows {
            table: "history",
            columns: "tx_id, funded_sat, spent_sat",
            condition: "script = $2 AND tx_id < $3",
            order: "tx_id DESC",
        };
        // One more row than is wanted: a row has sums, and what its transaction did is the difference to
        // the row before it in the same part.
        let rows = HISTORY
            .query(&self.tx, i64::from(limit) + 1)
            .bind(HashPrefix::of(hash))
            .bind(before.map_or(i64::MAX, TxNumber::column))
            .fetch_all(&mut self.tx)
            .await?;
        let mut history = Vec::with_capacity(rows.len());
        for (index, row) in rows.iter().enumerate().take(limit as usize) {
            let part: i64 = row.try_get("part")?;
            let earlier = match rows.get(index + 1) {
                Some(earlier) if earlier.try_get::<i64>("part")? == part => Some(earlier),
                _ => None,
            };
            let change = |column| {
                let before: i64 = earlier.map_or(Ok(0), |row| row.try_get(column))?;
                Ok::<i64, StoreError>(row.try_get::<i64>(column)? - before)
            };
            history.push(HistoryRow {
                number: TxNumber::from_column(row.try_get("tx_id")?),
                funded_sat: change("funded_sat")?,
                spent_sat: change("spent_sat")?,
            });
        }
        Ok(history)
    }

    /// Finds the first transaction that touched a script.
    pub(crate) async fn first_use(
        &mut self,
        hash: &[u8; 32],
    ) -> Result<Option<TxNumber>, StoreError> {
        let sql = "SELECT min(first_id) FROM (
                       SELECT (SELECT min(tx_id) FROM history WHERE part = parts.id AND script = $1) AS first_id FROM parts) AS firsts";
        let row = query(sql).bind(HashPrefix::of(hash));
        let row = row.fetch_optional(&mut self.tx).await?;
        let first = row.map(|row| row.get::<Option<i64>>(0)).transpose()?;
        Ok(first.flatten().map(TxNumber::from_column))
    }

    /// Returns whether a transaction is in a script's history.
    pub(crate) async fn is_in_history(
        &mut self,
        hash: &[u8; 32],
        number: TxNumber,
    ) -> Result<bool, StoreError> {
        let row = query(
            "SELECT 1 FROM parts CROSS JOIN history
             WHERE history.part = parts.id AND history.script = $1 AND history.tx_id = $2",
        )
        .bind(HashPrefix::of(hash))
        .bind(number.column())
        .fetch_optional(&mut self.tx)
        .await?;
        Ok(row.is_some())
    }

    /// Lists a script's unspent outputs, the oldest first.
    pub async fn unspent(
        &mut self,
        hash: &[u8; 32],
        limit: u32,
    ) -> Result<Vec<UnspentRow>, StoreError> {
        self.unspent_from(hash, (TxNumber::new(0, 0), 0), limit)
            .await
    }

    /// The same from an output on.
    pub async fn unspent_from(
        &mut self,
        hash: &[u8; 32],
        (number, vout): (TxNumber, u32),
        limit: u32,
    ) -> Result<Vec<UnspentRow>, StoreError> {
        const UNSPENT: FirstRows = FirstRows {
            table: "unspent",
            columns: UNSPENT_COLUMNS,
            condition: "script = $2 AND (tx_id, vout) >= ($3, $4)",
            order: "tx_id, vout",
        };
        let rows = UNSPENT
            .query(&self.tx, limit.into())
            .bind(HashPrefix::of(hash))
            .bind(number)
            .bind(vout)
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter().map(unspent).collect()
    }

    /// Lists a script's unspent outputs before one of them, the newest first.
    pub(crate) async fn unspent_before(
        &mut self,
        hash: &[u8; 32],
        before: Option<(TxNumber, u32)>,
        limit: u32,
    ) -> Result<Vec<UnspentRow>, StoreError> {
        const UNSPENT: FirstRows = FirstRows {
            table: "unspent",
            columns: UNSPENT_COLUMNS,
            condition: "script = $2 AND (tx_id, vout) < ($3, $4)",
            order: "tx_id DESC, vout DESC",
        };
        let (number, vout) = before.map_or((i64::MAX, 0), |(number, vout)| (number.column(), vout));
        let rows = UNSPENT
            .query(&self.tx, limit.into())
            .bind(HashPrefix::of(hash))
            .bind(number)
            .bind(vout)
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter().map(unspent).collect()
    }
}
