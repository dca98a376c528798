//! Exports the chain to Parquet files, for tools such as DuckDB and Spark.
//!
//! Each table is a folder with a folder for each 10,000 blocks, named as Hive names partitions:
//! `transactions/first_height=20000/part-0.parquet`. Heights, ids and values are columns as well, so that every file can be
//! read on its own. An export comes from one snapshot of the index.

mod table_writer;
mod tables;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use synod_api::records::WriteOutcome;
use synod_explorer_index::kv::payload_of;
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Store;
use synod_records::Payload;
use synod_service::outln;

use self::table_writer::partition_folder;
use self::tables::Tables;

/// Blocks of one partition.
const PARTITION: u32 = 10_000;
/// Blocks that are looked up at once.
const STRIDE: u32 = 100;
const NO_RECORDS: &str =
    "cannot read the records of the index; if an earlier release wrote it, start the explorer once";

/// Exports the chain.
#[derive(clap::Args, Debug)]
pub(crate) struct Export {
    /// Data directory of the explorer, which may be running.
    #[arg(long, value_name = "DIR", default_value = ".synod/explorer")]
    data: PathBuf,
    /// PostgreSQL connection string of the index, such as postgres://user@host/name; a read-only role or a replica
    /// suffices [default: SQLite in the data directory].
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    /// Output directory; existing partitions are overwritten.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Start at the 10,000-block partition that contains this height.
    #[arg(long, value_name = "HEIGHT", default_value_t = 0)]
    from: u32,
    /// Add the column `reference` to the outputs; use it for all partitions of a directory or for none.
    #[arg(long)]
    references: bool,
}

impl Export {
    /// Writes the files.
    ///
    /// # Errors
    /// There is no index, or a file cannot be written.
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let file = self.data.join("explorer.sqlite");
        let store = match &self.database {
            Some(url) => Store::read_server(url).await?,
            None if matches!(file.try_exists(), Ok(false)) => {
                // Where `synod up` keeps the index.
                let inner = ["explorer", "ephemeral-network/explorer"].map(|it| self.data.join(it));
                let advice = match inner.iter().find(|it| it.join("explorer.sqlite").exists()) {
                    Some(inner) => format!("use --data {}", inner.display()),
                    None => "--data takes the explorer's data directory".to_owned(),
                };
                bail!(
                    "cannot read the index {}: there is no such file; {advice}",
                    file.display()
                );
            }
            None => Store::read_file(&file)
                .await
                .with_context(|| format!("cannot read the index {}", file.display()))?,
        };
        let mut reader = store.begin().await?;
        let Some(tip) = reader.tip().await? else {
            bail!("the index is empty");
        };
        let mut snapshot = Snapshot {
            tip,
            pool: PoolView::at(Some(tip)).into(),
            reader,
            state: String::new(),
        };
        let mut first = self.from.min(tip.height + PARTITION) / PARTITION * PARTITION;
        while first > 0 && is_outdated(&mut snapshot, &self.out, first - PARTITION).await? {
            first -= PARTITION;
        }
        Tables::remove_above(&self.out, tip.height)?;
        for first in (first..=tip.height).step_by(PARTITION as usize) {
            let last = tip.height.min(first + PARTITION - 1);
            write_partition(&mut snapshot, &self.out, (first, last), self.references).await?;
            outln!("blocks {first} to {last}");
        }
        drop(snapshot);
        store.close().await;
        Ok(())
    }
}

/// Returns whether an earlier export left a partition that is incomplete or ends in a block of another branch.
async fn is_outdated(snapshot: &mut Snapshot, out: &Path, first: u32) -> anyhow::Result<bool> {
    let path = partition_folder(&out.join(tables::BLOCKS_FOLDER), first).join(table_writer::FILE);
    if !path.exists() {
        return Ok(false);
    }
    // Exports of earlier releases have no records.
    if !partition_folder(&out.join(tables::RECORDS_FOLDER), first).exists() {
        return Ok(true);
    }
    let last = snapshot.reader.block_at(first + PARTITION - 1).await?;
    // A file that cannot be read is that of an interrupted export.
    Ok(last.is_none_or(|it| tables::last_block_hash(&path) != Some(it.hash.to_string())))
}

async fn write_partition(
    snapshot: &mut Snapshot,
    out: &Path,
    (first, last): (u32, u32),
    with_references: bool,
) -> anyhow::Result<()> {
    let mut tables = Tables::create(out, first, with_references)?;
    for from in (first..=last).step_by(STRIDE as usize) {
        let heights: Vec<u32> = (from..=last.min(from + STRIDE - 1)).collect();
        for record in snapshot.reader.blocks_at(&heights).await? {
            let views = snapshot.block_txs(&record, 0, u32::MAX).await?;
            tables.add(&record, &views)?;
            for (position, view) in views.iter().enumerate() {
                let Some(Payload::Batch { changes, .. }) = payload_of(&view.transaction) else {
                    continue;
                };
                let write = snapshot.kv_write(view.transaction.txid()).await;
                let write = write.context(NO_RECORDS)?.context(NO_RECORDS)?;
                if write.outcome == WriteOutcome::Applied {
                    tables.add_changes((&record, position), &write, changes)?;
                }
            }
        }
    }
    tables.close()
}
