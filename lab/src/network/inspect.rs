//! Queries on a running network, and submission of blocks and transactions from outside.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::contract::{Recording, Script};
use synod_node_core::{Durability, Node, Placement, Refusal};
use synod_primitives::{Block, BlockHash, Height, Transaction, Txid};
use synod_seal::Evidence;
use synod_testkit::submit;

use super::Network;
use crate::packet::SentBlock;
use crate::report::{CONFIRMATIONS, Payment};

/// A chain that can be submitted to other networks with the same base chain.
pub struct History(Vec<Arc<SentBlock>>);

impl History {
    /// Returns the number of blocks.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Network {
    /// Returns the height of a node's tip, which is 0 while it is down.
    #[must_use]
    pub fn height(&self, at: u32) -> u32 {
        self.machines[at as usize].height()
    }

    /// Returns the height up to which blocks are final for a node, or have their confirmations.
    #[must_use]
    pub fn settled_height(&self, at: u32) -> u32 {
        if self.base.spec.consensus.engine.kind().is_sealed() {
            let finalized = self.node(at).and_then(|it| it.view().finalized);
            finalized.map_or(0, |it| it.height.0)
        } else {
            self.height(at).saturating_sub(CONFIRMATIONS - 1)
        }
    }

    /// Borrows a node; `None` while it is down.
    #[must_use]
    pub fn node(&self, at: u32) -> Option<&Node> {
        self.machines[at as usize].node.as_ref()
    }

    /// Returns the final block at each height above the bootstrap, with the first node that
    /// finalized it.
    #[must_use]
    pub fn finals(&self) -> &BTreeMap<Height, (u32, BlockHash)> {
        &self.finals
    }

    /// Returns the payments so far, with their ids.
    pub fn payments(&self) -> impl Iterator<Item = (Txid, &Payment)> {
        let ids = self.payments.transactions.iter().map(|it| it.txid());
        ids.zip(&self.payments.all)
    }

    /// Returns all evidence of equivocation, each with the node that found it.
    #[must_use]
    pub fn evidence(&self) -> &[(u32, Evidence)] {
        &self.evidence
    }

    /// Returns how many nodes have found evidence of equivocation.
    #[must_use]
    pub fn accusers(&self) -> u32 {
        let accusers: BTreeSet<u32> = self.evidence.iter().map(|(at, _)| *at).collect();
        accusers.len() as u32
    }

    /// Returns the inputs of a node's engine since its last start, if the run is recorded.
    #[must_use]
    pub fn script(&self, at: u32) -> Script {
        let recording = self.machines[at as usize].recording.as_ref();
        recording.map_or_else(Script::new, Recording::script)
    }

    /// Submits a transaction to a node; returns whether it is in the mempool afterwards.
    pub fn send_transaction(&mut self, at: u32, transaction: &Transaction) -> bool {
        self.admit(at, None, &Arc::new(transaction.clone()));
        let mempool = self.node(at).map(Node::mempool);
        mempool.is_some_and(|it| {
            let mempool = it.read();
            mempool.is_ok_and(|it| it.find(&transaction.txid()).is_some())
        })
    }

    /// Submits a block to a node directly, not from a peer.
    ///
    /// # Errors
    /// The rule that the block breaks.
    ///
    /// # Panics
    /// The node is down.
    pub fn submit_block(&mut self, at: u32, block: &Block) -> Result<Placement, Refusal> {
        self.remember(block);
        let now = self.clock(at).seconds();
        let node = self.machines[at as usize].node.as_mut();
        let verdict = submit(node.expect("it is up"), block, now);
        self.settle(at, None);
        verdict
    }

    /// Returns the chain spec of all nodes.
    #[must_use]
    pub fn spec(&self) -> &ChainSpec {
        &self.base.spec
    }

    /// Returns the last block of a node's chain; `None` while it is down.
    #[must_use]
    pub fn tip(&self, at: u32) -> Option<BlockHash> {
        self.node(at).map(|it| it.view().hash)
    }

    /// Returns whether the nodes that run, Byzantine ones too, have no conflicting final blocks.
    #[must_use]
    pub fn agrees_on_finals(&self) -> bool {
        let mut longest: Vec<BlockHash> = Vec::new();
        (0..self.count()).all(|at| {
            let blocks = self.sent_blocks(at, 1).into_iter();
            let finals = blocks.take(self.settled_height(at) as usize);
            let finals: Vec<BlockHash> = finals.map(|it| it.hash).collect();
            let is_same = finals.iter().zip(&longest).all(|(a, b)| a == b);
            if finals.len() > longest.len() {
                longest = finals;
            }
            is_same
        })
    }

    /// Returns the blocks of a node's chain above the bootstrap.
    #[must_use]
    pub fn blocks(&self, at: u32) -> Vec<&Block> {
        let sent = self.sent_blocks(at, self.base.blocks.len() as u32 + 1);
        sent.into_iter()
            .filter_map(|it| it.prepared.block())
            .collect()
    }

    fn sent_blocks(&self, at: u32, from: u32) -> Vec<&Arc<SentBlock>> {
        let Some(node) = self.node(at) else {
            return Vec::new();
        };
        let records = node
            .chain()
            .active_headers(Height(from), u32::MAX)
            .expect("memory does not fail");
        records
            .iter()
            .filter_map(|record| self.blocks.get(&record.hash))
            .collect()
    }

    /// Returns the whole chain of a node.
    #[must_use]
    pub fn history(&self, at: u32) -> History {
        History(self.sent_blocks(at, 1).into_iter().cloned().collect())
    }

    /// Submits a chain to a node; returns whether it becomes the node's active chain.
    pub fn show(&mut self, at: u32, history: &History) -> bool {
        for block in &history.0 {
            self.blocks
                .entry(block.hash)
                .or_insert_with(|| Arc::clone(block));
        }
        let now = self.clock(at).seconds();
        if let Some(node) = &mut self.machines[at as usize].node {
            let mut blocks = history.0.iter().map(|it| it.prepared.clone());
            let shown = node.submit_prepared(&mut blocks, now, Durability::Deferred);
            shown.expect("memory does not fail");
        }
        self.settle(at, None);
        let chain = self.sent_blocks(at, 1);
        let last = history.0.last().map(|it| it.hash);
        chain.iter().any(|it| Some(it.hash) == last)
    }

    /// Returns the first engine messages, up to [`Setup::tapped`](crate::Setup).
    #[must_use]
    pub fn tapped(&self) -> &[Bytes] {
        &self.tapped
    }

    /// Returns how often an engine asked to penalize a peer.
    #[must_use]
    pub fn punished(&self) -> u64 {
        self.punished
    }
}
