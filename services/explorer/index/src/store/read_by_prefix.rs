//! Finds blocks, transactions, scripts and stakers by a part of their displayed hash.

use synod_api::KeyHashHex;
use synod_primitives::{BlockHash, Txid};

use super::query::query;
use super::stake_read::key_hash;
use super::value::bytes_column;
use super::{HashPrefix, Reader, StoreError, TxNumber};
use crate::stake::Staker;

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

    /// Lists active and stale blocks whose hash is written with some bytes last.
    pub(crate) async fn blocks_ending_with(
        &mut self,
        tail: &[u8],
        limit: u32,
    ) -> Result<Vec<BlockHash>, StoreError> {
        let start: Vec<u8> = tail.iter().rev().copied().collect();
        let rows = query(
            "SELECT hash FROM blocks WHERE hash BETWEEN $1 AND $2
             UNION ALL SELECT hash FROM stale_blocks WHERE hash BETWEEN $1 AND $2 LIMIT $3",
        )
        .bind(start.as_slice())
        .bind([&start[..], &[u8::MAX; 32]].concat())
        .bind(limit)
        .fetch_all(&mut self.tx)
        .await?;
        let hash = |row| Ok(BlockHash::from_bytes(bytes_column(row, "blocks", "hash")?));
        rows.iter().map(hash).collect()
    }

    /// Lists up to `limit` scripts of each part whose hash begins with some bytes, each with one of its transactions.
    pub(crate) async fn scripts_beginning_with(
        &mut self,
        head: &[u8],
        limit: usize,
    ) -> Result<Vec<(HashPrefix, TxNumber)>, StoreError> {
        let sql = "SELECT script, tx_id FROM history WHERE part = $1 AND script BETWEEN $2 AND $3
                   ORDER BY script LIMIT 1";
        let ([least, greatest], mut found) = (HashPrefix::around(head), Vec::new());
        for part in self.parts_from(0).await? {
            let mut from = least.column().to_vec();
            for _ in 0..limit {
                let statement = query(sql).bind(part.id).bind(from).bind(greatest);
                let Some(row) = statement.fetch_optional(&mut self.tx).await? else {
                    break;
                };
                let script: [u8; 16] = bytes_column(&row, "history", "script")?;
                found.push((script.into(), TxNumber::from_column(row.get(1)?)));
                // Skips the other rows of this script.
                from = [&script[..], &[0]].concat();
            }
        }
        Ok(found)
    }

    /// Lists up to `limit` validators, and as many owners, whose hash begins with some bytes.
    pub(crate) async fn stakers_beginning_with(
        &mut self,
        head: &[u8],
        limit: usize,
    ) -> Result<Vec<Staker>, StoreError> {
        const VALIDATORS: &str = "SELECT delegate AS hash FROM stake_events
                                  WHERE delegate BETWEEN $1 AND $2 ORDER BY delegate LIMIT 1";
        const OWNERS: &str = "SELECT owner AS hash FROM stake_events
                              WHERE owner BETWEEN $1 AND $2 ORDER BY owner LIMIT 1";
        let (greatest, mut found) = ([head, &[u8::MAX; 20]].concat(), Vec::new());
        for (sql, is_owner) in [(VALIDATORS, false), (OWNERS, true)] {
            let mut from = head.to_vec();
            for _ in 0..limit {
                let statement = query(sql).bind(from).bind(greatest.as_slice());
                let Some(row) = statement.fetch_optional(&mut self.tx).await? else {
                    break;
                };
                let hash = key_hash(&row, "hash")?;
                from = [&hash.to_bytes()[..], &[0]].concat();
                if is_owner {
                    found.push(Staker::Owner(hash));
                } else if hash != KeyHashHex::from_bytes([0; 20]) {
                    found.push(Staker::Validator(hash));
                }
            }
        }
        Ok(found)
    }
}
