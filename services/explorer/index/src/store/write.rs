//! Writing connected blocks.
//!
//! Rows with random keys are sorted first and go into the newest partition ("part") of the index, so each batch touches
//! few pages, and mostly the same ones.

use std::collections::HashMap;

use synod_primitives::OutPoint;

use super::block_totals::STRIDE;
use super::bulk::Bulk;
use super::read_scripts::stats;
use super::value::{Row, bytes_column};
use super::writer::Part;
use super::{HashPrefix, ScriptStats, StoreError, TxNumber, UnspentOutput, WriteTx};
use crate::index::{Batch, HistoryRow};

impl WriteTx<'_> {
    /// Adds a batch of blocks on top of the active chain.
    ///
    /// # Errors
    /// The database failed, or an input spends what is not there.
    pub(crate) fn connect(&mut self, mut batch: Batch) -> Result<(), StoreError> {
        let Some(last_height) = batch.blocks.last().map(|block| block.height) else {
            return Ok(());
        };
        let outputs = self.find_spent(&batch.external_spends())?;
        batch.resolve(&outputs)?;
        let part = self.next_part(last_height, batch.transactions.len())?;
        self.write_blocks(&batch)?;
        self.write_transactions(part, &batch)?;
        self.write_outputs(&batch)?;
        self.write_addresses(part, &batch)?;
        self.write_spends(part, &batch)?;
        self.write_unspent(part, &batch)?;
        self.write_history(part, &batch.take_history())?;
        self.note_recent(part, &batch);
        self.write_references(&batch.references)?;
        self.write_stake(&batch.stake)?;
        if batch
            .blocks
            .iter()
            .any(|it| it.height.is_multiple_of(STRIDE))
        {
            self.complete_totals()?;
        }
        self.apply_payloads(batch.payloads)
    }

    /// Notes which outputs are the newest that nothing spends.
    fn note_recent(&mut self, part: i64, batch: &Batch) {
        let spent = batch.spent.iter().map(|(outpoint, _)| *outpoint);
        self.changes.spent.extend(spent);
        let unspent = batch.outputs.iter().filter(|row| !row.is_spent);
        let made = unspent.map(|row| {
            let output = UnspentOutput {
                part,
                number: row.number,
                value_sat: row.value_sat,
                script: row.hash,
            };
            (row.outpoint, output)
        });
        self.changes.made.extend(made);
    }

    /// Finds the part that the next blocks go to, and notes that they do.
    fn next_part(&mut self, last_height: u32, transactions: usize) -> Result<i64, StoreError> {
        let (id, tx_count) = match self.parts.first() {
            Some(part) if part.tx_count < self.part_transactions => (part.id, part.tx_count),
            Some(part) => (part.id + 1, 0),
            None => (1, 0),
        };
        let added = u32::try_from(transactions).unwrap_or(u32::MAX);
        let part = Part {
            id,
            last_height,
            tx_count: tx_count.saturating_add(added),
        };
        self.tx.run(
            "INSERT INTO parts (id, last_height, tx_count) VALUES ($1, $2, $3) ON CONFLICT (id)
             DO UPDATE SET last_height = excluded.last_height, tx_count = excluded.tx_count",
            &[
                part.id.into(),
                part.last_height.into(),
                part.tx_count.into(),
            ],
        )?;
        if self.is_shared() && self.parts.first().is_none_or(|newest| newest.id != id) {
            // Speed: PostgreSQL assumes that a table without statistics has over a thousand rows. It would then scan whole
            // indexes instead of looking into each part.
            self.tx.run_script("ANALYZE parts")?;
        }
        self.parts.retain(|known| known.id != id);
        self.parts.insert(0, part);
        Ok(id)
    }

    fn write_blocks(&self, batch: &Batch) -> Result<(), StoreError> {
        let rows = batch.blocks.iter().map(|row| {
            [
                row.height.into(),
                row.hash.as_bytes()[..].into(),
                row.header.encode().to_vec().into(),
                row.median_time.into(),
                row.tx_count.into(),
                row.size.into(),
                row.weight.into(),
                row.fees_sat.into(),
                row.output_sat.into(),
                row.chainwork.to_be_bytes().to_vec().into(),
                row.seen_at.into(),
                row.rates.column().into(),
            ]
        });
        let sql = "INSERT INTO blocks (height, hash, header, median_time, tx_count, size, weight,
             fees_sat, output_sat, chainwork, seen_at, rates)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    fn write_transactions(&self, part: i64, batch: &Batch) -> Result<(), StoreError> {
        let rows = batch.transactions.iter().map(|row| {
            [
                row.number.into(),
                row.txid.as_bytes()[..].into(),
                row.fee_sat.into(),
                row.raw[..].into(),
            ]
        });
        let sql = "INSERT INTO transactions (id, txid, fee_sat, raw)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        let rows = batch.transactions.iter();
        let mut txids: Vec<(HashPrefix, TxNumber)> = rows
            .map(|row| (HashPrefix::of_txid(row.txid), row.number))
            .collect();
        txids.sort_unstable();
        let rows = txids
            .iter()
            .map(|(txid, number)| [part.into(), txid.column().into(), (*number).into()]);
        let sql = "INSERT INTO tx_keys (part, head, tx_id)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    fn write_outputs(&self, batch: &Batch) -> Result<(), StoreError> {
        let rows = batch.outputs.iter().map(|row| {
            [
                row.number.into(),
                row.vout.into(),
                row.value_sat.into(),
                row.script.as_bytes().into(),
            ]
        });
        let sql = "INSERT INTO outputs (tx_id, vout, value_sat, script)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    fn write_spends(&self, part: i64, batch: &Batch) -> Result<(), StoreError> {
        let rows = batch.spends.iter().map(|row| {
            let (by, vin) = row.by;
            [
                part.into(),
                row.number.into(),
                row.vout.into(),
                by.into(),
                vin.into(),
            ]
        });
        let sql = "INSERT INTO spends (part, tx_id, vout, spent_by, spent_vin)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    /// Takes out what the batch spends of earlier blocks, and adds what it leaves unspent.
    fn write_unspent(&self, part: i64, batch: &Batch) -> Result<(), StoreError> {
        let spent = batch.spent.iter().map(|(outpoint, spent)| {
            let place = (spent.number, outpoint.vout);
            (spent.part, &spent.script, place)
        });
        if self.remove_unspent(spent)? != batch.spent.len() as u64 {
            let height = batch.blocks.first().map_or(0, |block| block.height);
            return Err(StoreError::DoubleSpend { height });
        }
        let mut unspent: Vec<_> = batch.outputs.iter().filter(|row| !row.is_spent).collect();
        unspent.sort_unstable_by_key(|row| (row.hash, row.number, row.vout));
        let unspent = unspent.into_iter().map(|row| {
            let place = (row.number, row.vout);
            ((part, &row.hash, place), row.value_sat)
        });
        self.add_unspent(unspent)
    }

    /// Reads the totals that a part has so far for the scripts of some sorted rows, and what coinbases paid of them.
    fn last_sums(
        &self,
        part: i64,
        history: &[HistoryRow],
    ) -> Result<HashMap<HashPrefix, (ScriptStats, i64)>, StoreError> {
        const LAST: Bulk = Bulk {
            head: "WITH asked (part, script) AS (",
            tail: ") SELECT history.script, tx_count, funded_count, funded_sat, spent_count, spent_sat, mined_sat
                   FROM asked CROSS JOIN history
                   WHERE history.part = asked.part AND history.script = asked.script
                       AND history.tx_id = (SELECT max(last.tx_id) FROM history AS last
                                            WHERE last.part = asked.part AND last.script = asked.script)",
        };
        let scripts = history.chunk_by(|a, b| a.script == b.script);
        let scripts = scripts.map(|rows| [part.into(), rows[0].script.column().into()]);
        let rows = self.tx.run_bulk(&LAST, scripts)?.rows;
        let sums = |row: &Row| {
            let sums = (stats(row)?, row.try_get::<i64>("mined_sat")?);
            Ok((bytes_column(row, "history", "script")?.into(), sums))
        };
        rows.iter().map(sums).collect()
    }

    fn write_history(&self, part: i64, history: &[HistoryRow]) -> Result<(), StoreError> {
        let last = self.last_sums(part, history)?;
        let mut sums: Option<(HashPrefix, (ScriptStats, i64))> = None;
        let rows = history.iter().map(|row| {
            let (before, mut mined_sat) = match sums {
                Some((script, sums)) if script == row.script => sums,
                _ => last.get(&row.script).copied().unwrap_or_default(),
            };
            let now = before.plus(row.sums);
            if row.number.position() == 0 {
                mined_sat += row.sums.funded_sat;
            }
            sums = Some((row.script, (now, mined_sat)));
            [
                part.into(),
                row.script.column().into(),
                row.number.into(),
                now.tx_count.into(),
                now.funded_count.into(),
                now.funded_sat.into(),
                now.spent_count.into(),
                now.spent_sat.into(),
                mined_sat.into(),
            ]
        });
        let sql = "INSERT INTO history (part, script, tx_id, tx_count, funded_count, funded_sat,
             spent_count, spent_sat, mined_sat)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    /// Lists outputs among those that nothing spends, with their values in satoshis.
    pub(super) fn add_unspent<'p>(
        &self,
        outputs: impl Iterator<Item = (OutputKey<'p>, i64)>,
    ) -> Result<(), StoreError> {
        let rows = outputs.map(|((part, script, (number, vout)), value_sat)| {
            [
                part.into(),
                script.column().into(),
                number.into(),
                vout.into(),
                value_sat.into(),
            ]
        });
        let sql = "INSERT INTO unspent (part, script, tx_id, vout, value_sat)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        Ok(())
    }

    /// Deletes unspent outputs; returns how many of them existed.
    pub(super) fn remove_unspent<'p>(
        &self,
        outputs: impl Iterator<Item = OutputKey<'p>>,
    ) -> Result<u64, StoreError> {
        let rows = outputs.map(|(part, script, (number, vout))| {
            [
                part.into(),
                script.column().into(),
                number.into(),
                vout.into(),
            ]
        });
        const DELETE: Bulk = Bulk {
            head: "WITH given (part, script, tx_id, vout) AS (",
            tail: ") DELETE FROM unspent WHERE (part, script, tx_id, vout) IN (SELECT * FROM given)",
        };
        Ok(self.tx.run_bulk(&DELETE, rows)?.changed)
    }
}

/// The key of an unspent output: its part, the hash of its script, its transaction and its index there.
pub(super) type OutputKey<'p> = (i64, &'p HashPrefix, (TxNumber, u32));

/// An output that a batch spends and an earlier one made.
pub(crate) type SpentOutput = (OutPoint, UnspentOutput);
