//! Reading transactions of the active chain.

use std::collections::HashMap;

use bytes::Bytes;
use synod_primitives::{Transaction, Txid};

use super::bulk::Bulk;
use super::query::query;
use super::value::{Row, bytes_column};
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// A transaction of the active chain.
#[derive(Clone, Debug)]
pub struct StoredTransaction {
    pub number: TxNumber,
    pub fee_sat: i64,
    pub transaction: Transaction,
}

pub(super) fn stored(row: &Row) -> Result<StoredTransaction, StoreError> {
    let number = TxNumber::from_column(row.try_get("id")?);
    let raw: Vec<u8> = row.try_get("raw")?;
    let txid = bytes_column(row, "transactions", "txid")?;
    let transaction = Transaction::decode(&Bytes::from(raw))
        .ok()
        .filter(|transaction| *transaction.txid().as_bytes() == txid)
        .ok_or_else(|| StoreError::bad_row("transactions", "raw", number.column()))?;
    Ok(StoredTransaction {
        number,
        fee_sat: row.try_get("fee_sat")?,
        transaction,
    })
}

impl Reader {
    /// Finds a transaction of the active chain.
    pub async fn transaction(
        &mut self,
        txid: Txid,
    ) -> Result<Option<StoredTransaction>, StoreError> {
        let row = query(
            "SELECT transactions.id, transactions.txid, fee_sat, raw
             FROM parts CROSS JOIN tx_keys CROSS JOIN transactions
             WHERE tx_keys.part = parts.id AND tx_keys.head = $1
                 AND transactions.id = tx_keys.tx_id AND transactions.txid = $2
             ORDER BY parts.id DESC, tx_keys.tx_id DESC LIMIT 1",
        )
        .bind(HashPrefix::of_txid(txid))
        .bind(&txid.as_bytes()[..])
        .fetch_optional(&mut self.tx)
        .await?;
        row.as_ref().map(stored).transpose()
    }

    /// Finds the place of a transaction without reading it.
    pub(crate) async fn number_of(&mut self, txid: Txid) -> Result<Option<TxNumber>, StoreError> {
        let row = query(
            "SELECT tx_keys.tx_id FROM parts CROSS JOIN tx_keys CROSS JOIN transactions
             WHERE tx_keys.part = parts.id AND tx_keys.head = $1
                 AND transactions.id = tx_keys.tx_id AND transactions.txid = $2
             ORDER BY parts.id DESC, tx_keys.tx_id DESC LIMIT 1",
        )
        .bind(HashPrefix::of_txid(txid))
        .bind(&txid.as_bytes()[..])
        .fetch_optional(&mut self.tx)
        .await?;
        Ok(row
            .map(|row| row.try_get("tx_id"))
            .transpose()?
            .map(TxNumber::from_column))
    }

    /// Returns the ids of transactions of the active chain by their places.
    pub async fn txids(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<HashMap<TxNumber, Txid>, StoreError> {
        const TXIDS: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail: ") SELECT transactions.id, txid FROM asked CROSS JOIN transactions
                   WHERE transactions.id = asked.id",
        };
        let rows = TXIDS
            .fetch(&mut self.tx, numbers, |number| [number.column().into()])
            .await?;
        let txid = |row: &Row| {
            let txid = Txid::from_bytes(bytes_column(row, "transactions", "txid")?);
            Ok((TxNumber::from_column(row.try_get("id")?), txid))
        };
        rows.iter().map(txid).collect()
    }

    /// Lists a block's transactions from a position on.
    pub async fn block_transactions(
        &mut self,
        height: u32,
        from: u32,
        limit: u32,
    ) -> Result<Vec<StoredTransaction>, StoreError> {
        let start = TxNumber::new(height, 0).column();
        let rows = query(
            "SELECT id, txid, fee_sat, raw FROM transactions
             WHERE id >= $1 AND id < $2 ORDER BY id LIMIT $3",
        )
        .bind(start + i64::from(from))
        .bind(start + (1 << 20))
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        rows.iter().map(stored).collect()
    }

    /// Reads the transactions with some numbers, in their order; numbers that are not there are
    /// left out.
    pub async fn transactions(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<Vec<StoredTransaction>, StoreError> {
        const BY_NUMBER: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail: ") SELECT transactions.id, txid, fee_sat, raw FROM asked CROSS JOIN transactions
                   WHERE transactions.id = asked.id",
        };
        let rows = BY_NUMBER
            .fetch(&mut self.tx, numbers, |number| [number.column().into()])
            .await?;
        let mut found: Vec<StoredTransaction> =
            rows.iter().map(stored).collect::<Result<_, _>>()?;
        let order: HashMap<TxNumber, usize> = numbers.iter().copied().zip(0..).collect();
        found.sort_by_cached_key(|row| order.get(&row.number).copied());
        Ok(found)
    }

    /// Lists the last transactions of the active chain that are no coinbases, the newest first.
    pub(crate) async fn latest_payments(
        &mut self,
        limit: u32,
    ) -> Result<Vec<StoredTransaction>, StoreError> {
        let all = TxNumber::new(0, 0)..TxNumber::new(u32::MAX, 0);
        let numbers = self.candidates(None, all, limit).await?;
        self.transactions(&numbers).await
    }
}
