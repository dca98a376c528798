//! `synod-node snapshot write`: writes the coins at a block into a file.

use std::collections::VecDeque;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use synod_ledger::{Coin, MuHash};
use synod_node_core::{CoinsFlush, EngineStart, Node};
use synod_primitives::{BlockHash, Height, OutPoint};
use synod_sqlite::{Reader, StoreError};

use super::format::{FileHeader, Writer};
use crate::app::open_node;
use crate::config::NodeConfig;
use crate::tools::check_database_exists;
use crate::tools::new_file::check_free;

/// Headers that are read at once.
const HEADERS_PER_READ: u32 = 2000;

/// Writes a snapshot of a stopped node; returns its header. It is taken at the tip, and under proof
/// of stake at the last final block.
///
/// # Errors
/// There is no database, no block is final yet, or the file exists or cannot be written.
pub async fn run(config: &NodeConfig, file: &Path) -> Result<FileHeader> {
    check_database_exists(config)?;
    check_free(file)?;
    let spec = config.spec()?;
    let (node, reader, maintenance) = open_node(config, &spec).await?;
    let found = tokio::task::spawn_blocking(move || SnapshotPoint::of(node));
    let point = found.await.context("writing the coins")??;
    let written = write(&reader, file, point, spec.chain_id().0).await;
    reader.close().await;
    maintenance.close().await?;
    written
}

/// The block of a snapshot, and the difference between its coins and those in the database.
struct SnapshotPoint {
    height: Height,
    hash: BlockHash,
    engine: Option<EngineStart>,
    coins: CoinsFlush,
}

impl SnapshotPoint {
    /// Writes all coins into the database, and finds the block of the snapshot.
    fn of(mut node: Node) -> Result<Self> {
        node.flush()?;
        node.sync()?;
        let view = node.view();
        let engine = node.chain().engine_start();
        ensure!(
            engine.is_some() || !node.chain().engine().has_finality(),
            "no block is final yet, or no new one since a reindex, and a snapshot under the engine {} needs a final one",
            node.chain().engine().name()
        );
        let (height, hash) = engine.as_ref().map_or((view.height, view.hash), |it| {
            (it.block.height, it.block.hash)
        });
        Ok(Self {
            height,
            hash,
            engine,
            coins: node.chain_mut().rewind_coins_to(height)?,
        })
    }
}

async fn write(
    reader: &Reader,
    file: &Path,
    point: SnapshotPoint,
    chain_id: [u8; 32],
) -> Result<FileHeader> {
    let state = point.engine.as_ref().map(|it| &it.state);
    let mut writer = Writer::create(file, state)?;
    write_headers(reader, &mut writer, &point).await?;
    let mut coins = CoinWriter {
        muhash: MuHash::new(),
        count: 0,
        inserts: point.coins.inserts.into(),
        deletes: point.coins.deletes,
        writer,
    };
    reader
        .scan_coins(|outpoint, bytes| coins.pass(&outpoint, bytes))
        .await?;
    coins.write_restored_before(None)?;
    let header = FileHeader {
        chain_id,
        height: point.height,
        hash: point.hash,
        coins: coins.count,
        muhash: coins.muhash.finalize(),
        engine_state: state.map(|it| synod_primitives::sha256(it)),
    };
    coins.writer.finish(&header)?;
    Ok(header)
}

async fn write_headers(reader: &Reader, writer: &mut Writer, point: &SnapshotPoint) -> Result<()> {
    let mut next = Height(1);
    while next <= point.height {
        let left = point.height.0 - next.0 + 1;
        let limit = left.min(HEADERS_PER_READ) as usize;
        let hashes = reader.active_chain(next, limit).await?;
        for (header, proof) in reader.headers_with_proofs(&hashes).await? {
            ensure!(
                point.engine.is_none() || !proof.is_empty(),
                "the proof of the header at height {next} is missing"
            );
            writer.header(&header, &proof)?;
            next = next.next();
        }
    }
    Ok(())
}

/// Writes the coins of the database into the file, and undoes the changes of later blocks.
struct CoinWriter {
    muhash: MuHash,
    count: u64,
    /// Coins that later blocks have spent, sorted.
    inserts: VecDeque<(OutPoint, Coin)>,
    /// Coins that later blocks have created, sorted.
    deletes: Vec<OutPoint>,
    writer: Writer,
}

impl CoinWriter {
    /// Writes the next coin of the database, unless a later block has created it.
    fn pass(&mut self, outpoint: &OutPoint, bytes: &[u8]) -> Result<(), StoreError> {
        self.write_restored_before(Some(outpoint))?;
        let is_replaced = self.inserts.front().is_some_and(|(at, _)| at == outpoint);
        if is_replaced || self.deletes.binary_search(outpoint).is_ok() {
            return Ok(());
        }
        let coin = Coin::decode(bytes).map_err(|error| StoreError::Corrupt {
            table: "coins",
            key: outpoint.to_string(),
            what: error.to_string(),
        })?;
        self.put(outpoint, &coin, bytes)
    }

    /// Writes the restored coins that come before `next`, or all that are left.
    fn write_restored_before(&mut self, next: Option<&OutPoint>) -> Result<(), StoreError> {
        let is_below = |(at, _): &mut (OutPoint, Coin)| next.is_none_or(|next| *at < *next);
        while let Some((outpoint, coin)) = self.inserts.pop_front_if(is_below) {
            self.put(&outpoint, &coin, &coin.encode())?;
        }
        Ok(())
    }

    fn put(&mut self, outpoint: &OutPoint, coin: &Coin, bytes: &[u8]) -> Result<(), StoreError> {
        self.muhash.insert_coin(outpoint, coin);
        self.count += 1;
        Ok(self.writer.coin(outpoint, bytes)?)
    }
}
