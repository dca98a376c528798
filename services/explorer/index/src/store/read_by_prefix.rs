//! Finds blocks and transactions by a prefix of their displayed hash.

use synod_primitives::{BlockHash, Txid};

use super::query::query;
use super::value::bytes_column;
use super::{HashPrefix, Reader, StoreError};

impl Reader {
    /// Lists blocks of the active chain whose hash is written with some bytes first; there are at least three.
    pub async fn blocks_beginning_with(
        &mut self,
        head: &[u8],
        limit: u32,
    ) -> Result<Vec<BlockHash>, StoreError> {
        // Hashes are written from their end.
        let end: Vec<u8> = head.iter().rev().copied().collect();
        let rows = query(
            "SELECT hash FROM blocks WHERE substr(hash, 30, 3) = $1
             AND substr(hash, 33 - length($2)) = $2 LIMIT $3",
        )
        .bind(&end[end.len().saturating_sub(3)..])
        .bind(end.as_slice())
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        let hash = |row| Ok(BlockHash::from_bytes(bytes_column(row, "blocks", "hash")?));
        rows.iter().map(hash).collect()
    }

    /// Lists transactions of the active chain whose id is written with some bytes first, of which 16 are compared.
    pub async fn transactions_beginning_with(
        &mut self,
        head: &[u8],
        limit: u32,
    ) -> Result<Vec<Txid>, StoreError> {
        let [least, greatest] = HashPrefix::around(head);
        let rows = query(
            "SELECT transactions.txid FROM parts CROSS JOIN tx_keys CROSS JOIN transactions
             WHERE tx_keys.part = parts.id AND tx_keys.head BETWEEN $1 AND $2
                 AND transactions.id = tx_keys.tx_id LIMIT $3",
        )
        .bind(least)
        .bind(greatest)
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        let txid = |row| Ok(Txid::from_bytes(bytes_column(row, "transactions", "txid")?));
        rows.iter().map(txid).collect()
    }
}
