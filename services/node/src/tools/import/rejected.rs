//! Blocks of a file that are not on the chain, and whether that matters.

use synod_node_core::{Chain, Refusal};
use synod_primitives::BlockHash;

/// The most rejected blocks that are listed; further ones are only counted.
const MAX_REMEMBERED: usize = 64;

/// A block and its parent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct BlockLink {
    pub(super) hash: BlockHash,
    pub(super) parent: BlockHash,
}

/// Blocks that were rejected, or whose parents are missing.
#[derive(Default)]
pub(super) struct RejectedBlocks {
    rejected: usize,
    listed: Vec<(Option<BlockLink>, Refusal)>,
    /// Blocks whose parents are missing.
    pub(super) orphans: usize,
    /// Whether the chain had a block of the file before the import, other than the genesis block.
    pub(super) knows_some: bool,
}

impl RejectedBlocks {
    pub(super) fn note(&mut self, link: Option<BlockLink>, refusal: Refusal) {
        // A file that is read again has its bad blocks again.
        let is_again = |(known, _): &(Option<BlockLink>, Refusal)| link.is_some() && *known == link;
        if self.listed.iter().any(is_again) {
            return;
        }
        self.rejected += 1;
        if self.listed.len() < MAX_REMEMBERED {
            self.listed.push((link, refusal));
        }
    }

    /// Returns why the chain is shorter than the one in the file; `None` if it is not. Bitcoin
    /// Core's files also have old stale blocks, whose rejection does not matter.
    pub(super) fn reason(&self, chain: &Chain, has_imported_some: bool) -> Option<String> {
        let tip = chain.tree().tip_height();
        let is_relevant = |(link, _): &&(Option<BlockLink>, Refusal)| {
            let parent = link.and_then(|link| chain.header(link.parent).ok()?);
            let is_old = parent.is_some_and(|record| record.height < tip);
            !is_old || !has_imported_some && !self.knows_some
        };
        if let Some((link, refusal)) = self.listed.iter().find(is_relevant) {
            let block =
                link.map_or_else(|| "a block".to_owned(), |it| format!("block {}", it.hash));
            let others = match self.rejected + self.orphans {
                0 | 1 => String::new(),
                all => format!(", and {} others are missing with it", all - 1),
            };
            return Some(format!("{block} is rejected ({refusal}){others}"));
        }
        (self.orphans > 0).then(|| {
            format!(
                "{} blocks have parents that are neither in the file nor on the chain: is an earlier file missing?",
                self.orphans
            )
        })
    }
}
