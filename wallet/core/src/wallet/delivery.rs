//! The wallet's own transactions that the network lacks, and what keeps them from confirming.

use std::{collections::HashSet, sync::Arc};

use bdk_wallet::{
    bitcoin::{OutPoint, Transaction, Txid},
    chain::ConfirmationBlockTime,
};

use super::Wallet;
use crate::{
    likeness::{Likeness, compare},
    references,
};

/// Why a transaction cannot confirm on the chain that the wallet knows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Obstacle {
    /// This confirmed transaction conflicts with it or with an ancestor.
    Conflict(Txid),
    /// It descends from the coinbase transaction of a stale block at this height.
    StaleCoinbase(u32),
    /// It descends from this transaction, which has left the network and may return.
    MissingAncestor(Arc<Transaction>),
}

impl Wallet {
    /// Returns the unsent transactions and those that the mempool has lost, parents before children.
    pub fn undelivered(&self) -> Vec<Arc<Transaction>> {
        let txids = self.missing.iter().chain(&self.unsent);
        let mut waiting: Vec<Txid> = txids
            .copied()
            .filter(|txid| self.is_undelivered(*txid))
            .collect();
        let mut remaining: HashSet<Txid> = waiting.iter().copied().collect();
        let mut ordered = Vec::new();
        // Transactions form no cycle, so each pass removes at least one.
        while !waiting.is_empty() {
            waiting.retain(|txid| {
                let transaction = self.graph.graph().get_tx(*txid);
                let mut inputs = transaction
                    .iter()
                    .flat_map(|transaction| &transaction.input);
                let has_parent =
                    inputs.any(|input| remaining.contains(&input.previous_output.txid));
                if !has_parent && remaining.remove(txid) {
                    ordered.extend(transaction);
                }
                has_parent
            });
        }
        ordered
    }

    /// Returns whether a transaction is unsent, or is a payment that the mempool lacked at the last sync.
    pub fn is_undelivered(&self, txid: Txid) -> bool {
        self.is_unsent(txid) || (self.missing.contains(&txid) && self.is_unconfirmed(txid))
    }

    /// Records in memory why the node does not take back a payment that its mempool has lost.
    pub fn set_refusal(&mut self, txid: Txid, reason: &str) {
        if self.missing.contains(&txid) {
            self.refusals.insert(txid, reason.to_owned());
        }
    }

    /// Returns that reason while the payment is undelivered.
    pub fn refusal(&self, txid: Txid) -> Option<&str> {
        let reason = self.refusals.get(&txid)?;
        self.is_undelivered(txid).then_some(reason.as_str())
    }

    /// Takes over what the mempool had and lacked from the instance that this one replaces; that is not stored.
    pub fn inherit_mempool(&mut self, previous: &Self) {
        self.missing.clone_from(&previous.missing);
        self.refusals.clone_from(&previous.refusals);
        self.in_mempool.clone_from(&previous.in_mempool);
    }

    /// Returns what keeps a transaction from confirming; a missing ancestor only if nothing else does.
    pub fn obstacle(&self, transaction: &Transaction) -> Option<Obstacle> {
        self.find_obstacle(transaction, &HashSet::new())
    }

    /// Returns the unsent transactions that count in the balance. One without any of the wallet's coins, such as a sweep,
    /// does not: only the network can tell that its inputs exist.
    pub(super) fn counted_unsent(&self) -> Vec<Txid> {
        // Each result is reused for the children, so that a long chain is walked once.
        let (mut clear, mut blocked) = (HashSet::<Txid>::new(), HashSet::<Txid>::new());
        let mut unsent = self.unsent.clone();
        unsent.retain(|txid| {
            let counts = self.graph.graph().get_tx(*txid).is_some_and(|transaction| {
                let has_blocked_parent = transaction
                    .input
                    .iter()
                    .any(|input| blocked.contains(&input.previous_output.txid));
                !has_blocked_parent
                    && self.spends_own_coins(&transaction)
                    && self.find_obstacle(&transaction, &clear).is_none()
            });
            if counts {
                clear.insert(*txid);
            } else {
                blocked.insert(*txid);
            }
            counts
        });
        unsent
    }

    /// As [`Self::obstacle`]; the ancestors in `clear` are known to have none.
    fn find_obstacle(&self, transaction: &Transaction, clear: &HashSet<Txid>) -> Option<Obstacle> {
        let graph = self.graph.graph();
        let mut waiting = vec![Arc::new(transaction.clone())];
        let (mut visited, mut missing) = (HashSet::new(), None);
        while let Some(next) = waiting.pop() {
            if next.is_coinbase() {
                let node = graph.get_tx_node(next.compute_txid());
                let height = node.and_then(|it| Some(it.anchors.first()?.block_id.height));
                return Some(Obstacle::StaleCoinbase(height.unwrap_or(0)));
            }
            if let Some(winner) = self
                .conflicts(&next)
                .into_iter()
                .find(|txid| self.is_anchored(*txid))
            {
                return Some(Obstacle::Conflict(winner));
            }
            for input in &next.input {
                let parent = input.previous_output.txid;
                // Syncs report the state of a parent only if it pays the wallet.
                let is_followed = self.graph.index.txout(input.previous_output).is_some();
                if is_followed
                    && !clear.contains(&parent)
                    && !self.is_anchored(parent)
                    && visited.insert(parent)
                    && let Some(ancestor) = graph.get_tx(parent)
                {
                    if self.is_evicted(parent)
                        && !(self.is_unsent(parent) && self.spends_own_coins(&ancestor))
                    {
                        missing = Some(Arc::clone(&ancestor));
                    }
                    waiting.push(ancestor);
                }
            }
        }
        missing.map(Obstacle::MissingAncestor)
    }

    /// Returns the known transactions that share an input with one.
    pub fn conflicts(&self, transaction: &Transaction) -> Vec<Txid> {
        let conflicts = self.graph.graph().direct_conflicts(transaction);
        let mut txids: Vec<Txid> = conflicts.map(|(_, txid)| txid).collect();
        txids.sort_unstable();
        txids.dedup();
        txids
    }

    /// Returns the descendants of a transaction that wait to be delivered.
    pub fn undelivered_descendants(&self, txid: Txid) -> Vec<Txid> {
        let descendants = self
            .graph
            .graph()
            .walk_descendants(txid, |_, child| Some(child));
        descendants
            .filter(|child| self.is_undelivered(*child))
            .collect()
    }

    /// Returns the inputs that are not coins of this wallet. Syncs do not see other spends of them.
    pub fn foreign_inputs(&self, transaction: &Transaction) -> Vec<OutPoint> {
        let inputs = transaction.input.iter().map(|input| input.previous_output);
        inputs
            .filter(|coin| self.graph.index.txout(*coin).is_none())
            .collect()
    }

    /// Returns whether the known transaction `other` has all outputs of a transaction, apart from change. It may add
    /// recipients. The amounts may differ if it has no change, because the recipient then pays for a fee bump.
    /// It may lack references, which another program can drop, but an output with another reference pays another request.
    pub fn pays_same(&self, transaction: &Transaction, other: Txid) -> bool {
        let Some(other) = self.graph.graph().get_tx(other) else {
            return false;
        };
        let [first, second] = [transaction, other.as_ref()].map(|it| {
            let outputs = it.output.iter();
            let paid =
                outputs.filter(|it| !self.is_change(&it.script_pubkey) && !references::is_data(it));
            paid.map(|it| (&it.script_pubkey, Some(it.value.to_sat())))
        });
        let (own, given) = (
            references::by_script(transaction),
            references::by_script(&other),
        );
        let mut scripts = first.clone().map(|(script, _)| script);
        if scripts.any(|it| given.contains_key(it) && given.get(it) != own.get(it)) {
            return false;
        }
        match compare(first, second) {
            Likeness::Same | Likeness::Included => true,
            Likeness::Less(_) | Likeness::OtherAmounts => !other
                .output
                .iter()
                .any(|it| self.is_change(&it.script_pubkey)),
            Likeness::Different => false,
        }
    }

    /// Returns whether a transaction is in a known block. This does not use the view, which depends on it.
    fn is_anchored(&self, txid: Txid) -> bool {
        self.anchor(txid).is_some()
    }

    /// Returns the known block that has a transaction.
    pub(super) fn anchor(&self, txid: Txid) -> Option<&ConfirmationBlockTime> {
        let mut anchors = self.graph.graph().all_anchors().get(&txid)?.iter();
        anchors.find(|anchor| self.blocks.at(anchor.block_id.height) == Some(anchor.block_id.hash))
    }
}
