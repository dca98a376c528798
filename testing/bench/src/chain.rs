//! The reference chain as block files.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use bytes::Bytes;
use synod_blockfile::{BlockFileWriter, BlockFiles};
use synod_fixtures::{Plan, build};
use synod_primitives::{Block, Transaction};

use crate::http::Call;

/// The blocks at the end of the chain that benchmarks submit over REST instead of importing them.
const HELD_BACK: usize = 8;

/// Writes the chain of a plan to a new file.
pub(crate) fn write(plan: &Plan, path: &Path) -> Result<()> {
    let mut writer = create(path)?;
    build(plan, |block| Ok(writer.write(block.raw())?))?;
    Ok(writer.finish()?.flush()?)
}

pub(crate) fn create(path: &Path) -> Result<BlockFileWriter<BufWriter<File>>> {
    let file =
        File::create_new(path).with_context(|| format!("cannot create {}", path.display()))?;
    Ok(BlockFileWriter::new(BufWriter::new(file), None))
}

/// Reads the blocks of a file.
pub(crate) fn read(path: &Path) -> Result<Vec<Bytes>> {
    BlockFiles::find(path)?
        .read()
        .map(|it| Ok(it?.raw))
        .collect()
}

/// A chain whose last blocks are held back.
pub(crate) struct Shortened {
    /// The block file without them.
    pub(crate) file: PathBuf,
    /// The last block of that file, a full one.
    pub(crate) tip: Block,
    /// The blocks after it. Their payments spend only outputs of the file, so they can be
    /// submitted in any order.
    pub(crate) held_back: Vec<Block>,
}

impl Shortened {
    pub(crate) fn new(whole: &Path) -> Result<Self> {
        let blocks = read(whole)?;
        let (imported, held_back) = blocks.split_at(blocks.len() - HELD_BACK);
        let file = whole.with_extension("shortened.dat");
        let mut writer = create(&file)?;
        imported.iter().try_for_each(|it| writer.write(it))?;
        writer.finish()?.flush()?;
        let held_back = held_back.iter().map(Block::decode);
        Ok(Self {
            file,
            tip: Block::decode(imported.last().context("the chain is too short")?)?,
            held_back: held_back.collect::<Result<_, _>>()?,
        })
    }
}

/// Returns the transactions of a block without its coinbase.
pub(crate) fn payments(block: &Block) -> &[Transaction] {
    &block.transactions()[1..]
}

/// Returns a request that submits each payment of some blocks.
pub(crate) fn submissions(blocks: &[Block]) -> Vec<Call> {
    blocks
        .iter()
        .flat_map(payments)
        .map(Call::payment)
        .collect()
}
