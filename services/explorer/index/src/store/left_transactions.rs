//! Transactions that left the mempool unconfirmed. The node forgets them, so the explorer stores them.

use std::sync::Arc;

use synod_primitives::{OutPoint, Transaction, TxOut, Txid, encode};

use super::bulk::{Bulk, last_of_each};
use super::query::query;
use super::value::{Row, bytes_column};
use super::{Reader, StoreError, WriteTx};
use crate::pool::PoolEntry;

/// How many are kept, and how many bytes of them.
const MAX_LEFT: usize = 5_000;
const MAX_BYTES: i64 = 64_000_000;

/// A transaction that left, without its bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeftTransaction {
    /// Grows with each one that leaves.
    pub id: i64,
    pub txid: Txid,
    /// Unix seconds at which it was seen first, and at which it left.
    pub seen_at: i64,
    pub left_at: i64,
    pub fee_sat: i64,
    pub vsize: i64,
}

fn left(row: &Row) -> Result<LeftTransaction, StoreError> {
    Ok(LeftTransaction {
        id: row.try_get("id")?,
        txid: Txid::from_bytes(bytes_column(row, "left_transactions", "txid")?),
        seen_at: row.try_get("seen_at")?,
        left_at: row.try_get("left_at")?,
        fee_sat: row.try_get("fee_sat")?,
        vsize: row.try_get("vsize")?,
    })
}

impl WriteTx<'_> {
    /// Keeps transactions that left at a time in Unix seconds, and forgets the oldest for them.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn keep_left(&self, left: &[Arc<PoolEntry>], now: i64) -> Result<(), StoreError> {
        if left.is_empty() {
            return Ok(());
        }
        let newest = &left[left.len().saturating_sub(MAX_LEFT)..];
        let newest = last_of_each(newest, |entry| entry.transaction.txid());
        self.delete_left(&newest)?;
        self.insert_left(&newest, now)?;
        let most = i64::try_from(MAX_LEFT).unwrap_or(i64::MAX);
        let last = self.tx.first(
            "SELECT max(id) FROM (
                 SELECT id, row_number() OVER newest AS place, sum(size) OVER newest AS bytes
                 FROM left_transactions WINDOW newest AS (ORDER BY id DESC)) AS kept
             WHERE place > $1 OR bytes > $2",
            &[most.into(), MAX_BYTES.into()],
            |row| row.get::<Option<i64>>(0),
        )?;
        if let Some(last) = last.flatten() {
            let last = [last.into()];
            let sql = "DELETE FROM lost_terms WHERE left_id BETWEEN 1 AND $1";
            self.tx.run(sql, &last)?;
            self.tx
                .run("DELETE FROM left_inputs WHERE left_id <= $1", &last)?;
            self.tx
                .run("DELETE FROM left_transactions WHERE id <= $1", &last)?;
        }
        Ok(())
    }

    fn insert_left(&self, entries: &[&Arc<PoolEntry>], now: i64) -> Result<(), StoreError> {
        const INPUTS: Bulk = Bulk {
            head: "WITH given (txid, vout, spender) AS (",
            tail: ") INSERT INTO left_inputs (txid, vout, left_id) SELECT given.txid, vout, id
                   FROM given CROSS JOIN left_transactions WHERE left_transactions.txid = spender",
        };
        let rows = entries.iter().map(|entry| {
            let mut prevouts = Vec::new();
            for output in &entry.prevouts {
                output.encode_into(&mut prevouts);
            }
            let size = entry.transaction.raw().len() + prevouts.len();
            [
                entry.transaction.txid().into(),
                i64::try_from(size).unwrap_or(i64::MAX).into(),
                entry.seen_at.into(),
                now.into(),
                entry.fee_sat.into(),
                i64::try_from(entry.vsize()).unwrap_or(i64::MAX).into(),
                entry.transaction.raw()[..].into(),
                prevouts.into(),
            ]
        });
        let sql = "INSERT INTO left_transactions (txid, size, seen_at, left_at, fee_sat, vsize, raw, prevouts)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        let rows = entries.iter().flat_map(|entry| {
            let spender = entry.transaction.txid();
            let spent = entry.transaction.inputs().iter().map(|input| input.prevout);
            spent.map(move |OutPoint { txid, vout }| [txid.into(), vout.into(), spender.into()])
        });
        self.tx.run_bulk(&INPUTS, rows)?;
        self.insert_left_terms(&Vec::from_iter(entries.iter().map(|it| &it.transaction)))
    }

    /// Deletes the records of transactions that left before and came back.
    fn delete_left(&self, entries: &[&Arc<PoolEntry>]) -> Result<(), StoreError> {
        const INPUTS: Bulk = Bulk {
            head: "DELETE FROM left_inputs WHERE left_id IN (SELECT id FROM left_transactions WHERE txid IN (",
            tail: "))",
        };
        const TERMS: Bulk = Bulk {
            head: "DELETE FROM lost_terms WHERE left_id IN (SELECT id FROM left_transactions WHERE txid IN (",
            tail: "))",
        };
        const TRANSACTIONS: Bulk = Bulk {
            head: "DELETE FROM left_transactions WHERE txid IN (",
            tail: ")",
        };
        for statement in [&INPUTS, &TERMS, &TRANSACTIONS] {
            let txids = entries
                .iter()
                .map(|entry| [entry.transaction.txid().into()]);
            self.tx.run_bulk(statement, txids)?;
        }
        Ok(())
    }
}

impl Reader {
    /// Finds a transaction that left, with its bytes and what its inputs spend.
    pub(crate) async fn left_transaction(
        &mut self,
        txid: Txid,
    ) -> Result<Option<(LeftTransaction, Transaction, Vec<TxOut>)>, StoreError> {
        let row = query(
            "SELECT id, txid, seen_at, left_at, fee_sat, vsize, raw, prevouts
             FROM left_transactions WHERE txid = $1",
        )
        .bind(&txid.as_bytes()[..])
        .fetch_optional(&mut self.tx)
        .await?;
        let Some(row) = row else { return Ok(None) };
        let raw: Vec<u8> = row.try_get("raw")?;
        let prevouts: Vec<u8> = row.try_get("prevouts")?;
        let bad = |column| StoreError::bad_row("left_transactions", column, txid);
        let transaction = Transaction::decode(&raw.into()).map_err(|_| bad("raw"))?;
        let prevouts = prevouts.into();
        let mut reader = encode::Reader::new(&prevouts);
        let inputs = transaction.inputs().iter();
        let prevouts: Result<_, _> = inputs.map(|_| TxOut::read(&mut reader)).collect();
        let prevouts = prevouts.map_err(|_| bad("prevouts"))?;
        Ok(Some((left(&row)?, transaction, prevouts)))
    }

    /// Lists the ids of those that left last, the newest first.
    pub(crate) async fn last_left(&mut self, limit: u32) -> Result<Vec<Txid>, StoreError> {
        let sql = "SELECT txid FROM left_transactions ORDER BY id DESC LIMIT $1";
        let rows = query(sql).bind(limit).fetch_all(&mut self.tx).await?;
        let txid = |row| bytes_column(row, "left_transactions", "txid").map(Txid::from_bytes);
        rows.iter().map(txid).collect()
    }

    /// Lists those that left and spent one of some outputs, the first to leave first.
    pub(crate) async fn left_spenders(
        &mut self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<LeftTransaction>, StoreError> {
        const SPENDERS: Bulk = Bulk {
            head: "WITH asked (txid, vout) AS (",
            tail: ") SELECT DISTINCT id, left_transactions.txid, seen_at, left_at, fee_sat, vsize
                   FROM asked CROSS JOIN left_inputs CROSS JOIN left_transactions
                   WHERE left_inputs.txid = asked.txid AND left_inputs.vout = asked.vout
                       AND left_transactions.id = left_inputs.left_id",
        };
        let rows = SPENDERS
            .fetch(&mut self.tx, outpoints, |outpoint| {
                [outpoint.txid.as_bytes()[..].into(), outpoint.vout.into()]
            })
            .await?;
        let mut found: Vec<LeftTransaction> = rows.iter().map(left).collect::<Result<_, _>>()?;
        found.sort_unstable_by_key(|left| left.id);
        found.dedup_by_key(|left| left.id);
        Ok(found)
    }
}
