//! Keeps a rebuild under other amendments from discarding final blocks.

use anyhow::{Result, bail};
use bytes::Bytes;
use synod_chainspec::{Amendment, ChainSpec};
use synod_engine::FinalBlock;
use synod_node_core::Chain;
use synod_sqlite::Salvage;

use crate::amendments::first_difference;

/// A final block that was validated under other terms than the new chain spec gives it.
#[derive(Clone, Copy)]
pub(super) struct AmendedFinalBlock {
    block: FinalBlock,
    /// The first amendment that only one of the two specs has.
    amendment: Amendment,
}

impl AmendedFinalBlock {
    /// Returns the last final block of a database, if `spec` changes the terms up to it.
    pub(super) fn find(
        old: &Salvage,
        engine_records: Option<&Bytes>,
        stored: &ChainSpec,
        spec: &ChainSpec,
    ) -> Option<Self> {
        let block = match engine_records {
            Some(records) => Chain::recorded_final_block(records)?,
            // The records are damaged, so any block may have been final.
            None if spec.consensus.engine.kind().is_sealed() => FinalBlock {
                height: old.height()?,
                hash: old.tip()?,
            },
            None => return None,
        };
        let amendment = first_difference(stored, spec).filter(|it| it.height <= block.height)?;
        Some(Self { block, amendment })
    }

    /// Checks that the rebuilt chain has the block.
    pub(super) fn check_kept(self, rebuilt: &Chain, has_damage: bool) -> Result<()> {
        if rebuilt.active_hash(self.block.height)? == Some(self.block.hash) {
            return Ok(());
        }
        let repair = if has_damage {
            " Some blocks are also damaged; repair them under the former spec first."
        } else {
            ""
        };
        bail!(
            "reindexing would discard final blocks, so nothing was changed: {}.{repair} \
             To discard them anyway, add --accept-older",
            self.advice()
        )
    }

    /// Describes the conflict, and how to keep the blocks.
    pub(super) fn advice(self) -> String {
        let Amendment { height, term } = self.amendment;
        format!(
            "the blocks up to height {} became final under a chain spec that differs from this one in the amendment \
             {term} at height {height}. Start every node with the spec that this node last ran with, and run \
             `synod-node amend` on that spec with a later height",
            self.block.height
        )
    }
}
