//! The state of a wallet, as the entries of its journal build it. No I/O happens here.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::OnceLock;

use bitcoin::{Block, BlockHash, OutPoint, Transaction, Txid};
use serde_json::{Value, json};
use synod_api::node::mempool_lookup::DetailedEntry;

use super::WALLET_ERROR;
use super::account::CHANGE;
use super::coins::Unspent;
use super::entry::{BlockId, Entry, Flags, Note, VERSION};
use super::keychains::Keychains;
use crate::error::Result;

/// A transaction that pays to the wallet or spends from it.
pub(super) struct Record {
    pub(super) txid: Txid,
    pub(super) transaction: Transaction,
    /// When the wallet saw it, or the time of its block if that is earlier.
    pub(super) time: u64,
    pub(super) received: u64,
    /// Its block, and its position there.
    pub(super) confirmed: Option<(BlockId, Option<usize>)>,
    /// The lowest block that conflicts with it.
    pub(super) conflict: Option<BlockId>,
    pub(super) is_abandoned: bool,
    pub(super) note: Note,
    pub(super) replaced_by: Option<Txid>,
}

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) flags: Flags,
    pub(super) keychains: Keychains,
    pub(super) labels: BTreeMap<String, String>,
    /// The coins that were locked over JSON-RPC. For those of the account, the wallet service knows whether they still are.
    pub(super) locks: BTreeSet<OutPoint>,
    /// The locks that a spend has ended, until the account has been notified.
    pub(super) ended_locks: BTreeSet<OutPoint>,
    /// See [`Entry::Funded`].
    pub(super) funded: BTreeSet<Txid>,
    /// The transactions in the order in which the wallet saw them.
    pub(super) records: Vec<Record>,
    positions: HashMap<Txid, usize>,
    pub(super) spenders: BTreeMap<OutPoint, Vec<Txid>>,
    /// The last block that was processed; `None` until the creation is complete.
    pub(super) tip: Option<BlockHash>,
    pub(super) height: u32,
    /// The confirmations that consensus requires of a coinbase output.
    pub(super) maturity: u32,
    /// The entries of the wallet's transactions, of their conflicts and of their ancestors. Not stored.
    pub(super) mempool: HashMap<Txid, DetailedEntry>,
    /// The mempool's transactions that conflict with each transaction or an ancestor. Not stored.
    pub(super) mempool_conflicts: HashMap<Txid, BTreeSet<Txid>>,
    /// The result of walking all transactions. Each entry, and each change of `mempool` or its conflicts, discards it.
    pub(super) unspent: OnceLock<Vec<Unspent>>,
    /// The entries that are applied but not yet in the journal.
    pub(super) unsaved: Vec<Value>,
    /// The changed transactions, each with its block then, that `-walletnotify` has yet to report.
    pub(super) changes: Vec<(Txid, Option<BlockId>)>,
}

impl Ledger {
    /// Applies an entry and queues it for the journal.
    pub(super) fn record(&mut self, entry: Entry) -> Result<()> {
        let stored = json!(entry);
        self.apply(entry)?;
        self.unsaved.push(stored);
        Ok(())
    }

    pub(super) fn apply(&mut self, entry: Entry) -> Result<()> {
        self.unspent.take();
        match entry {
            Entry::Created {
                version: 1..=VERSION,
                flags,
            } => {
                *self = Self {
                    flags,
                    ..Self::default()
                }
            }
            Entry::Created { version, .. } => {
                return Err(WALLET_ERROR.error(format!(
                    "The wallet has format {version}, which needs a newer Synod"
                )));
            }
            Entry::Descriptor(import) => self.keychains.insert(import)?,
            Entry::Issued { descriptor, next } => self.keychains.advance(descriptor, next)?,
            Entry::Label { address, label } => _ = self.labels.insert(address, label),
            Entry::Lock { coin, locked } => {
                self.ended_locks.remove(&coin);
                if locked {
                    self.locks.insert(coin);
                } else {
                    self.locks.remove(&coin);
                }
            }
            Entry::Transaction {
                raw,
                time,
                received,
            } => self.insert(raw, time, received),
            Entry::Note { txid, note } => {
                if let Some(original) = note.replaces {
                    self.update(original, |record| record.replaced_by = Some(txid));
                }
                self.update(txid, |record| record.note = note);
            }
            Entry::Confirmed {
                txid,
                block,
                position,
            } => self.update(txid, |record| record.confirmed = Some((block, position))),
            Entry::Conflicted { txid, block } => {
                self.update(txid, |record| {
                    (record.conflict, record.is_abandoned) = (Some(block), false);
                });
            }
            Entry::Abandoned { txid, abandoned } => {
                self.update(txid, |record| record.is_abandoned = abandoned);
            }
            Entry::Funded(txid) => _ = self.funded.insert(txid),
            Entry::Rewound(height) => self.forget_blocks_above(height),
            Entry::Tip { .. } if self.flags.has_account && self.keychains.all.len() <= CHANGE => {
                return Err(WALLET_ERROR.error("The wallet's journal lacks its descriptors"));
            }
            Entry::Tip { hash, height } => (self.tip, self.height) = (Some(hash), height),
        }
        Ok(())
    }

    fn insert(&mut self, transaction: Transaction, time: u64, received: u64) {
        let txid = transaction.compute_txid();
        if self.positions.contains_key(&txid) {
            // It has another witness.
            return self.update(txid, |record| record.transaction = transaction);
        }
        for input in transaction
            .input
            .iter()
            .filter(|_| !transaction.is_coinbase())
        {
            self.spenders
                .entry(input.previous_output)
                .or_default()
                .push(txid);
            self.ended_locks
                .extend(self.locks.take(&input.previous_output));
        }
        self.positions.insert(txid, self.records.len());
        self.records.push(Record {
            txid,
            transaction,
            time,
            received,
            confirmed: None,
            conflict: None,
            is_abandoned: false,
            note: Note::default(),
            replaced_by: None,
        });
    }

    fn update(&mut self, txid: Txid, change: impl FnOnce(&mut Record)) {
        if let Some(position) = self.positions.get(&txid) {
            change(&mut self.records[*position]);
        }
    }

    /// A disconnected coinbase transaction cannot return to the mempool, so it is abandoned with its descendants.
    fn forget_blocks_above(&mut self, height: u32) {
        let mut orphans = Vec::new();
        for record in &mut self.records {
            record.conflict.take_if(|block| block.height > height);
            if record
                .confirmed
                .take_if(|(block, _)| block.height > height)
                .is_some()
                && record.transaction.is_coinbase()
            {
                orphans.push(record.txid);
            }
        }
        for txid in self.with_descendants(orphans) {
            self.update(txid, |record| record.is_abandoned = true);
        }
    }

    /// Returns whether the wallet has made a fee bump of a transaction.
    pub(super) fn is_bumped(&self, txid: Txid) -> bool {
        self.get(txid).is_some_and(|it| it.replaced_by.is_some())
    }

    pub(super) fn get(&self, txid: Txid) -> Option<&Record> {
        self.positions
            .get(&txid)
            .map(|position| &self.records[*position])
    }

    /// Makes an earlier block the tip.
    pub(super) fn rewind(&mut self, hash: BlockHash, height: u32) -> Result<()> {
        for record in &self.records {
            if record
                .confirmed
                .is_some_and(|(block, _)| block.height > height)
            {
                self.changes.push((record.txid, None));
            }
        }
        self.record(Entry::Tip { hash, height })?;
        self.record(Entry::Rewound(height))
    }

    /// Records what a block of the active chain confirms, and what it conflicts with. It may have been scanned before.
    pub(super) fn scan_block(&mut self, scanned: &Block, height: u32, now: u64) -> Result<()> {
        let block = BlockId {
            hash: scanned.block_hash(),
            height,
            time: scanned.header.time,
        };
        for (position, transaction) in scanned.txdata.iter().enumerate() {
            self.scan_confirmed(transaction, block, Some(position), now)?;
        }
        Ok(())
    }

    pub(super) fn scan_confirmed(
        &mut self,
        transaction: &Transaction,
        block: BlockId,
        position: Option<usize>,
        now: u64,
    ) -> Result<()> {
        for txid in self.with_descendants(self.direct_conflicts(transaction)) {
            let known = self.get(txid).and_then(|record| record.conflict);
            if known.is_none_or(|known| known.height > block.height) {
                self.record(Entry::Conflicted { txid, block })?;
                self.changes.push((txid, None));
            }
        }
        if let Some(txid) = self.add_if_relevant(transaction, now.min(block.time.into()), now)?
            && self.get(txid).and_then(|record| record.confirmed) != Some((block, position))
        {
            self.record(Entry::Confirmed {
                txid,
                block,
                position,
            })?;
            self.changes.push((txid, Some(block)));
        }
        Ok(())
    }

    /// Records a transaction that the mempool has accepted.
    pub(super) fn scan_unconfirmed(&mut self, transaction: &Transaction, now: u64) -> Result<()> {
        for txid in self.with_descendants(self.direct_conflicts(transaction)) {
            self.unspent.take();
            self.mempool_conflicts
                .entry(txid)
                .or_default()
                .insert(transaction.compute_txid());
        }
        let known = self.records.len();
        if let Some(txid) = self.add_if_relevant(transaction, now, now)?
            && self.records.len() > known
        {
            self.changes.push((txid, None));
        }
        Ok(())
    }

    fn add_if_relevant(
        &mut self,
        transaction: &Transaction,
        time: u64,
        received: u64,
    ) -> Result<Option<Txid>> {
        let mut is_relevant = transaction
            .input
            .iter()
            .any(|input| self.own_output(input.previous_output).is_some());
        for output in &transaction.output {
            let origins = self.keychains.origins(&output.script_pubkey).to_vec();
            is_relevant |= !origins.is_empty();
            for origin in origins {
                self.mark_issued(origin.keychain, origin.index + 1)?;
            }
        }
        if !is_relevant {
            return Ok(None);
        }
        let txid = transaction.compute_txid();
        if self
            .get(txid)
            .is_none_or(|known| known.transaction != *transaction)
        {
            self.record(Entry::Transaction {
                raw: transaction.clone(),
                time,
                received,
            })?;
        }
        if self.get(txid).is_some_and(|known| known.is_abandoned) {
            self.record(Entry::Abandoned {
                txid,
                abandoned: false,
            })?;
        }
        Ok(Some(txid))
    }

    /// Keeps a descriptor from issuing the addresses below `next`.
    pub(super) fn mark_issued(&mut self, descriptor: usize, next: u32) -> Result<()> {
        if self.keychains.all[descriptor].role.next < next {
            self.record(Entry::Issued { descriptor, next })?;
        }
        Ok(())
    }

    /// Returns the wallet's other transactions that spend one of a transaction's inputs.
    pub(super) fn direct_conflicts(&self, transaction: &Transaction) -> BTreeSet<Txid> {
        let spenders = transaction
            .input
            .iter()
            .filter_map(|input| self.spenders.get(&input.previous_output));
        let mut conflicts: BTreeSet<Txid> = spenders.flatten().copied().collect();
        if !conflicts.is_empty() {
            conflicts.remove(&transaction.compute_txid());
        }
        conflicts
    }

    pub(super) fn with_descendants(&self, roots: impl IntoIterator<Item = Txid>) -> BTreeSet<Txid> {
        let (mut found, mut pending) = (BTreeSet::new(), Vec::from_iter(roots));
        while let Some(txid) = pending.pop() {
            if found.insert(txid) {
                let outputs = OutPoint::new(txid, 0)..=OutPoint::new(txid, u32::MAX);
                pending.extend(
                    self.spenders
                        .range(outputs)
                        .flat_map(|(_, children)| children),
                );
            }
        }
        found
    }
}
