//! Imports blocks from files that may have them in any order.

use std::collections::{HashMap, VecDeque};

use anyhow::{Result, bail};
use bytes::Bytes;
use indicatif::{ProgressBar, ProgressStyle};
use synod_blockfile::BlockFiles;
use synod_chainspec::genesis_block;
use synod_node_core::{Accepted, BulkImport, Placement, PreparedBlock, Refusal};
use synod_primitives::{Block, BlockHash, Header};

use super::rejected::{BlockLink, RejectedBlocks};
use crate::chain::block_preparer::{BlockPreparer, PreparedQueue};
use crate::clock;

/// Bytes of blocks that are held because their parent comes later in the file. Further ones are
/// skipped and read again in another pass.
const MAX_HELD_BYTES: usize = 256 << 20;

/// A running import.
pub(super) struct BlockImporter<'n> {
    row: BulkImport<'n>,
    preparer: BlockPreparer,
    /// The next blocks to import.
    prepared: PreparedQueue,
    /// Submitted blocks that await validation, oldest first.
    pending_verdicts: VecDeque<PendingVerdict>,
    /// Blocks by their missing parent.
    held: HashMap<BlockHash, Vec<Bytes>>,
    held_bytes: usize,
    /// Whether blocks were skipped because too many were held.
    skipped: bool,
    done: ImportOutcome,
    progress: ProgressBar,
}

/// The result of an import.
#[derive(Default)]
pub(super) struct ImportOutcome {
    pub(super) counts: Counts,
    pub(super) rejected: RejectedBlocks,
    /// What is wrong with the files.
    pub(super) faults: Vec<String>,
}

/// Sums over the imported blocks.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) blocks: u64,
    pub(super) transactions: u64,
    pub(super) inputs: u64,
}

/// A submitted block that awaits validation.
struct PendingVerdict {
    counts: Counts,
    /// `None` for bytes that are not a block.
    link: Option<BlockLink>,
}

impl PendingVerdict {
    fn of(block: &PreparedBlock) -> Self {
        let transactions = block.block().map_or(&[][..], Block::transactions);
        let spending = transactions.iter().skip(1);
        Self {
            counts: Counts {
                blocks: 1,
                transactions: transactions.len() as u64,
                inputs: spending.map(|it| it.inputs().len() as u64).sum(),
            },
            link: block.block().map(|block| BlockLink {
                hash: block.hash(),
                parent: block.header().previous_block_hash,
            }),
        }
    }
}

impl Counts {
    fn add(&mut self, other: &Self) {
        self.blocks += other.blocks;
        self.transactions += other.transactions;
        self.inputs += other.inputs;
    }
}

impl<'n> BlockImporter<'n> {
    pub(super) fn new(row: BulkImport<'n>, preparer: BlockPreparer) -> Self {
        let style = ProgressStyle::with_template("[{bar:30}] {percent:>3} %  height {msg}");
        let style = style.expect("a valid template").progress_chars("#.");
        Self {
            row,
            preparer,
            prepared: PreparedQueue::default(),
            pending_verdicts: VecDeque::new(),
            held: HashMap::new(),
            held_bytes: 0,
            skipped: false,
            done: ImportOutcome::default(),
            progress: ProgressBar::no_length().with_style(style),
        }
    }

    /// Reads all files, and repeats that while blocks were skipped and others were imported.
    pub(super) fn import_all(mut self, files: &BlockFiles) -> Result<ImportOutcome> {
        loop {
            let before = self.done.counts.blocks + self.pending_verdicts.len() as u64;
            self.skipped = false;
            self.pass(files)?;
            if !self.skipped
                || self.done.counts.blocks + self.pending_verdicts.len() as u64 == before
            {
                break;
            }
            self.held.clear();
            self.held_bytes = 0;
        }
        let verdicts = self.row.finish(clock::now())?;
        record_verdicts(&mut self.pending_verdicts, &mut self.done, verdicts);
        self.done.rejected.orphans = self.held.values().map(Vec::len).sum();
        Ok(self.done)
    }

    fn pass(&mut self, files: &BlockFiles) -> Result<()> {
        self.progress.set_length(files.total_bytes());
        let mut blocks = files.clone().read();
        self.done.faults.clear();
        while let Some(block) = blocks.next() {
            match block {
                Ok(block) => self.add(block.raw)?,
                Err(error) => {
                    // The blocks before the fault stay imported.
                    self.done.faults.push(error.to_string());
                    break;
                }
            }
            let tree = self.row.chain().tree();
            let height = tree.entry(tree.tip()).record.height.0;
            self.progress.set_position(blocks.position());
            self.progress.set_message(height.to_string());
        }
        while self.submit_next()? {}
        if self.done.faults.is_empty() {
            let faults = blocks.faults()?.into_iter();
            self.done.faults.extend(faults.map(|it| it.to_string()));
        }
        Ok(())
    }

    /// Prepares a block and those that waited for it, or holds it until its parent comes.
    fn add(&mut self, raw: Bytes) -> Result<()> {
        let Some(header) = header_of(&raw) else {
            bail!("a block in the file is shorter than a header")
        };
        let (hash, parent) = (header.block_hash(), header.previous_block_hash);
        if self.knows(hash)? {
            self.done.rejected.knows_some |= hash != genesis_block().hash();
            return Ok(());
        }
        if !self.knows(parent)? {
            if self.held_bytes + raw.len() > MAX_HELD_BYTES {
                self.skipped = true;
                return Ok(());
            }
            self.held_bytes += raw.len();
            self.held.entry(parent).or_default().push(raw);
            return Ok(());
        }
        let mut ready = vec![(hash, raw)];
        while let Some((hash, raw)) = ready.pop() {
            let size = raw.len();
            self.prepared.push(hash, size, self.preparer.prepare(raw));
            for child in self.held.remove(&hash).unwrap_or_default() {
                self.held_bytes -= child.len();
                if let Some(header) = header_of(&child) {
                    ready.push((header.block_hash(), child));
                }
            }
            while self.prepared.is_full() {
                self.submit_next()?;
            }
        }
        Ok(())
    }

    fn knows(&self, hash: BlockHash) -> Result<bool> {
        Ok(self.prepared.contains(&hash) || self.row.chain().has_block(hash)?)
    }

    /// Submits the next prepared block; returns whether there was one.
    fn submit_next(&mut self) -> Result<bool> {
        let Some(pending) = self.prepared.pop() else {
            return Ok(false);
        };
        let block = pending.wait();
        self.pending_verdicts.push_back(PendingVerdict::of(&block));
        let verdicts = self.row.push(block, clock::now())?;
        drop(self.row.take_events());
        record_verdicts(&mut self.pending_verdicts, &mut self.done, verdicts);
        Ok(true)
    }
}

/// Records the verdicts on the oldest pending blocks.
fn record_verdicts(
    pending_verdicts: &mut VecDeque<PendingVerdict>,
    done: &mut ImportOutcome,
    verdicts: Vec<Result<Accepted, Refusal>>,
) {
    for verdict in verdicts {
        let Some(pending) = pending_verdicts.pop_front() else {
            continue;
        };
        match verdict {
            Ok(accepted) if accepted.placement != Placement::Duplicate => {
                done.counts.add(&pending.counts);
            }
            Ok(_) => {}
            Err(refusal) => {
                tracing::warn!(%refusal, "a block was rejected");
                done.rejected.note(pending.link, refusal);
            }
        }
    }
}

pub(super) fn header_of(raw: &[u8]) -> Option<Header> {
    raw.first_chunk::<{ Header::SIZE }>().map(Header::decode)
}
