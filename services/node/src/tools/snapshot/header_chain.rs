//! The headers of a snapshot, checked one after the other.
//!
//! The last block is trusted and each header commits to the one before it, so they are the right
//! ones. They are still checked like on every node, so that their proofs can be sent to peers.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, ensure};
use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::Engine;
use synod_ledger::{HeaderContext, Rules, check_header};
use synod_node_core::{BlockStatus, BlockTree, HeaderRecord, MIN_FINAL_WINDOW, engine_of};
use synod_primitives::{BlockHash, Header, Height};

/// A chain of headers from the genesis block on.
pub(super) struct HeaderChain {
    engine: Box<dyn Engine>,
    rules: Rules,
    trusted: BTreeMap<Height, BlockHash>,
    tree: BlockTree,
    now: u64,
}

impl HeaderChain {
    pub(super) fn new(spec: &ChainSpec, now: u64) -> Result<Self> {
        let engine = engine_of(spec)?;
        Ok(Self {
            tree: BlockTree::new(genesis_block().header(), &*engine),
            engine,
            rules: Rules::from(spec),
            trusted: spec.trust.checkpoints.iter().copied().collect(),
            now,
        })
    }

    /// Returns the last block.
    pub(super) fn tip(&self) -> BlockHash {
        self.tree.entry(self.tree.tip()).record.hash
    }

    /// Checks and adds the next header; returns its database record.
    pub(super) fn push(&mut self, header: &Header, proof: &[u8]) -> Result<HeaderRecord> {
        let tip = self.tree.tip();
        let below = &self.tree.entry(tip).record;
        let (hash, height) = (header.block_hash(), below.height.next());
        ensure!(
            header.previous_block_hash == below.hash,
            "the header at height {height} does not follow the one before it"
        );
        let trusted = self.trusted.get(&height);
        ensure!(
            trusted.is_none_or(|it| *it == hash),
            "the block at height {height} is not the one that the chain spec trusts"
        );
        let context = HeaderContext {
            height,
            parent_time: below.header.time,
            parent_median_time: self.tree.median_time_past(tip),
            now: self.now,
        };
        let ancestry = self.tree.ancestry(tip);
        let broken = |code: &str, what: &dyn std::fmt::Display| {
            anyhow!("the header at height {height} breaks a rule: {code}: {what}")
        };
        self.engine
            .check_header_alone(header, proof)
            .and_then(|()| self.engine.check_header(header, proof, height, &ancestry))
            .map_err(|error| broken(error.code(), &error))?;
        check_header(header, &context, &self.rules)
            .map_err(|error| broken(error.code(), &error))?;
        let record = self.tree.record_on(tip, *header, &*self.engine);
        let id = self.tree.insert(record.clone(), &*self.engine);
        self.tree.extend_active(id);
        if self.engine.has_finality() {
            self.tree
                .evict_below(Height(height.0.saturating_sub(MIN_FINAL_WINDOW)));
        }
        Ok(HeaderRecord {
            // Valid if the snapshot is, which is validated later.
            status: BlockStatus::Valid,
            arrival: height.0.into(),
            ..record
        })
    }
}
