//! Transactions that are not admitted alone: orphans, and parents that pay too little.

use synod_mempool::{self as mempool, MemberResult, Options, Rejected, RejectionClass};
use synod_primitives::{PeerId, Transaction, Txid};
use synod_storage::StorageError;

use crate::node::{Node, read, write};
use crate::transactions::{Admission, SubmittedTransaction};

impl Node {
    /// Decides what is kept of a transaction that was not admitted.
    pub(crate) fn record_rejection(
        &self,
        submitted: &SubmittedTransaction,
        rejected: Rejected,
        now: u64,
        admitted: &mut Vec<Txid>,
    ) -> Admission {
        match rejected.class() {
            // The limit is that of one sender, so the transaction is still wanted from peers.
            _ if matches!(rejected, Rejected::MaxFeeExceeded { .. }) => {
                Admission::Rejected(rejected)
            }
            RejectionClass::MissingInputs if submitted.options.discard_orphan => {
                Admission::Rejected(rejected)
            }
            RejectionClass::MissingInputs => self.hold_orphan(submitted, rejected, now, admitted),
            RejectionClass::Reconsiderable if submitted.from != PeerId::LOCAL => {
                self.pair_with_child(submitted, rejected, now, admitted)
            }
            // A witness can be changed by any relaying peer, and a conflicting transaction may be
            // gone soon.
            RejectionClass::Witness | RejectionClass::Conflict | RejectionClass::Reconsiderable => {
                Admission::Rejected(rejected)
            }
            RejectionClass::Consensus | RejectionClass::Policy | RejectionClass::Premature => {
                let mut unadmitted = write(&self.unadmitted);
                unadmitted
                    .refused
                    .insert(submitted.transaction.wtxid(), rejected.clone());
                Admission::Rejected(rejected)
            }
        }
    }

    /// Holds an orphan, or admits it together with the one parent that pays too little alone.
    fn hold_orphan(
        &self,
        submitted: &SubmittedTransaction,
        rejected: Rejected,
        now: u64,
        admitted: &mut Vec<Txid>,
    ) -> Admission {
        if let Some([parent]) = rejected.missing_parents() {
            let parent = read(&self.unadmitted)
                .underpaid
                .find_by_txid(parent)
                .cloned();
            if let Some(parent) = parent.filter(|_| submitted.from != PeerId::LOCAL) {
                let pair = [Transaction::clone(&parent), submitted.transaction.clone()];
                let [_, child] = self.submit_pair(&pair, now, admitted);
                if let Some(accepted) = child {
                    write(&self.unadmitted).underpaid.remove(&parent.wtxid());
                    return Admission::Accepted(accepted);
                }
            }
        }
        let mut unadmitted = write(&self.unadmitted);
        if unadmitted
            .orphans
            .add(&submitted.transaction, submitted.from, now)
        {
            let (wtxid, limit) = (
                submitted.transaction.wtxid(),
                submitted.options.max_fee_rate,
            );
            unadmitted.orphans.set_max_fee_rate(&wtxid, limit);
            Admission::Held(rejected)
        } else {
            Admission::Rejected(rejected)
        }
    }

    /// Admits a transaction that pays too little alone together with an orphan that spends it.
    ///
    /// Security: one package is tried each time that it is sent, so a flood of children costs
    /// what a flood of transactions costs.
    fn pair_with_child(
        &self,
        submitted: &SubmittedTransaction,
        rejected: Rejected,
        now: u64,
        admitted: &mut Vec<Txid>,
    ) -> Admission {
        let parent = &submitted.transaction;
        let children = read(&self.unadmitted).orphans.children_of(&parent.txid());
        if let Some((child, _)) = children.last() {
            let pair = [parent.clone(), Transaction::clone(child)];
            let [accepted, paying] = self.submit_pair(&pair, now, admitted);
            if paying.is_some() {
                write(&self.unadmitted).orphans.remove(&child.wtxid());
            }
            if let Some(accepted) = accepted {
                return Admission::Accepted(accepted);
            }
        }
        write(&self.unadmitted)
            .underpaid
            .add(parent, submitted.from, now);
        Admission::Rejected(rejected)
    }

    /// Returns the options with which an orphan was submitted.
    fn orphan_options(&self, orphan: &Transaction) -> Options {
        Options {
            max_fee_rate: read(&self.unadmitted).orphans.max_fee_rate(&orphan.wtxid()),
            ..Options::default()
        }
    }

    /// Submits one parent with one child; their coins have been fetched one by one before.
    fn submit_pair(
        &self,
        pair: &[Transaction; 2],
        now: u64,
        admitted: &mut Vec<Txid>,
    ) -> [Option<mempool::Accepted>; 2] {
        let result = self.accept_package(pair, self.orphan_options(&pair[1]), now);
        let mut members = result.members.into_iter().map(|member| match member {
            MemberResult::Accepted { accepted, .. } => {
                admitted.push(accepted.txid);
                Some(accepted)
            }
            _ => None,
        });
        [members.next().flatten(), members.next().flatten()]
    }

    /// Admits orphans that spend from transactions that were admitted or confirmed, and those that spend from
    /// them.
    ///
    /// Correctness: each admitted orphan leaves the pool, so the loop terminates.
    pub(crate) fn admit_orphans_of(
        &mut self,
        mut parents: Vec<Txid>,
        now: u64,
    ) -> Result<(), StorageError> {
        while let Some(parent) = parents.pop() {
            let children = read(&self.unadmitted).orphans.children_of(&parent);
            if children.is_empty() {
                continue;
            }
            let group: Vec<SubmittedTransaction> = children
                .into_iter()
                .map(|(child, from)| SubmittedTransaction {
                    transaction: Transaction::clone(&child),
                    options: self.orphan_options(&child),
                    from,
                })
                .collect();
            let results = self.admit(&group, now)?;
            let mut unadmitted = write(&self.unadmitted);
            for (submitted, result) in group.iter().zip(results) {
                let wtxid = submitted.transaction.wtxid();
                match result {
                    Ok(accepted) => parents.push(accepted.txid),
                    // Another parent is still missing, so it stays an orphan with its original expiry.
                    Err(error) if error.missing_parents().is_some() => continue,
                    Err(_) => {}
                }
                unadmitted.orphans.remove(&wtxid);
            }
        }
        Ok(())
    }
}
