//! `synod-node import`: imports blocks from Bitcoin Core's files, with full script checks.

mod importer;
mod rejected;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use synod_api::HashHex;
use synod_api::import::ImportReport;
use synod_blockfile::BlockFiles;
use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::{Input, Millis};
use synod_ledger::chain_id_script;
use synod_node_core::Node;
use synod_primitives::Block;
use synod_sqlite::Maintenance;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::{MissedTickBehavior, interval};

use crate::app::open_node;
use crate::chain::block_preparer::BlockPreparer;
use crate::clock;
use crate::config::NodeConfig;
use importer::{BlockImporter, Counts, header_of};

/// Blocks that are checked before anything is opened; the first one of a chain is among them.
const FIRST_BLOCKS: usize = 16;
/// The bytes of blocks per coin that they leave, roughly.
const BYTES_PER_COIN: u64 = 200;
/// How often the write-ahead log is flushed to disk meanwhile, so that the sync at the end has
/// little left to write.
const WRITE_BACK_EVERY: Duration = Duration::from_millis(100);

/// The result of an import.
#[derive(Clone, PartialEq, Debug)]
pub struct Imported {
    /// What was imported; it stays, whatever is wrong with the rest.
    pub report: ImportReport,
    /// Why a part of the file is not on the chain; empty if all of it is.
    pub faults: Vec<String>,
}

/// Imports a file or a directory of `blk*.dat`.
///
/// # Errors
/// The file has no block of this network, the data directory cannot be used, or storage failed.
pub async fn run(config: NodeConfig, file: &Path) -> Result<Imported> {
    let spec = config.spec()?;
    let files = BlockFiles::find(file)?;
    check_beginning(&files, &spec)?;
    let (mut node, reader, maintenance) = open_node(&config, &spec).await?;
    // An operator who imports a file trusts its chain.
    node.chain_mut().trust_stored_chain();
    node.notify_engine(Millis(clock::now_ms()), Input::TrustBlocks)?;
    let work = tokio::task::spawn_blocking(move || import(node, &files));
    let (imported, node) = write_back_while(&maintenance, work)
        .await
        .context("importing")??;
    drop(node);
    reader.close().await;
    maintenance.close().await?;
    Ok(imported)
}

/// Checks the first blocks, so that a file of another network creates no database.
fn check_beginning(files: &BlockFiles, spec: &ChainSpec) -> Result<()> {
    let mut blocks = files.clone().read();
    let mut has_any = false;
    for block in blocks.by_ref().take(FIRST_BLOCKS) {
        let raw = block?.raw;
        has_any = true;
        let parent = header_of(&raw).map(|it| it.previous_block_hash);
        if parent == Some(genesis_block().hash())
            && let Ok(block) = Block::decode(&raw)
        {
            ensure!(
                chain_id_of(&block) == spec.chain_id_output().map(|it| it.0),
                "the file holds the blocks of another network than {}: name theirs with --network, \
                 and a data directory of its own",
                spec.name
            );
        }
    }
    if !has_any {
        let faults = blocks.faults()?;
        let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
        bail!("{}", faults.join("; "));
    }
    Ok(())
}

/// Returns the chain id in the first block of a network, if it has one.
fn chain_id_of(block: &Block) -> Option<[u8; 32]> {
    let pattern = chain_id_script(&[0; 32]);
    let (prefix, _) = pattern.as_bytes().split_last_chunk::<32>()?;
    let outputs = block.transactions().first()?.outputs().iter();
    let mut ids = outputs.filter_map(|it| it.script_pubkey.as_bytes().strip_prefix(prefix));
    ids.find_map(|id| id.try_into().ok())
}

/// Waits for the import; meanwhile flushes the write-ahead log to disk.
async fn write_back_while<T>(
    maintenance: &Maintenance,
    mut work: JoinHandle<T>,
) -> Result<T, JoinError> {
    let mut write_backs = interval(WRITE_BACK_EVERY);
    write_backs.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            done = &mut work => return done,
            _ = write_backs.tick() => {
                if let Err(error) = maintenance.write_back().await {
                    tracing::warn!(%error, "flushing the WAL failed");
                }
            }
        }
    }
}

/// Imports all files; returns the node as well.
fn import(mut node: Node, files: &BlockFiles) -> Result<(Imported, Node)> {
    let clock = Stopwatch::start();
    let expected = usize::try_from(files.total_bytes() / BYTES_PER_COIN).unwrap_or(usize::MAX);
    node.chain_mut().reserve_coins(expected);
    let preparer = BlockPreparer::of(&node);
    let done = BlockImporter::new(node.bulk_import(), preparer).import_all(files)?;
    node.sync()?;
    let elapsed = clock.started.elapsed();
    tracing::info!(
        cpu_seconds = (cpu_time() - clock.cpu_before).as_secs_f64(),
        "all blocks are on disk; writing the coins"
    );
    // This saves the next start from replaying blocks. The import is durable without it.
    node.flush()?;
    let mut faults = done.faults;
    let has_gained = done.counts.blocks > 0;
    faults.extend(done.rejected.reason(node.chain(), has_gained));
    let report = report(&done.counts, &node, elapsed);
    Ok((Imported { report, faults }, node))
}

fn report(counts: &Counts, node: &Node, elapsed: Duration) -> ImportReport {
    let seconds = elapsed.as_secs_f64();
    let view = node.view();
    ImportReport {
        blocks: counts.blocks,
        transactions: counts.transactions,
        inputs: counts.inputs,
        seconds,
        inputs_per_second: counts.inputs as f64 / seconds.max(f64::EPSILON),
        peak_rss_bytes: peak_rss_bytes(),
        height: view.height.0,
        best_block_hash: HashHex::from_internal(view.hash.to_bytes()),
    }
}

/// When the import started.
struct Stopwatch {
    started: Instant,
    /// The CPU time that the process had used by then.
    cpu_before: Duration,
}

impl Stopwatch {
    fn start() -> Self {
        Self {
            started: Instant::now(),
            cpu_before: cpu_time(),
        }
    }
}

/// Returns the CPU time of all threads of this process.
fn cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or(0))
}

/// Returns the peak resident memory of this process; 0 if the system does not report it.
fn peak_rss_bytes() -> u64 {
    let status = synod_input::read_text("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kilobytes = line.and_then(|it| it.split_whitespace().next()?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}
