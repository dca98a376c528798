//! Tracking of conflicting transactions, which spend the same coins.

use std::collections::BTreeMap;

use bdk_wallet::bitcoin::{Transaction, TxIn, Txid};

use super::Wallet;

/// Changes to the state of conflicting transactions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Conflicts {
    /// Those whose place another has taken, with what built on them.
    pub replaced: Vec<Txid>,
    /// Those that took their place.
    pub replacing: Vec<Txid>,
    /// Of the lost ones, payments of this wallet to others that depended on a replaced transaction.
    pub orphaned: Vec<Txid>,
}

impl Wallet {
    /// Takes what changed since the last call, to be noted with the payments.
    pub fn take_conflicts(&mut self) -> Conflicts {
        std::mem::take(&mut self.conflicts)
    }

    /// Evicts the transactions that conflict with one that the network has accepted.
    pub(super) fn evict_conflicts_of(&mut self, winner: &Transaction, now: u64) {
        let mut lost = self.conflicting_transactions(winner);
        // A replacement that has not been sent excludes what it is to replace, and is still to come.
        lost.retain(|txid| {
            if self.is_unsent(*txid) {
                !self.conflicts(winner).contains(txid)
            } else {
                !self.is_evicted(*txid)
            }
        });
        if lost.is_empty() {
            return;
        }
        let graph = self.graph.graph();
        // The wallet's own transactions replace each other on purpose; those that only depend on them are lost.
        let mut intended: Vec<Txid> = graph.direct_conflicts(winner).map(|it| it.1).collect();
        if !self.spends_own_coins(winner) {
            intended.clear();
        }
        let orphaned = lost.iter().copied().filter(|txid| {
            let known = graph.get_tx(*txid).filter(|_| !intended.contains(txid));
            known.is_some_and(|known| self.spends_own_coins(&known) && self.pays_others(&known))
        });
        let orphaned: Vec<Txid> = orphaned.collect();
        self.conflicts.orphaned.extend(orphaned);
        for txid in &lost {
            self.mark_evicted(*txid, now);
        }
        self.conflicts.replaced.extend(lost);
        self.conflicts.replacing.push(winner.compute_txid());
    }

    /// Returns the known transactions that equal an unsigned one except for signatures, lock time and the first sequence
    /// number, keyed by the last two.
    pub fn variants(&self, unsigned: &Transaction) -> BTreeMap<(u32, u32), Txid> {
        let graph = self.graph.graph();
        let coin = |input: &TxIn| input.previous_output;
        unsigned
            .input
            .iter()
            .take(1)
            .flat_map(|input| graph.outspends(input.previous_output))
            .filter_map(|txid| {
                let other = graph.get_tx(*txid)?;
                let is_variant = other.output == unsigned.output
                    && other
                        .input
                        .iter()
                        .map(coin)
                        .eq(unsigned.input.iter().map(coin));
                let key = (
                    other.lock_time.to_consensus_u32(),
                    other.input.first()?.sequence.0,
                );
                is_variant.then_some((key, *txid))
            })
            .collect()
    }

    /// Returns whether an input of a transaction is a coin of this wallet.
    pub fn spends_own_coins(&self, transaction: &Transaction) -> bool {
        let mut inputs = transaction.input.iter();
        inputs.any(|input| self.graph.index.txout(input.previous_output).is_some())
    }

    fn pays_others(&self, transaction: &Transaction) -> bool {
        let mut scripts = transaction.output.iter().map(|it| it.script_pubkey.clone());
        scripts.any(|script| self.graph.index.index_of_spk(script).is_none())
    }

    pub(super) fn is_evicted(&self, txid: Txid) -> bool {
        let graph = self.graph.graph();
        let gone = graph.get_last_evicted(txid);
        let seen = graph.get_tx_node(txid).and_then(|node| node.last_seen);
        gone.is_some() && gone >= seen
    }
}
