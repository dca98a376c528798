//! Following the explorer's change feed, at a cost that does not depend on the wallet's history (ADR 23).

use std::collections::BTreeSet;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Transaction, Txid},
    chain::{BlockId, ConfirmationBlockTime, Indexer as _},
};

use super::{MAX_NEW_SCRIPTS, ScriptQuery, ScriptUpdate, SyncPosition, SyncRun, Wallet};

/// The difference between two consecutive states of the explorer, for all wallets.
#[derive(Debug, Clone, Default)]
pub struct ChainChange {
    /// The explorer's state after it.
    pub state: String,
    /// The tip before it.
    pub previous_tip: BlockId,
    /// The tip after it.
    pub tip: BlockId,
    /// In a reorganization, the height above which all blocks were disconnected.
    pub fork_height: Option<u32>,
    /// The height of the last final block.
    pub final_height: Option<u32>,
    /// The transactions of the connected blocks, in order.
    pub confirmed: Vec<((Txid, Transaction), ConfirmationBlockTime)>,
    /// Transactions that entered the mempool, parents before children.
    pub added: Vec<(Txid, Transaction)>,
    /// Transactions that are no longer in the mempool or a block.
    pub removed: BTreeSet<Txid>,
    /// Transactions that entered the mempool and left it again.
    pub short_lived: Vec<(Txid, Transaction)>,
}

impl ChainChange {
    /// Returns all its transactions in the order of arrival.
    pub fn transactions(&self) -> impl Iterator<Item = &(Txid, Transaction)> {
        let confirmed = self.confirmed.iter().map(|(transaction, _)| transaction);
        self.short_lived.iter().chain(confirmed).chain(&self.added)
    }
}

/// What a change did to a wallet.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// The transactions that the wallet did not know, in the order of arrival.
    pub new: Vec<Txid>,
    /// Whether it moved the tip or concerned one of the wallet's transactions.
    pub is_relevant: bool,
    /// Whether transactions were replaced; that must be stored before the next change.
    pub has_conflicts: bool,
}

/// A query for the history of the scripts that were derived since the last sync.
#[derive(Debug)]
pub struct NewScripts {
    /// The query.
    pub query: ScriptQuery,
    from: SyncPosition,
    /// Where the queried receiving and change scripts end.
    ends: (u32, u32),
}

impl Wallet {
    /// Applies the next change. Returns `None`, with nothing changed, if the wallet is not in the state before it, for example
    /// because another process has synced it; it then needs a sync.
    pub fn apply_change(&mut self, change: &ChainChange, now_unix: u64) -> Option<Applied> {
        if !self.precedes(change) {
            return None;
        }
        let remaining = self.remaining_in_mempool(change);
        if let Some(height) = change.fork_height {
            self.follow_reorganization(&SyncRun::new(), height, change.tip.height)
                .ok()?;
        }
        let mut applied = Applied {
            new: self.record_past(&change.short_lived, now_unix),
            is_relevant: remaining.is_some() || change.tip != change.previous_tip,
            has_conflicts: false,
        };
        for ((txid, transaction), anchor) in &change.confirmed {
            if self.graph.index.is_tx_relevant(transaction) {
                applied.new.extend((!self.knows(*txid)).then_some(*txid));
                self.accept_confirmed(vec![(transaction.clone(), *anchor)]);
            }
        }
        if change.tip != change.previous_tip {
            self.blocks.insert(change.tip, &mut self.staged.local_chain);
            self.position.height = Some(change.tip.height);
            self.thin_blocks();
        }
        let mut pending = BTreeSet::new();
        for (txid, transaction) in &change.added {
            if self.graph.index.is_tx_relevant(transaction) {
                applied.new.extend((!self.knows(*txid)).then_some(*txid));
                self.apply_unconfirmed(transaction.clone(), now_unix);
                pending.insert(*txid);
            }
        }
        for txid in change
            .transactions()
            .map(|(txid, _)| txid)
            .chain(&change.removed)
        {
            self.in_mempool.remove(txid);
        }
        self.in_mempool.extend(&pending);
        applied.is_relevant |= !pending.is_empty() || !applied.new.is_empty();
        if let Some(remaining) = remaining {
            pending.extend(remaining.into_iter().filter(|txid| !self.is_evicted(*txid)));
            self.reconcile_mempool(&pending, now_unix);
        }
        applied.has_conflicts = !self.conflicts.replaced.is_empty();
        Some(applied)
    }

    /// Returns the transactions that count as being in the mempool although the explorer has not reported that: after a
    /// broadcast, a failed replacement or a write by another process. If later changes do not report one either, its removal
    /// may have been applied already, and only a sync finds that out.
    pub fn unverified(&self) -> BTreeSet<Txid> {
        let mut unverified = &self.expected_in_mempool() - &self.in_mempool;
        // Speed: the withdrawal of stake brings its unbonding back into the view, and no sync would ever report that.
        unverified.retain(|txid| self.is_followed(*txid) || !self.is_evicted(*txid));
        unverified
    }

    /// Adds the unknown ones of some transactions to the history, as having left the network; returns their ids.
    pub fn record_past<'t>(
        &mut self,
        transactions: impl IntoIterator<Item = &'t (Txid, Transaction)>,
        now_unix: u64,
    ) -> Vec<Txid> {
        let mut new = Vec::new();
        for (txid, transaction) in transactions {
            if !self.knows(*txid)
                && !transaction.is_coinbase()
                && self.graph.index.is_tx_relevant(transaction)
            {
                self.insert_found(transaction.clone());
                self.mark_seen(*txid, now_unix);
                self.evict(*txid, now_unix);
                new.push(*txid);
            }
        }
        new
    }

    /// Returns the query for scripts within a gap limit whose history is unknown; `None` if there are none, or the wallet was never synced.
    pub fn new_scripts(&mut self, gap: u32) -> Option<NewScripts> {
        self.position.height?;
        let derived = self.derive_up_to(gap);
        let end = |keychain: KeychainKind| {
            let start = self.watched(keychain);
            derived[&keychain].clamp(start, start + MAX_NEW_SCRIPTS)
        };
        let scripts = self.scripts(|keychain| self.watched(keychain)..end(keychain));
        (!scripts.is_empty()).then(|| NewScripts {
            query: ScriptQuery {
                scripts,
                ..ScriptQuery::default()
            },
            from: self.position,
            ends: (end(KeychainKind::External), end(KeychainKind::Internal)),
        })
    }

    /// Marks new scripts as synced, after the changes up to the response were applied. Returns `false` if they have a
    /// transaction that those lacked, or one that moves the lookahead again; the wallet then needs a sync.
    pub fn accept_new_scripts(&mut self, asked: &NewScripts, response: ScriptUpdate) -> bool {
        let confirmed = response
            .confirmed
            .into_iter()
            .map(|(transaction, _)| transaction);
        let pending = response
            .pending
            .into_iter()
            .filter_map(|(_, transaction)| transaction);
        let transactions: Vec<Transaction> = confirmed.chain(pending).collect();
        if response.covered != response.tip
            || (self.position.external, self.position.internal)
                != (asked.from.external, asked.from.internal)
            || !transactions
                .iter()
                .all(|transaction| self.is_followed(transaction.compute_txid()))
        {
            return false;
        }
        let revealed = self.revealed();
        // Some of their outputs may pay scripts that were derived later.
        for transaction in transactions {
            self.insert(transaction);
        }
        (self.position.external, self.position.internal) = asked.ends;
        self.revealed() == revealed
    }

    /// Returns whether the wallet is at the change's previous tip, and has no later replacement of what it adds.
    fn precedes(&self, change: &ChainChange) -> bool {
        let BlockId { height, hash } = change.previous_tip;
        let stays = |txid: Txid| {
            !change.removed.contains(&txid)
                && !self.is_evicted(txid)
                && self.is_canonical(txid)
                && !self.is_undelivered(txid)
        };
        let is_replaced = |(txid, transaction): &(Txid, Transaction)| {
            let inputs = transaction.input.iter();
            let mut spenders =
                inputs.flat_map(|input| self.graph.graph().outspends(input.previous_output));
            spenders.any(|other| other != txid && stays(*other))
        };
        self.position.height == Some(height)
            && self.blocks.at(height) == Some(hash)
            && !change.added.iter().any(is_replaced)
    }

    /// Returns the wallet's transactions that a change does not remove from the mempool; `None` if it can remove none.
    fn remaining_in_mempool(&self, change: &ChainChange) -> Option<BTreeSet<Txid>> {
        let short_lived = change.short_lived.iter().map(|(txid, _)| txid);
        // As in a sync, a payment that touches none of the wallet's scripts is not expected there.
        let unfollowed = change
            .transactions()
            .map(|(txid, _)| txid)
            .filter(|txid| self.knows(**txid) && !self.is_followed(**txid));
        let gone = change.removed.iter().chain(short_lived).chain(unfollowed);
        let gone: BTreeSet<Txid> = gone.copied().filter(|txid| self.knows(*txid)).collect();
        (change.fork_height.is_some() || !gone.is_empty())
            .then(|| &self.expected_in_mempool() - &gone)
    }

    pub(in crate::wallet) fn knows(&self, txid: Txid) -> bool {
        self.graph.graph().get_tx(txid).is_some()
    }
}

#[cfg(test)]
mod tests;
