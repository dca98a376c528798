//! The payment references and the timestamps of the active chain.

use std::ops::Range;

use synod_primitives::{Script, Transaction};

use super::bulk::Bulk;
use super::query::query;
use super::read_transactions::stored;
use super::value::Row;
use super::{Reader, StoreError, TxNumber, WriteTx};
use crate::terms;

/// The reference of an output, or the encoded hash that it publishes.
#[derive(Debug)]
pub(crate) struct ReferenceRow {
    number: TxNumber,
    vout: u32,
    reference: Vec<u8>,
}

impl ReferenceRow {
    pub(crate) fn of(transaction: &Transaction, number: TxNumber) -> Vec<Self> {
        let row = |(vout, reference): (usize, Vec<u8>)| {
            Some(Self {
                number,
                vout: u32::try_from(vout).ok()?,
                reference,
            })
        };
        let references = terms::references(transaction).into_iter();
        let references = references.map(|(vout, it)| (vout, it.as_str().as_bytes().to_vec()));
        let timestamp = terms::timestamp(transaction)
            .map(|(vout, hash)| (vout, terms::encode_timestamp(&hash)));
        references.chain(timestamp).filter_map(row).collect()
    }
}

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    pub(super) fn write_references(&self, rows: &[ReferenceRow]) -> Result<(), StoreError> {
        const INSERT: Bulk = Bulk {
            head: "INSERT INTO payment_references (tx_id, vout, reference)",
            tail: "ON CONFLICT DO NOTHING",
        };
        let rows = rows.iter().map(|row| {
            let reference = row.reference.as_slice();
            [row.number.into(), row.vout.into(), reference.into()]
        });
        self.tx.run_bulk(&INSERT, rows)?;
        Ok(())
    }

    /// Deletes the references from a height on.
    pub(super) fn undo_references(&self, height: u32) -> Result<(), StoreError> {
        let sql = "DELETE FROM payment_references WHERE tx_id >= $1";
        self.tx.run(sql, &[TxNumber::new(height, 0).into()])?;
        Ok(())
    }

    /// Stores the next references in blocks that an earlier release indexed; returns whether there were any.
    pub(super) fn apply_reference_backlog(&self) -> Result<bool, StoreError> {
        let sql = "SELECT id, txid, fee_sat, raw FROM reference_backlog CROSS JOIN transactions
                   WHERE transactions.id = reference_backlog.tx_id ORDER BY reference_backlog.tx_id LIMIT 256";
        let found = self.tx.rows(sql, &[], stored)?;
        let Some(last) = found.last() else {
            return Ok(false);
        };
        let rows = found
            .iter()
            .flat_map(|it| ReferenceRow::of(&it.transaction, it.number));
        self.write_references(&Vec::from_iter(rows))?;
        let sql = "DELETE FROM reference_backlog WHERE tx_id <= $1";
        self.tx.run(sql, &[last.number.into()])?;
        Ok(true)
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Lists the transactions in a range that have a reference, the newest first.
    pub(crate) async fn with_reference(
        &mut self,
        reference: &[u8],
        range: Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<TxNumber>, StoreError> {
        let rows = query(
            "SELECT DISTINCT tx_id FROM payment_references
             WHERE reference = $1 AND tx_id >= $2 AND tx_id < $3 ORDER BY tx_id DESC LIMIT $4",
        )
        .bind(reference)
        .bind(range.start)
        .bind(range.end)
        .bind(limit)
        .fetch_all(&mut self.tx)
        .await?;
        let number = |row: &Row| row.get(0).map(TxNumber::from_column);
        rows.iter().map(number).collect()
    }

    /// Lists the references of some transactions with the scripts that they are for, in the order of the outputs.
    pub(crate) async fn references_of(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<Vec<(TxNumber, Script, String)>, StoreError> {
        const REFERENCES: Bulk = Bulk {
            head: "WITH asked (tx_id) AS (",
            tail: ") SELECT own.tx_id, outputs.script, own.reference
                   FROM asked CROSS JOIN payment_references AS own CROSS JOIN outputs
                   WHERE own.tx_id = asked.tx_id AND outputs.tx_id = own.tx_id AND outputs.vout = own.vout
                   ORDER BY own.tx_id, own.vout",
        };
        let rows = REFERENCES
            .fetch(&mut self.tx, numbers, |number| [(*number).into()])
            .await?;
        let reference = |row: &Row| {
            let number: i64 = row.get(0)?;
            let text = String::from_utf8(row.get(2)?)
                .map_err(|_| StoreError::bad_row("payment_references", "reference", number))?;
            let script = Script::new(row.get::<Vec<u8>>(1)?);
            Ok((TxNumber::from_column(number), script, text))
        };
        rows.iter().map(reference).collect()
    }
}
