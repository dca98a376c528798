//! Trusted checkpoints, and when a node must not sync without one.
//!
//! A trusted block is fixed like the final one: no other block is accepted at its height. Under an
//! engine with stake this is more than a guard: keys whose stake has left have nothing to lose and
//! can make another history from the block on at which it was still there. A node that was offline
//! for longer than stake stays slashable cannot distinguish that history from the honest one ("weak
//! subjectivity", Buterin 2014). So at a start whose final block is older than that it follows no
//! peer until its operator names a later block. Then it moves only along branches that contain that
//! block, which it finds by their headers.

use std::collections::BTreeMap;

use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::FinalBlock;
use synod_primitives::{BlockHash, Height};
use synod_storage::StorageError;

use super::{Chain, EntryId};
use crate::verdict::{Blame, NodeError, Refusal};

/// The reject code while the node needs a trusted checkpoint.
pub const NEEDS_TRUST: &str = "needs-trust";

/// Why a node does not sync: its last final block is older than stake stays slashable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NeedsTrust {
    /// The last final block; the genesis block before there is one.
    pub block: FinalBlock,
    /// Its age when the node started, in seconds.
    pub age_s: u64,
    /// How long stake stays slashable after it has left, in seconds.
    pub period_s: u64,
}

impl std::fmt::Display for NeedsTrust {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "the last final block (height {}, {}) is {} s old, but stake that left since is \
             slashable for {} s only, so its keys could show another history: get a later block \
             from a source you trust and start with --trust-checkpoint HEIGHT:HASH, or with \
             --trust-checkpoint tip if the whole network was halted",
            self.block.height, self.block.hash, self.age_s, self.period_s
        )
    }
}

/// The operator's trust settings.
#[derive(Clone, Debug, Default)]
pub(super) struct Trust {
    checkpoints: BTreeMap<Height, BlockHash>,
    /// The blocks that no other may replace: the checkpoints, and those of disaster recoveries.
    pinned: BTreeMap<Height, BlockHash>,
    /// The Unix time at which the bootstrap ends.
    start_time: u64,
    needs: Option<NeedsTrust>,
}

impl Trust {
    pub(super) fn of_spec(spec: &ChainSpec) -> Self {
        let bootstrap = spec.consensus.bootstrap.as_ref();
        let recoveries = spec.recoveries.iter().map(|it| (it.height, it.hash));
        let checkpoints = spec.trust.checkpoints.iter().copied();
        Self {
            pinned: checkpoints.clone().chain(recoveries).collect(),
            checkpoints: checkpoints.collect(),
            start_time: bootstrap.map_or(0, |it| u64::from(it.time) + u64::from(it.blocks)),
            needs: None,
        }
    }
}

impl Chain {
    /// Returns why the node does not sync, if it does not.
    #[must_use]
    pub fn needs_trust(&self) -> Option<NeedsTrust> {
        self.trust.needs
    }

    /// Trusts the stored chain, for an operator who knows that the whole network was halted.
    pub fn trust_stored_chain(&mut self) {
        self.trust.needs = None;
    }

    /// At startup, leaves any branch that conflicts with a trusted block, and checks the final block's age.
    ///
    /// # Errors
    /// A final block conflicts with a trusted one, or storage failed.
    pub(crate) fn check_trust_at_start(&mut self, now: u64) -> Result<(), StorageError> {
        self.leave_untrusted_branch()?;
        let Some(period_s) = self.engine().trust_period_s() else {
            return Ok(());
        };
        let genesis = FinalBlock {
            height: Height::GENESIS,
            hash: genesis_block().hash(),
        };
        let (block, time) = match self.finality().map(|(block, _)| *block) {
            Some(block) => (block, self.time_of(&block).max(self.trust.start_time)),
            None => (genesis, self.trust.start_time),
        };
        let age_s = now.saturating_sub(time);
        let is_checkpoint_ahead = self.trust.checkpoints.keys().any(|it| *it > block.height);
        let needs = NeedsTrust {
            block,
            age_s,
            period_s,
        };
        self.trust.needs = (age_s > period_s && !is_checkpoint_ahead).then_some(needs);
        Ok(())
    }

    fn time_of(&self, block: &FinalBlock) -> u64 {
        let id = self.tree.find(block.hash);
        id.map_or(0, |id| self.tree.entry(id).record.header.time.into())
    }

    /// Returns the lowest active block that conflicts with a trusted one.
    fn untrusted_block(&self) -> Result<Option<(Height, BlockHash)>, StorageError> {
        for (height, trusted) in &self.trust.pinned {
            if let Some(active) = self.active_hash(*height)?.filter(|hash| hash != trusted) {
                return Ok(Some((*height, active)));
            }
        }
        Ok(None)
    }

    /// Returns how far the highest trusted block is above the tip.
    pub(super) fn blocks_to_checkpoint(&self) -> u32 {
        let last = self.trust.checkpoints.last_key_value();
        last.map_or(0, |(height, _)| {
            height.0.saturating_sub(self.tree.tip_height().0)
        })
    }

    fn leave_untrusted_branch(&mut self) -> Result<(), StorageError> {
        let Some((height, active)) = self.untrusted_block()? else {
            return Ok(());
        };
        match self.invalidate(active) {
            Ok(_) => Ok(()),
            Err(NodeError::Storage(error)) => Err(error),
            Err(NodeError::Refused(refusal)) => Err(StorageError::Failed(format!(
                "the stored chain has block {active} at height {height} and not the trusted one \
                 ({refusal}): remove the data directory, or trust another block"
            ))),
        }
    }

    /// Rejects everything but bootstrap blocks while the node needs a trusted checkpoint.
    pub(super) fn check_trust(&self, parent: EntryId) -> Result<(), Refusal> {
        let height = self.tree.entry(parent).record.height.next();
        match &self.trust.needs {
            Some(needs) if self.engine().required_time(height).is_none() => {
                Err(Refusal::new(NEEDS_TRUST, needs.to_string(), Blame::Nobody))
            }
            _ => Ok(()),
        }
    }

    /// Rejects a block that differs from the trusted block at its height.
    pub(super) fn check_checkpoint(&self, height: Height, hash: BlockHash) -> Result<(), Refusal> {
        match self.trust.pinned.get(&height) {
            Some(trusted) if *trusted != hash => {
                let detail = format!("the trusted block at height {height} is {trusted}");
                Err(Refusal::invalid("bad-fork-prior-to-finalized", detail))
            }
            _ => Ok(()),
        }
    }

    /// Returns whether the node may move to a branch: one that holds the highest trusted block, or
    /// leads to it, as far as its headers are known.
    ///
    /// Without finality, a checkpoint only fixes the block at its height, and chainwork decides the rest.
    pub(super) fn has_checkpoint(&self, id: EntryId) -> bool {
        let Some((height, hash)) = self.trust.checkpoints.last_key_value() else {
            return true;
        };
        let is_past = *height <= self.tree.tip_height();
        if !self.engine().has_finality() || is_past {
            return true;
        }
        let end = self.tree.entry(id).record.height;
        // The chain spec defines the bootstrap blocks, so they need no checkpoint.
        if self.engine().required_time(end).is_some() {
            return true;
        }
        let Some(trusted) = self.tree.find(*hash) else {
            return false;
        };
        if end < *height {
            self.tree.ancestor(trusted, end) == id
        } else {
            self.tree.ancestor(id, *height) == trusted
        }
    }

    /// Returns whether local keys must not sign, because the node is not yet known to be on the trusted chain.
    pub(super) fn must_not_sign(&self) -> bool {
        self.trust.needs.is_some() || !self.has_checkpoint(self.tree.tip())
    }
}
