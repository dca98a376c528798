//! `synod-node run --reindex`: rebuilds the database from the stored blocks.
//!
//! A new database is built next to the old one and replaces it when it is complete. If the process
//! is killed before, the next `--reindex` continues.

use std::path::Path;

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{Input, Millis};
use synod_node_core::{Durability, Node};
use synod_primitives::Header;
use synod_sqlite::{Maintenance, REINDEX_DIRECTORY, Salvage, install_rebuilt};
use tokio::runtime::Handle;

use super::{network, recover};
use crate::app::{identity_of, open_node};
use crate::clock;
use crate::config::NodeConfig;
use crate::peers::find_member_key;

/// Blocks that are read and submitted together.
const BATCH_BLOCKS: u32 = 128;
/// The batches between two WAL checkpoints and progress messages.
const BATCHES_PER_CHECKPOINT: u64 = 16;

/// The result of a rebuild.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ReindexReport {
    /// Blocks that were read.
    pub read: u64,
    /// Blocks that are damaged.
    pub damaged: u64,
    /// Blocks that break a rule, or whose ancestors are missing.
    pub refused: u64,
    /// The height of the new chain.
    pub height: u32,
}

/// Rebuilds the database in the data directory from the blocks that it holds.
///
/// # Errors
/// There is no database, or it is in use or of another network; its old blocks were pruned; no
/// block connects; a member's votes cannot be read; the disk is full or broken.
/// The old database stays unchanged.
pub async fn run(config: &NodeConfig) -> Result<ReindexReport> {
    let spec = config.spec()?;
    let stored = network::of_directory(&config.data).await.ok().flatten();
    let mut old = Salvage::open(&config.data, &identity_of(&spec)).await?;
    if let (Some(stored), Some(tip)) = (stored, old.height()) {
        recover::check_adoption(&stored.recoveries, &spec.recoveries, tip)?;
    }
    if old.pruned_below().0 > 0 {
        bail!(
            "the blocks below height {} were pruned, so nothing can be rebuilt from what is \
             left: move {} away and let the node fetch the chain again",
            old.pruned_below(),
            config.data.display()
        );
    }
    let engine_records = load_engine_records(&mut old, &config.data, &spec).await?;
    let before = old.height();
    let built = config.data.join(REINDEX_DIRECTORY);
    let inner = NodeConfig {
        data: built.clone(),
        ..config.clone()
    };
    let (mut node, reader, maintenance) = open_node(&inner, &spec).await?;
    // These blocks were accepted before.
    node.chain_mut().trust_stored_chain();
    node.notify_engine(Millis(clock::now_ms()), Input::TrustBlocks)?;
    tracing::info!(
        height = node.view().height.0,
        "rebuilding from the stored blocks"
    );
    let runtime = Handle::current();
    let work = tokio::task::spawn_blocking(move || {
        let mut rebuild = Rebuild {
            node,
            maintenance,
            runtime,
            report: ReindexReport::default(),
        };
        let done = rebuild.submit_all(&mut old, engine_records.as_ref());
        (done, rebuild, old)
    });
    let (done, rebuild, old) = work.await.context("rebuilding")?;
    let Rebuild {
        node,
        maintenance,
        report,
        ..
    } = rebuild;
    tokio::task::spawn_blocking(move || drop(node)).await?;
    reader.close().await;
    // The directory stays locked until the last handle is dropped.
    drop(reader);
    maintenance.close().await?;
    old.close().await?;
    done?;
    finish(&config.data, &built, report, before.map(|it| it.0)).await
}

/// Reads the records with the voting state. Only a node that does not vote as a member may continue without them.
async fn load_engine_records(
    old: &mut Salvage,
    data: &Path,
    spec: &ChainSpec,
) -> Result<Option<Bytes>> {
    let error = match old.engine_records().await {
        Ok(records) => return Ok(records),
        Err(error) => error,
    };
    if spec.consensus.engine.kind().has_members && find_member_key(data)?.is_some() {
        bail!(
            "this member's votes cannot be read ({error}); move member.key out of {}, reindex again, \
             and replace the key by a membership change",
            data.display()
        );
    }
    tracing::warn!(%error, "the consensus engine's records cannot be read; rebuilding without them");
    Ok(None)
}

async fn finish(
    data: &Path,
    built: &Path,
    report: ReindexReport,
    before: Option<u32>,
) -> Result<ReindexReport> {
    if report.height == 0 && before != Some(0) {
        bail!(
            "none of the {} stored blocks connects to the genesis block; the old database stays",
            report.read
        );
    }
    install_rebuilt(data, built).await?;
    if let Some(lost) = before.and_then(|before| before.checked_sub(report.height))
        && lost > 0
    {
        tracing::warn!(
            blocks = lost,
            "the end of the chain could not be rebuilt; it will be downloaded from peers"
        );
    }
    tracing::info!(
        blocks = report.read,
        damaged = report.damaged,
        refused = report.refused,
        height = report.height,
        "the database is rebuilt"
    );
    Ok(report)
}

struct Rebuild {
    node: Node,
    maintenance: Maintenance,
    runtime: Handle,
    report: ReindexReport,
}

impl Rebuild {
    /// Submits all blocks in the order in which their headers arrived, so that parents come before
    /// children.
    fn submit_all(&mut self, old: &mut Salvage, engine_records: Option<&Bytes>) -> Result<()> {
        let mut after = 0;
        for batch in 1.. {
            let blocks = self
                .runtime
                .block_on(old.stored_blocks(after, BATCH_BLOCKS))?;
            let Some((last, _)) = blocks.last() else {
                break;
            };
            after = *last;
            let mut raws = Vec::with_capacity(blocks.len());
            for (_, block) in blocks {
                match block {
                    Ok(raw) => raws.push(raw),
                    Err(error) => {
                        self.report.damaged += 1;
                        tracing::warn!(%error, "a block cannot be read");
                    }
                }
            }
            self.submit(raws)?;
            if batch % BATCHES_PER_CHECKPOINT == 0 {
                self.runtime.block_on(self.maintenance.checkpoint())?;
                tracing::info!(height = self.node.view().height.0, "rebuilding");
            }
        }
        // Correctness: a resumed rebuild copies them again, because the node may have voted in between.
        if let Some(records) = engine_records {
            self.node.chain_mut().import_voting_state(records)?;
        }
        self.node.flush()?;
        self.runtime.block_on(self.maintenance.checkpoint())?;
        self.report.height = self.node.view().height.0;
        Ok(())
    }

    fn submit(&mut self, mut raws: Vec<Bytes>) -> Result<()> {
        self.report.read += raws.len() as u64;
        // An interrupted rebuild may have left some of them.
        raws.retain(|raw| !self.knows(raw));
        let verdicts = self
            .node
            .submit_blocks(&raws, clock::now(), Durability::Deferred)?;
        drop(self.node.take_events());
        for refusal in verdicts.into_iter().filter_map(Result::err) {
            self.report.refused += 1;
            tracing::warn!(%refusal, "a stored block was refused");
        }
        Ok(())
    }

    fn knows(&self, raw: &Bytes) -> bool {
        let Some(header) = raw.first_chunk().map(Header::decode) else {
            return false;
        };
        // A failed read fails the next commit.
        self.node.chain().has_block(header.block_hash()) == Ok(true)
    }
}
