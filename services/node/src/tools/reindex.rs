//! `synod-node run --reindex`: rebuilds the database from the stored blocks.
//!
//! A new database is built next to the old one and replaces it when it is complete. If the process
//! is killed before, the next `--reindex` continues. The old one is deleted only if all its blocks
//! and records were carried over.

mod finality;
mod gaps;
mod mined;
mod undecided;

use std::path::Path;

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{FinalBlock, Input, Millis};
use synod_node_core::{Chain, Node, Placement, PreparedBlock};
use synod_sqlite::{
    Maintenance, REINDEX_DIRECTORY, ReadOnlyStore, Reader, Salvage, install_rebuilt, keep_replaced,
};
use tokio::runtime::Handle;

use self::finality::AmendedFinalBlock;
use self::mined::FormerTerms;
use super::{network, recover};
use crate::amendments::first_difference;
use crate::app::checkpoints::check_salvaged_conflicts;
use crate::app::{identity_of, open_node};
use crate::clock;
use crate::config::NodeConfig;
use crate::peers::find_member_key;
use crate::stake::EVIDENCE_RECORD;

/// Blocks that are read and submitted together.
const BATCH_BLOCKS: u32 = 128;
/// The batches between two progress messages.
const BATCHES_PER_MESSAGE: u64 = 16;

/// The result of a rebuild.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ReindexReport {
    /// Blocks that were read.
    pub read: u64,
    /// Blocks that are damaged.
    pub damaged: u64,
    /// Blocks that break a rule, that were never decided, or whose ancestors are missing.
    pub refused: u64,
    /// Whether a block was refused although none of its ancestors is missing.
    pub has_invalid_block: bool,
    /// Blocks that were taken from another data directory.
    pub copied: usize,
    /// The height of the new chain.
    pub height: u32,
    /// Whether the end of the old chain is missing.
    pub is_truncated: bool,
    /// Whether votes or evidence could not be read.
    pub has_lost_records: bool,
}

impl ReindexReport {
    fn is_lossless(&self) -> bool {
        self.damaged + self.refused == 0 && !self.is_truncated && !self.has_lost_records
    }

    /// Returns a sentence for a refusal, if damage adds to its cause.
    fn repair_advice(&self) -> &'static str {
        if self.damaged > 0 {
            " Some blocks are also damaged; repair them under the former spec first."
        } else {
            ""
        }
    }
}

/// Rebuilds the database in the data directory from the blocks that it holds. Those that it cannot read are taken from
/// `source`; with one, a shorter chain is always refused.
///
/// # Errors
/// There is no database, or it is in use or of another network; its old blocks were pruned; no
/// block connects; a node without peers would lose the end of its chain; an undamaged final block would be lost,
/// or undamaged mined blocks while no peer has more work; a trusted checkpoint conflicts with the old chain;
/// a member's votes cannot be read; the disk is full or broken.
/// The old database stays unchanged.
pub async fn run(config: &NodeConfig, source: Option<ReadOnlyStore>) -> Result<ReindexReport> {
    let mut spec = config.spec()?;
    let has_peers = !config.peer.is_empty() || !spec.peers.is_empty();
    let may_truncate = source.is_none() && (has_peers || config.accept_older);
    let stored = network::of_directory(&config.data).await.ok().flatten();
    network::keep_closed(&mut spec, stored.as_ref());
    let mut old = Salvage::open(&config.data, &identity_of(&spec)).await?;
    if let (Some(stored), Some(tip)) = (&stored, old.height()) {
        recover::check_adoption(&stored.recoveries, &spec.recoveries, tip)?;
    }
    let records = Records::load(&mut old, &config.data, &spec).await?;
    let amended = AmendedFinalBlock::find(&old, records.votes.as_ref(), stored.as_ref(), &spec)
        .filter(|_| !config.accept_older);
    let final_block = records
        .votes
        .as_ref()
        .and_then(Chain::recorded_final_block)
        .filter(|_| !config.accept_older);
    let mined = FormerTerms::find(&old, stored.as_ref(), &spec).filter(|_| !config.accept_older);
    check_unpruned(&old, &config.data, amended, mined)?;
    let before = old.height().map(|it| it.0);
    let built = config.data.join(REINDEX_DIRECTORY);
    let (node, reader, maintenance) = open_rebuilt(config, &built, &spec).await?;
    let runtime = Handle::current();
    let ignores_clock = spec.consensus.engine.kind().is_sealed() && !config.accept_older;
    let has_members = spec.consensus.engine.kind().has_members;
    let (own_config, own_spec) = (config.clone(), spec.clone());
    let work = tokio::task::spawn_blocking(move || {
        let mut rebuild = Rebuild {
            node,
            maintenance,
            runtime,
            source,
            ignores_clock,
            has_members,
            final_block,
            report: ReindexReport::default(),
        };
        let done = rebuild.submit_all(&mut old, records);
        // The result is whether a peer has a better chain.
        let kept = done.map(|()| match (mined, amended) {
            (Some(terms), _) => {
                let runtime = rebuild.runtime.clone();
                runtime.block_on(rebuild.check_mined_blocks(
                    &mut old,
                    terms,
                    &own_config,
                    &own_spec,
                ))
            }
            (_, Some(amended)) => amended
                .check_kept(rebuild.node.chain(), &rebuild.report)
                .map(|()| false),
            _ => rebuild.check_final_block().map(|()| false),
        });
        (kept, rebuild, old)
    });
    let (kept, rebuild, mut old) = work.await.context("rebuilding")?;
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
    let conflicts = match report.is_truncated && !config.accept_older {
        true => check_salvaged_conflicts(&mut old, &spec).await,
        false => Ok(()),
    };
    old.close().await?;
    let checked = kept?.and_then(|is_overtaken| match is_overtaken && may_truncate {
        true => Ok(()),
        false => check_result(&report, before, may_truncate, config).and(conflicts),
    });
    if let Err(refusal) = checked {
        // It holds only copies, and the refusal is the error to report.
        let _ = std::fs::remove_dir_all(built);
        return Err(refusal);
    }
    finish(config, &built, report, before).await
}

fn check_unpruned(
    old: &Salvage,
    data: &Path,
    amended: Option<AmendedFinalBlock>,
    mined: Option<FormerTerms>,
) -> Result<()> {
    if old.pruned_below().0 == 0 {
        return Ok(());
    }
    let conflict = match mined {
        Some(terms @ FormerTerms::Other(_)) => Some((
            "more work than this node. Otherwise keep its blocks",
            terms.advice(),
        )),
        _ => amended.map(|it| ("this node's final block. Otherwise keep it", it.advice())),
    };
    let condition = conflict.map_or_else(String::new, |(needed, advice)| {
        format!(", but only if a peer with the new spec has {needed}: {advice}")
    });
    bail!(
        "the blocks below height {} were pruned, so nothing can be rebuilt from what is \
         left: move {} away and let the node fetch the chain again{condition}",
        old.pruned_below(),
        data.display()
    )
}

/// Opens the new database. An interrupted rebuild is continued, unless it had other amendments.
async fn open_rebuilt(
    config: &NodeConfig,
    built: &Path,
    spec: &ChainSpec,
) -> Result<(Node, Reader, Maintenance)> {
    if let Ok(Some(interrupted)) = network::of_directory(built).await
        && first_difference(&interrupted, spec).is_some()
    {
        std::fs::remove_dir_all(built).with_context(|| format!("removing {}", built.display()))?;
    }
    let inner = NodeConfig {
        data: built.to_owned(),
        ..config.clone()
    };
    let (mut node, reader, maintenance) = open_node(&inner, spec).await?;
    // These blocks were accepted before.
    node.chain_mut().trust_stored_chain();
    node.notify_engine(Millis(clock::now_ms()), Input::TrustBlocks)?;
    tracing::info!(
        height = node.view().height.0,
        "rebuilding from the stored blocks"
    );
    Ok((node, reader, maintenance))
}

/// What does not follow from the blocks.
struct Records {
    votes: Option<Bytes>,
    evidence: Option<Bytes>,
    is_incomplete: bool,
}

impl Records {
    /// Reads the records. Only a node that does not vote as a member may continue without its votes.
    async fn load(old: &mut Salvage, data: &Path, spec: &ChainSpec) -> Result<Self> {
        let votes = old.engine_records().await;
        if let Err(error) = &votes {
            if spec.consensus.engine.kind().has_members && find_member_key(data)?.is_some() {
                bail!(
                    "this member's votes cannot be read ({error}); move member.key out of {}, reindex again, \
                     and replace the key by a membership change",
                    data.display()
                );
            }
            tracing::warn!(%error, "the consensus engine's records cannot be read; rebuilding without them");
        }
        let evidence = old.record(EVIDENCE_RECORD).await;
        Ok(Self {
            is_incomplete: votes.is_err() || evidence.is_err(),
            votes: votes.ok().flatten(),
            evidence: evidence.ok().flatten(),
        })
    }
}

/// Refuses a shorter chain unless peers can supply the rest: a lone node would mine or seal a fork on it.
fn check_result(
    report: &ReindexReport,
    before: Option<u32>,
    may_truncate: bool,
    config: &NodeConfig,
) -> Result<()> {
    if report.is_truncated && !may_truncate {
        let tip = before.map_or_else(|| "the tip".to_owned(), |height| height.to_string());
        bail!(
            "reindexing would drop the blocks from height {} to {tip}, because the first of them is damaged or \
             refused; the old database stays. Run `synod-node repair --reindex` with a backup that has the damaged \
             blocks, or `synod-node run --reindex` with a --peer that has the chain, or with --accept-older to drop them",
            report.height + 1
        );
    }
    if report.height == 0 && before != Some(0) && report.damaged == 0 && !config.accept_older {
        bail!(
            "none of the {} stored blocks connects to the genesis block; the old database stays, unless you add --accept-older",
            report.read
        );
    }
    Ok(())
}

async fn finish(
    config: &NodeConfig,
    built: &Path,
    report: ReindexReport,
    before: Option<u32>,
) -> Result<ReindexReport> {
    if !report.is_lossless() {
        let kept = keep_replaced(&config.data, built)?;
        tracing::warn!(directory = %kept.display(), "keeping the old database, which has data that the new one lacks");
    }
    install_rebuilt(&config.data, built).await?;
    if report.is_truncated {
        tracing::warn!(
            blocks = before.map(|before| before.saturating_sub(report.height)),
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
    source: Option<ReadOnlyStore>,
    /// Whether blocks that are ahead of the clock are kept. Sealed ones may be final, and the clock may be wrong.
    ignores_clock: bool,
    has_members: bool,
    /// The old database's last final block, unless the operator accepts its loss.
    final_block: Option<FinalBlock>,
    report: ReindexReport,
}

impl Rebuild {
    /// Submits all blocks in the order in which their headers arrived, so that parents come before
    /// children.
    fn submit_all(&mut self, old: &mut Salvage, records: Records) -> Result<()> {
        let undecided = self.undecided_blocks(old)?;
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
            for (cursor, block) in blocks {
                match block {
                    Ok(_) if undecided.contains(&cursor) => self.report.refused += 1,
                    Ok(raw) => raws.push(raw),
                    Err(error) => {
                        self.report.damaged += 1;
                        tracing::warn!(%error, "a block cannot be read");
                    }
                }
            }
            self.submit_with_ancestors(&raws)?;
            if batch % BATCHES_PER_MESSAGE == 0 {
                tracing::info!(height = self.node.view().height.0, "rebuilding");
            }
        }
        if let Some(tip) = old.tip() {
            self.fill_gap(tip)?;
        }
        self.return_to_final_block()?;
        self.copy_records(records)?;
        self.node.flush()?;
        self.runtime.block_on(self.maintenance.checkpoint())?;
        self.report.height = self.node.view().height.0;
        self.report.is_truncated = match old.tip() {
            Some(tip) => !self.node.chain().has_block(tip)?,
            None => self.report.damaged + self.report.refused > 0,
        };
        Ok(())
    }

    /// Correctness: a resumed rebuild copies them again, because the node may have voted in between.
    fn copy_records(&mut self, records: Records) -> Result<()> {
        self.report.has_lost_records = records.is_incomplete;
        if let Some(votes) = &records.votes {
            self.node.chain_mut().import_voting_state(votes)?;
            if self.final_block.is_some() {
                self.node.chain_mut().import_finality(votes)?;
            }
        }
        if let Some(evidence) = records.evidence {
            self.node.set_record(EVIDENCE_RECORD, evidence)?;
        }
        Ok(())
    }

    fn submit(&mut self, mut raws: Vec<Bytes>) -> Result<()> {
        self.report.read += raws.len() as u64;
        // An interrupted rebuild may have left some of them.
        raws.retain(|raw| !self.knows(raw));
        let mut now = clock::now();
        if self.ignores_clock {
            let headers = raws.iter().filter_map(gaps::header_of);
            now = headers.map(|it| u64::from(it.time)).fold(now, u64::max);
        }
        // Unlike submitted blocks, imported ones may fork at any depth.
        let mut import = self.node.bulk_import();
        let mut verdicts = Vec::new();
        for raw in &raws {
            verdicts.extend(import.push(PreparedBlock::decode(raw), now)?);
        }
        verdicts.extend(import.finish(now)?);
        drop(self.node.take_events());
        for verdict in verdicts {
            match verdict {
                Ok(accepted) if accepted.placement != Placement::Orphan => continue,
                Ok(_) => {}
                Err(refusal) => tracing::warn!(%refusal, "a stored block was refused"),
            }
            self.report.refused += 1;
        }
        Ok(())
    }

    fn knows(&self, raw: &Bytes) -> bool {
        let Some(header) = gaps::header_of(raw) else {
            return false;
        };
        // A failed read fails the next commit.
        self.node.chain().has_block(header.block_hash()) == Ok(true)
    }
}
