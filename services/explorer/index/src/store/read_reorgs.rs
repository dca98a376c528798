//! Reading the log of reorganizations.

use std::ops::Range;

use synod_primitives::{BlockHash, Txid, Work};

use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{Reader, StoreError};

/// A reorganization that the explorer saw.
#[derive(Clone, Debug)]
pub struct ReorgRecord {
    /// Its id.
    pub id: i64,
    /// Unix seconds.
    pub time: i64,
    /// The last block that both branches have.
    pub fork_height: u32,
    /// Blocks taken off the active chain.
    pub depth: u32,
    /// The tip before.
    pub old_tip: BlockHash,
    /// Its height.
    pub old_height: u32,
    /// The work up to it.
    pub old_work: Work,
    /// The tip afterwards.
    pub new_tip: BlockHash,
    /// Its height.
    pub new_height: u32,
    /// The work up to it.
    pub new_work: Work,
    /// Transactions taken off, coinbases apart.
    pub dropped: u32,
    /// The explorer moved to a node that has another branch; no node need have reorganized.
    pub is_node_change: bool,
}

/// A block that is not on the active chain any more.
#[derive(Clone, Copy, Debug)]
pub struct StaleRef {
    /// The block's hash.
    pub hash: BlockHash,
    /// The block's height.
    pub height: u32,
    /// The reorganization that took it off.
    pub reorg: i64,
}

/// A transaction that a reorganization took off the active chain.
#[derive(Clone, Copy, Debug)]
pub struct Dropped {
    /// Its id.
    pub txid: Txid,
    /// The stale block that holds it.
    pub block: BlockHash,
}

fn record(row: &Row) -> Result<ReorgRecord, StoreError> {
    let hash = |column| bytes_column(row, "reorgs", column);
    Ok(ReorgRecord {
        id: row.try_get("id")?,
        time: row.try_get("time")?,
        fork_height: number_column(row, "reorgs", "fork_height")?,
        depth: number_column(row, "reorgs", "depth")?,
        old_tip: BlockHash::from_bytes(hash("old_tip")?),
        old_height: number_column(row, "reorgs", "old_height")?,
        old_work: Work::from_be_bytes(hash("old_work")?),
        new_tip: BlockHash::from_bytes(hash("new_tip")?),
        new_height: number_column(row, "reorgs", "new_height")?,
        new_work: Work::from_be_bytes(hash("new_work")?),
        dropped: number_column(row, "reorgs", "dropped")?,
        is_node_change: row.try_get::<i64>("is_node_change")? != 0,
    })
}

fn dropped(row: &Row) -> Result<Dropped, StoreError> {
    Ok(Dropped {
        txid: Txid::from_bytes(bytes_column(row, "dropped_transactions", "txid")?),
        block: BlockHash::from_bytes(bytes_column(row, "dropped_transactions", "block")?),
    })
}

impl Reader {
    /// Lists reorganizations before an id, the newest first.
    pub async fn reorgs(
        &mut self,
        before: Option<i64>,
        limit: u32,
    ) -> Result<Vec<ReorgRecord>, StoreError> {
        self.reorgs_in(0..i64::MAX, before, limit).await
    }

    /// Lists the [`reorgs`](Self::reorgs) that were seen in a period of Unix seconds.
    pub async fn reorgs_in(
        &mut self,
        period: Range<i64>,
        before: Option<i64>,
        limit: u32,
    ) -> Result<Vec<ReorgRecord>, StoreError> {
        let rows = query(
            "SELECT id, time, fork_height, depth, old_tip, old_height, old_work, new_tip,
             new_height, new_work, dropped, is_node_change FROM reorgs
             WHERE id < $1 AND time >= $2 AND time < $3 ORDER BY id DESC LIMIT $4",
        )
        .bind(before.unwrap_or(i64::MAX))
        .bind(period.start)
        .bind(period.end)
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        rows.iter().map(record).collect()
    }

    /// Lists the blocks that were taken off by some of the last reorganizations, by their height.
    pub async fn stale_since(
        &mut self,
        reorg: i64,
        limit: u32,
    ) -> Result<Vec<StaleRef>, StoreError> {
        let sql = "SELECT hash, height, reorg_id FROM stale_blocks WHERE reorg_id >= $1
                   ORDER BY reorg_id DESC, height LIMIT $2";
        let rows = query(sql).bind(reorg).bind(limit);
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| {
                Ok(StaleRef {
                    hash: BlockHash::from_bytes(bytes_column(row, "stale_blocks", "hash")?),
                    height: number_column(row, "stale_blocks", "height")?,
                    reorg: row.try_get("reorg_id")?,
                })
            })
            .collect()
    }

    /// Lists the transactions that a reorganization took off, up to `limit` after some.
    pub async fn dropped_by(
        &mut self,
        reorg: i64,
        after: u32,
        limit: u32,
    ) -> Result<Vec<Dropped>, StoreError> {
        let rows = query(
            "SELECT txid, block FROM dropped_transactions
             WHERE reorg_id = $1 AND position >= $2 ORDER BY position LIMIT $3",
        )
        .bind(reorg)
        .bind(after)
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        rows.iter().map(dropped).collect()
    }

    /// Finds the last time that a transaction, or the coinbase of a block, was taken off the active chain.
    pub async fn last_drop(&mut self, txid: Txid) -> Result<Option<Dropped>, StoreError> {
        let row = query(
            "SELECT txid, block FROM (
                 SELECT reorg_id, txid, block FROM dropped_transactions WHERE txid = $1
                 UNION ALL
                 SELECT reorg_id, coinbase, hash FROM stale_blocks WHERE coinbase = $1) AS dropped
             ORDER BY reorg_id DESC LIMIT 1",
        )
        .bind(&txid.as_bytes()[..])
        .fetch_optional(&mut self.tx)
        .await?;
        row.as_ref().map(dropped).transpose()
    }
}
