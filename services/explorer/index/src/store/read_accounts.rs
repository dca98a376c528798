//! Reads the activity and the recent coinbase outputs of many scripts at once.

use synod_primitives::Txid;

use super::bulk::Bulk;
use super::read_scripts::stats;
use super::value::{Row, bytes_column, number_column};
use super::{HashPrefix, Reader, ScriptStats, StoreError, TxNumber, UnspentRow};

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Adds up the counts and sums of distinct scripts before a position. A transaction counts once for each script.
    pub(crate) async fn activity_before(
        &mut self,
        scripts: &[[u8; 32]],
        end: TxNumber,
    ) -> Result<ScriptStats, StoreError> {
        const SUMS: Bulk = Bulk {
            head: "WITH asked (script, end_id) AS (",
            tail: ") SELECT history.tx_count, funded_count, funded_sat, spent_count, spent_sat
                   FROM asked CROSS JOIN parts CROSS JOIN history
                   WHERE history.part = parts.id AND history.script = asked.script
                       AND history.tx_id = (SELECT max(last.tx_id) FROM history AS last
                           WHERE last.part = parts.id AND last.script = asked.script AND last.tx_id < asked.end_id)",
        };
        let bind = |script| [HashPrefix::of(script).into(), end.into()];
        let mut sums = ScriptStats::default();
        for row in SUMS.fetch(&mut self.tx, scripts, bind).await? {
            sums = sums.plus(stats(&row)?);
        }
        Ok(sums)
    }

    /// Lists the unspent coinbase outputs of distinct scripts from a height on.
    pub(crate) async fn unspent_coinbases(
        &mut self,
        scripts: &[[u8; 32]],
        height: u32,
    ) -> Result<Vec<UnspentRow>, StoreError> {
        const COINS: Bulk = Bulk {
            head: "WITH asked (part, script, first_id) AS (",
            tail: ") SELECT unspent.tx_id, vout, value_sat, txid FROM asked CROSS JOIN unspent CROSS JOIN transactions
                   WHERE unspent.part = asked.part AND unspent.script = asked.script AND unspent.tx_id >= first_id
                       AND (unspent.tx_id & 1048575) = 0 AND transactions.id = unspent.tx_id",
        };
        let (first, mut rows) = (TxNumber::new(height, 0), Vec::new());
        for part in self.parts_from(height).await? {
            let bind = |script| [part.id.into(), HashPrefix::of(script).into(), first.into()];
            rows.extend(COINS.fetch(&mut self.tx, scripts, bind).await?);
        }
        let coin = |row: &Row| {
            Ok(UnspentRow {
                number: TxNumber::from_column(row.try_get("tx_id")?),
                txid: Txid::from_bytes(bytes_column(row, "transactions", "txid")?),
                vout: number_column(row, "unspent", "vout")?,
                value_sat: row.try_get("value_sat")?,
            })
        };
        rows.iter().map(coin).collect()
    }
}
