//! Restoring a saved mempool.

use synod_mempool::{RejectionClass, Restored, SavedMempool};
use synod_primitives::{PeerId, Transaction, Txid};
use synod_storage::StorageError;

use crate::node::{Node, read, write};
use crate::transactions::SubmittedTransaction;

impl Node {
    /// Restores a part of a saved mempool; scripts are verified on all threads, while others read
    /// the mempool. The parts of one file come in its order.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn restore_mempool(
        &mut self,
        saved: &SavedMempool,
        now: u64,
    ) -> Result<Restored, StorageError> {
        write(&self.mempool).restore_fee_deltas(saved);
        let policy = read(&self.mempool).policy().clone();
        let returning = saved.transactions.iter().filter_map(|it| {
            Some(SubmittedTransaction {
                transaction: Transaction::clone(&it.transaction),
                options: it.options(&policy, now)?,
                from: PeerId::LOCAL,
            })
        });
        let returning: Vec<SubmittedTransaction> = returning.collect();
        self.readmit(returning.clone(), now)?;
        let here: Vec<Txid> = {
            let mempool = read(&self.mempool);
            let found = returning.iter().map(|it| &it.transaction);
            let found = found.filter(|it| mempool.find_by_wtxid(&it.wtxid()).is_some());
            found.map(Transaction::txid).collect()
        };
        let restored = Restored {
            admitted: here.len(),
            expired: saved.transactions.len() - returning.len(),
            refused: returning.len() - here.len(),
        };
        self.admit_orphans_of(here, now)?;
        self.take_mempool_events();
        Ok(restored)
    }

    /// Admits transactions; those that are too cheap alone, together with a child that pays.
    fn readmit(
        &mut self,
        mut left: Vec<SubmittedTransaction>,
        now: u64,
    ) -> Result<(), StorageError> {
        loop {
            let results = self.admit(&left, now)?;
            let mut without_parents = Vec::new();
            for (submitted, result) in left.into_iter().zip(results) {
                match result.map_err(|it| it.class()) {
                    Err(RejectionClass::MissingInputs) => without_parents.push(submitted),
                    Err(RejectionClass::Reconsiderable) => {
                        let mut unadmitted = write(&self.unadmitted);
                        unadmitted
                            .underpaid
                            .add(&submitted.transaction, PeerId::LOCAL, now);
                    }
                    _ => {}
                }
            }
            left = Vec::new();
            let mut has_more = false;
            for submitted in without_parents {
                if self.readmit_with_parents(&submitted, now)? {
                    has_more = true;
                } else {
                    left.push(submitted);
                }
            }
            // Newly admitted transactions may be the missing parents of others.
            if !has_more || left.is_empty() {
                return Ok(());
            }
        }
    }

    /// Submits a transaction with those of its parents that were too cheap alone.
    fn readmit_with_parents(
        &mut self,
        submitted: &SubmittedTransaction,
        now: u64,
    ) -> Result<bool, StorageError> {
        let mut parents: Vec<Txid> = Vec::new();
        for input in submitted.transaction.inputs() {
            if !parents.contains(&input.prevout.txid) {
                parents.push(input.prevout.txid);
            }
        }
        let mut package = Vec::new();
        let mut too_cheap = Vec::new();
        {
            let (mempool, unadmitted) = (read(&self.mempool), read(&self.unadmitted));
            for txid in &parents {
                if let Some(parent) = unadmitted.underpaid.find_by_txid(txid) {
                    too_cheap.push(parent.wtxid());
                    package.push(Transaction::clone(parent));
                } else if let Some(entry) = mempool.find(txid) {
                    package.push(Transaction::clone(entry.transaction()));
                }
            }
        }
        if too_cheap.is_empty() {
            return Ok(false);
        }
        package.push(submitted.transaction.clone());
        self.fetch_coins_of(package.iter())?;
        let is_here = self
            .accept_package(&package, submitted.options, now)
            .error
            .is_none();
        if is_here {
            let mut unadmitted = write(&self.unadmitted);
            for wtxid in &too_cheap {
                unadmitted.underpaid.remove(wtxid);
            }
        }
        Ok(is_here)
    }
}
