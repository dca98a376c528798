//! Stored block audits.

use synod_primitives::{BlockHash, Txid};

use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{Reader, StoreError, WriteTx};
use crate::index::{Audit, MissingTx};

/// Bytes of a missing transaction: its id and three numbers.
const MISSING: usize = 32 + 3 * 8;

fn missing_bytes(missing: &[MissingTx]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(missing.len() * MISSING);
    for it in missing {
        bytes.extend_from_slice(it.txid.as_bytes());
        for number in [it.fee_sat, it.vsize, it.output_sat] {
            bytes.extend_from_slice(&number.to_le_bytes());
        }
    }
    bytes
}

fn missing_of(bytes: &[u8]) -> Vec<MissingTx> {
    let number = |bytes: &[u8], index: usize| {
        let mut number = [0; 8];
        number.copy_from_slice(&bytes[32 + 8 * index..40 + 8 * index]);
        i64::from_le_bytes(number)
    };
    let read = |bytes: &[u8]| {
        let mut txid = [0; 32];
        txid.copy_from_slice(&bytes[..32]);
        MissingTx {
            txid: Txid::from_bytes(txid),
            fee_sat: number(bytes, 0),
            vsize: number(bytes, 1),
            output_sat: number(bytes, 2),
        }
    };
    bytes.chunks_exact(MISSING).map(read).collect()
}

fn position_bytes(positions: &[u32]) -> Vec<u8> {
    positions.iter().flat_map(|it| it.to_le_bytes()).collect()
}

fn positions_of(bytes: &[u8]) -> Vec<u32> {
    let chunks = bytes.as_chunks::<4>().0.iter();
    chunks.map(|it| u32::from_le_bytes(*it)).collect()
}

impl WriteTx<'_> {
    /// Keeps an audit; the first one of a block stays.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn keep_audit(&self, audit: &Audit) -> Result<(), StoreError> {
        self.tx.run(
            "INSERT INTO audits (hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen)
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING",
            &[
                audit.hash.as_bytes()[..].into(),
                audit.height.into(),
                audit.expected_count.into(),
                audit.expected_weight.into(),
                audit.expected_fees_sat.into(),
                missing_bytes(&audit.missing).into(),
                position_bytes(&audit.early).into(),
                position_bytes(&audit.unseen).into(),
            ],
        )?;
        Ok(())
    }
}

fn audit(row: &Row) -> Result<Audit, StoreError> {
    Ok(Audit {
        hash: BlockHash::from_bytes(bytes_column(row, "audits", "hash")?),
        height: number_column(row, "audits", "height")?,
        expected_count: row.try_get("expected_count")?,
        expected_weight: row.try_get("expected_weight")?,
        expected_fees_sat: row.try_get("expected_fees")?,
        missing: missing_of(row.try_get("missing")?),
        early: positions_of(row.try_get("early")?),
        unseen: positions_of(row.try_get("unseen")?),
    })
}

impl Reader {
    /// Finds the audit of a block; there is none of blocks that were caught up on.
    pub async fn audit(&mut self, hash: BlockHash) -> Result<Option<Audit>, StoreError> {
        let sql = "SELECT hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen
                   FROM audits WHERE hash = $1";
        let row = query(sql).bind(&hash.as_bytes()[..]);
        let row = row.fetch_optional(&mut self.tx).await?;
        row.as_ref().map(audit).transpose()
    }

    /// Lists the newest audits at a height and below.
    ///
    /// Competing blocks at the last height may exceed `limit`, since the next page starts below that height.
    pub async fn audits_down_from(
        &mut self,
        height: u32,
        limit: u32,
    ) -> Result<Vec<Audit>, StoreError> {
        let sql = "SELECT hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen
                   FROM audits WHERE height <= $1 AND height >= (SELECT min(height) FROM
                       (SELECT height FROM audits WHERE height <= $1 ORDER BY height DESC LIMIT $2) AS page)
                   ORDER BY height DESC";
        let rows = query(sql).bind(height).bind(limit);
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter().map(audit).collect()
    }

    /// Divides the audits of the active chain from a height on into at most `steps`, and returns the one with the most
    /// missing, or else expected, transactions of each, the newest first.
    pub async fn worst_audits(&mut self, from: u32, steps: u32) -> Result<Vec<Audit>, StoreError> {
        self.take_turn().await?;
        let sql = "WITH stepped AS (
                       SELECT audits.*, ntile(CAST($2 AS INTEGER)) OVER (ORDER BY audits.height) AS step
                       FROM audits CROSS JOIN blocks
                       WHERE audits.height >= $1 AND blocks.height = audits.height AND blocks.hash = audits.hash),
                   ranked AS (
                       SELECT *, row_number() OVER (
                           PARTITION BY step ORDER BY length(missing) DESC, expected_count DESC, height DESC) AS place
                       FROM stepped)
                   SELECT hash, height, expected_count, expected_weight, expected_fees, missing, early, unseen
                   FROM ranked WHERE place = 1 ORDER BY height DESC";
        let rows = query(sql)
            .bind(from)
            .bind(steps)
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter().map(audit).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_read_back() {
        let tx = |tag, fee_sat| MissingTx {
            txid: Txid::from_bytes([tag; 32]),
            fee_sat,
            vsize: 141,
            output_sat: i64::MAX,
        };
        let missing = vec![tx(1, 0), tx(2, -1)];
        assert_eq!(missing_of(&missing_bytes(&missing)), missing);
        let positions = vec![1, 70_000];
        assert_eq!(positions_of(&position_bytes(&positions)), positions);
    }
}
