//! Reading blocks.

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, Header, Work};

use super::bulk::Bulk;
use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{FeeRates, Reader, StoreError, TxNumber};

/// The last block of the active chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tip {
    /// The block's height.
    pub height: u32,
    /// The block's hash.
    pub hash: BlockHash,
}

/// A block of the active chain or a stale one.
#[derive(Clone, Debug)]
pub struct BlockRecord {
    /// The block's height.
    pub height: u32,
    /// The block's hash.
    pub hash: BlockHash,
    /// Its header.
    pub header: Header,
    /// The median time of the last eleven blocks, in Unix seconds.
    pub median_time: u32,
    /// How many transactions.
    pub tx_count: u32,
    /// Bytes.
    pub size: u64,
    /// Weight units.
    pub weight: u64,
    /// The fees of all its transactions.
    pub fees_sat: i64,
    /// The sum of its outputs.
    pub output_sat: i64,
    /// The work of the chain up to it.
    pub chainwork: Work,
    /// When the explorer saw it arrive, in Unix seconds; `None` where it was catching up.
    pub seen_at: Option<i64>,
    /// Of its payments; `None` where it is not known.
    pub rates: Option<FeeRates>,
    /// Of a stale block: the reorganization that took it off, and its bytes.
    pub stale: Option<(i64, Block)>,
}

/// Completes a statement over the columns of `blocks`.
macro_rules! select_blocks {
    ($rest:literal) => {
        concat!(
            "SELECT height, hash, header, median_time, tx_count, size, weight, fees_sat, \
             output_sat, chainwork, seen_at, rates FROM blocks ",
            $rest
        )
    };
}

/// Appends the query for the last block to other statements.
macro_rules! select_tip {
    ($before:literal) => {
        concat!(
            $before,
            "SELECT height, hash FROM blocks ORDER BY height DESC LIMIT 1"
        )
    };
}

pub(super) fn record(row: &Row) -> Result<BlockRecord, StoreError> {
    let header: &[u8] = row.try_get("header")?;
    let height = number_column(row, "blocks", "height")?;
    let header = header
        .try_into()
        .map_err(|_| StoreError::bad_row("blocks", "header", height))?;
    Ok(BlockRecord {
        height,
        hash: BlockHash::from_bytes(bytes_column(row, "blocks", "hash")?),
        header: Header::decode(header),
        median_time: number_column(row, "blocks", "median_time")?,
        tx_count: number_column(row, "blocks", "tx_count")?,
        size: number_column(row, "blocks", "size")?,
        weight: number_column(row, "blocks", "weight")?,
        fees_sat: row.try_get("fees_sat")?,
        output_sat: row.try_get("output_sat")?,
        chainwork: Work::from_be_bytes(bytes_column(row, "blocks", "chainwork")?),
        seen_at: row.try_get("seen_at")?,
        rates: row
            .try_get::<Option<&[u8]>>("rates")?
            .and_then(FeeRates::from_column),
        stale: None,
    })
}

fn stale_record(row: &Row) -> Result<BlockRecord, StoreError> {
    let raw: Vec<u8> = row.try_get("raw")?;
    let hash = BlockHash::from_bytes(bytes_column(row, "stale_blocks", "hash")?);
    let block = Block::decode(&Bytes::from(raw))
        .ok()
        .filter(|block| block.hash() == hash)
        .ok_or_else(|| StoreError::bad_row("stale_blocks", "raw", hash))?;
    Ok(BlockRecord {
        height: number_column(row, "stale_blocks", "height")?,
        hash,
        header: *block.header(),
        median_time: number_column(row, "stale_blocks", "median_time")?,
        tx_count: u32::try_from(block.transactions().len()).unwrap_or(u32::MAX),
        size: block.size() as u64,
        weight: block.weight().0,
        fees_sat: row.try_get("fees_sat")?,
        output_sat: row.try_get("output_sat")?,
        chainwork: Work::from_be_bytes(bytes_column(row, "stale_blocks", "chainwork")?),
        seen_at: row.try_get("seen_at")?,
        rates: None,
        stale: Some((row.try_get("reorg_id")?, block)),
    })
}

impl Reader {
    /// Returns the last block; `None` while the index is empty.
    pub async fn tip(&mut self) -> Result<Option<Tip>, StoreError> {
        self.read_tip(select_tip!("")).await
    }

    /// Begins the transaction of an SQLite connection and returns the last block, in one call.
    pub(super) async fn begin_at_tip(&mut self) -> Result<Option<Tip>, StoreError> {
        self.read_tip(select_tip!("BEGIN; ")).await
    }

    async fn read_tip(&mut self, sql: &'static str) -> Result<Option<Tip>, StoreError> {
        let row = query(sql).fetch_optional(&mut self.tx).await?;
        row.map(|row| {
            Ok(Tip {
                height: number_column(&row, "blocks", "height")?,
                hash: BlockHash::from_bytes(bytes_column(&row, "blocks", "hash")?),
            })
        })
        .transpose()
    }

    /// Finds a block of the active chain by its height.
    pub async fn block_at(&mut self, height: u32) -> Result<Option<BlockRecord>, StoreError> {
        let row = query(select_blocks!("WHERE height = $1"))
            .bind(i64::from(height))
            .fetch_optional(&mut self.tx)
            .await?;
        row.as_ref().map(record).transpose()
    }

    /// Finds a block by its hash, stale ones too.
    pub async fn block(&mut self, hash: BlockHash) -> Result<Option<BlockRecord>, StoreError> {
        let row = query(select_blocks!("WHERE hash = $1"))
            .bind(&hash.as_bytes()[..])
            .fetch_optional(&mut self.tx)
            .await?;
        if let Some(row) = row {
            return record(&row).map(Some);
        }
        let row = query(
            "SELECT hash, height, median_time, fees_sat, output_sat, chainwork, seen_at,
             reorg_id, raw FROM stale_blocks WHERE hash = $1",
        )
        .bind(&hash.as_bytes()[..])
        .fetch_optional(&mut self.tx)
        .await?;
        row.as_ref().map(stale_record).transpose()
    }

    /// Lists the hash of the stale blocks at a height.
    pub async fn stale_at(&mut self, height: u32) -> Result<Vec<BlockHash>, StoreError> {
        let rows = query("SELECT hash FROM stale_blocks WHERE height = $1 ORDER BY reorg_id DESC")
            .bind(i64::from(height))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| bytes_column(row, "stale_blocks", "hash").map(BlockHash::from_bytes))
            .collect()
    }

    /// Lists up to `limit` blocks of the active chain from `height` down.
    pub async fn blocks_down_from(
        &mut self,
        height: u32,
        limit: u32,
    ) -> Result<Vec<BlockRecord>, StoreError> {
        let rows = query(select_blocks!(
            "WHERE height <= $1 ORDER BY height DESC LIMIT $2"
        ))
        .bind(i64::from(height))
        .bind(i64::from(limit))
        .fetch_all(&mut self.tx)
        .await?;
        rows.iter().map(record).collect()
    }

    /// Lists up to `limit` headers of the active chain from `height` up.
    pub async fn headers_from(
        &mut self,
        height: u32,
        limit: u32,
    ) -> Result<Vec<Header>, StoreError> {
        let rows = query("SELECT header FROM blocks WHERE height >= $1 ORDER BY height LIMIT $2")
            .bind(i64::from(height))
            .bind(i64::from(limit))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| Ok(Header::decode(&bytes_column(row, "blocks", "header")?)))
            .collect()
    }

    /// Returns the hash and time of the blocks at some heights of the active chain.
    pub async fn stamps(
        &mut self,
        heights: &[u32],
    ) -> Result<std::collections::HashMap<u32, (BlockHash, u32)>, StoreError> {
        const STAMPS: Bulk = Bulk {
            head: "WITH asked (height) AS (",
            tail: ") SELECT blocks.height, hash, header FROM asked CROSS JOIN blocks
                   WHERE blocks.height = asked.height",
        };
        let rows = STAMPS
            .fetch(&mut self.tx, heights, |height| [(*height).into()])
            .await?;
        let mut stamps = std::collections::HashMap::with_capacity(rows.len());
        for row in rows {
            let height = number_column(&row, "blocks", "height")?;
            let header: &[u8] = row.try_get("header")?;
            let header = header
                .try_into()
                .map_err(|_| StoreError::bad_row("blocks", "header", height))?;
            let hash = BlockHash::from_bytes(bytes_column(&row, "blocks", "hash")?);
            stamps.insert(height, (hash, Header::decode(header).time));
        }
        Ok(stamps)
    }

    /// Lists the ids of a block's transactions in its order.
    pub async fn block_txids(
        &mut self,
        height: u32,
    ) -> Result<Vec<synod_primitives::Txid>, StoreError> {
        let rows = query("SELECT txid FROM transactions WHERE id >= $1 AND id < $2 ORDER BY id")
            .bind(TxNumber::new(height, 0).column())
            .bind(TxNumber::new(height, 0).column() + (1 << 20))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| {
                bytes_column(row, "transactions", "txid").map(synod_primitives::Txid::from_bytes)
            })
            .collect()
    }
}
