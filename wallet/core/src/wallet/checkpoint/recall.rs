//! Adding single settled transactions to a wallet that was loaded from a checkpoint, and removing them again.
//!
//! Neither changes its coins or stages a transaction.

use std::collections::BTreeSet;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{OutPoint, Txid},
    chain::{BlockId, ConfirmationBlockTime, local_chain, tx_graph},
};

use crate::wallet::{
    Graph, Index, LOOKAHEAD, Wallet, WalletError, ancestry::parents, index_of, restore_first_seen,
};

/// The recalled transactions and inputs that any wallet keeps. Each takes one to two kilobytes.
const MIN_CAPACITY: usize = 5000;
/// A larger wallet keeps one for this many coins and addresses, which determine what removing them costs.
const LOADED_PER_RECALLED: usize = 8;

/// A part of the settled history.
#[derive(Debug, Default)]
pub struct Excerpt {
    /// The transactions and drafts whose spent outputs, conflicts and unconfirmed ancestors it has.
    pub subjects: BTreeSet<Txid>,
    /// The settled ones among them, each with whether it is confirmed.
    pub settled: Vec<(Txid, bool)>,
    /// Those transactions, and the spent outputs.
    pub graph: tx_graph::ChangeSet<ConfirmationBlockTime>,
    /// The blocks of the active chain that confirm them.
    pub blocks: Vec<BlockId>,
}

/// What excerpts have added to the graph.
#[derive(Debug, Default)]
pub(super) struct Recalled {
    subjects: BTreeSet<Txid>,
    pub(super) transactions: BTreeSet<Txid>,
    size: usize,
}

impl Wallet {
    /// Returns whether the wallet knows as much about a transaction as it would with its whole history.
    pub fn has_recalled(&self, txid: Txid) -> bool {
        self.checkpoint
            .as_ref()
            .is_none_or(|it| it.recalled.subjects.contains(&txid))
    }

    /// Returns whether the amount and the script of an output are in memory.
    pub fn knows_output(&self, output: OutPoint) -> bool {
        self.graph.graph().get_txout(output).is_some()
    }

    /// Returns the parents of a transaction that are not in memory whole.
    pub fn missing_parents(&self, txid: Txid) -> Vec<Txid> {
        let graph = self.graph.graph();
        let is_missing =
            |it: &Txid| graph.get_tx(*it).is_none() && self.settled_coins(*it).is_none();
        let transaction = graph.get_tx(txid);
        transaction.map_or_else(Vec::new, |it| parents(&it).filter(is_missing).collect())
    }

    /// Adds an excerpt. Returns `false` if that does not explain the state of its transactions, as when only a descendant
    /// shows that one is confirmed; the wallet must then be loaded again.
    #[must_use]
    pub fn recall(&mut self, excerpt: Excerpt) -> bool {
        let Some(recalled) = self.checkpoint.as_mut().map(|it| &mut it.recalled) else {
            return true;
        };
        let inputs: usize = excerpt.graph.txs.iter().map(|it| it.input.len()).sum();
        recalled.size += inputs + excerpt.settled.len();
        recalled.subjects.extend(excerpt.subjects);
        for (txid, _) in &excerpt.settled {
            recalled.transactions.insert(*txid);
            self.view.mark_changed(*txid);
        }
        for block in excerpt.blocks {
            self.blocks
                .insert(block, &mut local_chain::ChangeSet::default());
            self.anchor_heights.insert(block.height);
        }
        let first_seen = excerpt.graph.first_seen.clone();
        self.graph.apply_changeset(excerpt.graph.into());
        restore_first_seen(&mut self.graph, first_seen);
        excerpt.settled.iter().all(|&(txid, is_confirmed)| {
            self.is_canonical(txid) == is_confirmed && !self.is_unconfirmed(txid)
        })
    }

    /// Removes all excerpts once they exceed the capacity.
    ///
    /// # Errors
    /// When the descriptors are refused.
    pub fn trim_recalled(&mut self) -> Result<(), WalletError> {
        let scripts = self.graph.index.inner().all_spks().len();
        let Some(checkpoint) = &mut self.checkpoint else {
            return Ok(());
        };
        let capacity = (checkpoint.coins.len() + scripts) / LOADED_PER_RECALLED;
        if checkpoint.recalled.size <= MIN_CAPACITY.max(capacity) {
            return Ok(());
        }
        // BDK cannot remove anything from a graph.
        let mut kept = self.graph.initial_changeset();
        let is_kept = |txid: &Txid| !checkpoint.recalled.transactions.contains(txid);
        let graph = &mut kept.tx_graph;
        let nodes = self.graph.graph().full_txs();
        graph.txs = nodes
            .filter(|node| is_kept(&node.txid))
            .map(|node| node.tx)
            .collect();
        graph.anchors.retain(|(_, txid)| is_kept(txid));
        for times in [
            &mut graph.first_seen,
            &mut graph.last_seen,
            &mut graph.last_evicted,
        ] {
            times.retain(|txid, _| is_kept(txid));
        }
        graph.txouts.clear();
        for (txid, coins) in &checkpoint.coins {
            for &vout in &coins.vouts {
                let output = coins.transaction.output[vout as usize].clone();
                graph.txouts.insert(OutPoint::new(*txid, vout), output);
            }
        }
        let first_seen = graph.first_seen.clone();
        let marks = ScriptMarks::of(&self.graph.index);
        // Speed: the old index is freed first, because it is most of the wallet's memory. Only the descriptors can fail below.
        self.graph = Graph::new(index_of(&self.descriptors, Index::new(0, true))?);
        let (trimmed, _) = Graph::from_changeset(kept, |stored| {
            index_of(
                &self.descriptors,
                Index::from_changeset(LOOKAHEAD, true, stored),
            )
            .map(|index| marks.apply(index))
        })?;
        self.graph = trimmed;
        restore_first_seen(&mut self.graph, first_seen);
        checkpoint.recalled = Recalled::default();
        self.view.clear();
        Ok(())
    }
}

/// What the change set of an index lacks.
struct ScriptMarks {
    /// How far a running scan looks ahead.
    last: Vec<(KeychainKind, u32)>,
    used: Vec<(KeychainKind, u32)>,
}

impl ScriptMarks {
    fn of(index: &Index) -> Self {
        let scripts = index.inner().all_spks();
        let last = [KeychainKind::External, KeychainKind::Internal]
            .into_iter()
            .filter_map(|it| scripts.range((it, 0)..=(it, u32::MAX)).next_back());
        let all = scripts.keys().copied();
        Self {
            last: last.map(|(key, _)| *key).collect(),
            used: all.filter(|it| index.is_used(it.0, it.1)).collect(),
        }
    }

    fn apply(self, mut index: Index) -> Index {
        for (keychain, last) in self.last {
            let _already_stored = index.lookahead_to_target(keychain, last);
        }
        for (keychain, number) in self.used {
            index.mark_used(keychain, number);
        }
        index
    }
}
