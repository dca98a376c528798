//! Keeps a rebuild under other amendments from discarding final blocks.

use anyhow::{Result, bail};
use bytes::Bytes;
use synod_chainspec::{Amendment, ChainSpec};
use synod_engine::FinalBlock;
use synod_node_core::Chain;
use synod_sqlite::Salvage;

use super::ReindexReport;
use crate::amendments::first_difference;

/// The engine records from before a rebuild that kept their final block. The votes for that block may have been in discarded
/// ones, so the engine's final height can be lower for a while. The next rebuild must still keep the block.
pub(super) const FORMER_FINALITY_RECORD: &str = "former-finality";

/// Returns the engine records that have the higher final block.
pub(super) fn highest(present: Bytes, former: Option<Bytes>) -> Bytes {
    let height = |records: &Bytes| Chain::recorded_final_block(records).map(|it| it.height);
    former
        .filter(|it| height(it) > height(&present))
        .unwrap_or(present)
}

/// A final block that may have been validated under other terms than the new chain spec gives it.
#[derive(Clone, Copy)]
pub(super) struct AmendedFinalBlock {
    /// `None` if not even the tip can be read.
    block: Option<FinalBlock>,
    /// The first amendment that only one of the two specs has; `None` if the stored spec cannot be read.
    amendment: Option<Amendment>,
}

impl AmendedFinalBlock {
    /// Returns the last final block of a database, unless `spec` is known to keep the terms up to it.
    pub(super) fn find(
        old: &Salvage,
        engine_records: Option<&Bytes>,
        stored: Option<&ChainSpec>,
        spec: &ChainSpec,
    ) -> Option<Self> {
        let block = match engine_records {
            Some(records) => Some(Chain::recorded_final_block(records)?),
            // The records are damaged, so any block may have been final.
            None if spec.consensus.engine.kind().is_sealed() => old
                .height()
                .zip(old.tip())
                .map(|(height, hash)| FinalBlock { height, hash }),
            None => return None,
        };
        let is_reached = |it: &Amendment| block.is_some_and(|block| it.height <= block.height);
        let amendment = match stored {
            Some(stored) => Some(first_difference(stored, spec).filter(is_reached)?),
            None => None,
        };
        Some(Self { block, amendment })
    }

    /// Checks that the rebuilt chain has the block. Without the stored spec, only an invalid block shows that the terms
    /// differ; a chain that ends at a damaged block is an ordinary repair.
    pub(super) fn check_kept(self, rebuilt: &Chain, report: &ReindexReport) -> Result<()> {
        let is_kept = match self.block {
            Some(block) => rebuilt.active_hash(block.height)? == Some(block.hash),
            None => false,
        };
        if is_kept || (self.amendment.is_none() && !report.has_invalid_block) {
            return Ok(());
        }
        let repair = if report.damaged > 0 {
            " Some blocks are also damaged; repair them under the former spec first."
        } else {
            ""
        };
        bail!(
            "reindexing would discard final blocks, so nothing was changed: {}.{repair} \
             To discard them anyway, add --accept-older to `synod-node run --reindex`",
            self.advice()
        )
    }

    /// Describes the conflict, and how to keep the blocks.
    pub(super) fn advice(self) -> String {
        let conflict = match self.block.zip(self.amendment) {
            Some((block, Amendment { height, term })) => format!(
                "the blocks up to height {} became final under a chain spec that differs from this one in the amendment \
                 {term} at height {height}",
                block.height
            ),
            None => "the stored chain spec cannot be read, and the blocks may have become final under other amendments".to_owned(),
        };
        format!(
            "{conflict}. Start every node with the spec that this node last ran with, and run `synod-node amend` on that \
             spec with a later height"
        )
    }
}
