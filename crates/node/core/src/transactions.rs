//! Submission of transactions to the mempool.

use std::collections::BTreeSet;

use rayon::prelude::*;
use synod_mempool::{
    self as mempool, MemberResult, Mempool, Options, Prepared, Rejected, Verified,
};
use synod_primitives::{PeerId, Transaction, Txid};
use synod_storage::StorageError;

use crate::chain::Chain;
use crate::event::Event;
use crate::node::{Node, SharedMempool, context, read, write};

/// The minimum batch size when verification is split across threads.
const MIN_VERIFIED_TOGETHER: usize = 8;

/// A submitted transaction.
#[derive(Clone, Debug)]
pub struct SubmittedTransaction {
    /// The transaction.
    pub transaction: Transaction,
    /// The sender's admission options.
    pub options: Options,
    /// Who sent it.
    pub from: PeerId,
}

/// The result of submitting a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Admission {
    /// It is in the mempool now.
    Accepted(mempool::Accepted),
    /// It is held in memory until its parents come, for 20 minutes at most.
    Held(Rejected),
    /// It is refused.
    Rejected(Rejected),
}

impl Node {
    /// Submits transactions to the mempool, in order; scripts are verified on all threads.
    /// Orphans that waited for one of them are admitted after it.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn submit_transactions(
        &mut self,
        group: &[SubmittedTransaction],
        now: u64,
    ) -> Result<Vec<Admission>, StorageError> {
        let results = self.admit(group, now)?;
        let mut admitted = Vec::new();
        let mut admissions = Vec::with_capacity(results.len());
        for (submitted, result) in group.iter().zip(results) {
            admissions.push(match result {
                Ok(accepted) => {
                    admitted.push(accepted.txid);
                    Admission::Accepted(accepted)
                }
                Err(rejected) => self.record_rejection(submitted, rejected, now, &mut admitted),
            });
        }
        self.admit_orphans_of(admitted, now)?;
        self.take_mempool_events();
        Ok(admissions)
    }

    /// Admits what can be admitted, parents before their children regardless of the input order.
    ///
    /// Correctness: scripts are verified without the mempool lock, so readers never wait for them.
    /// A transaction that spends from others of the same call waits until those are admitted; each
    /// round admits at least one, so the loop terminates.
    pub(crate) fn admit(
        &mut self,
        group: &[SubmittedTransaction],
        now: u64,
    ) -> Result<Vec<Result<mempool::Accepted, Rejected>>, StorageError> {
        self.fetch_coins_of(group.iter().map(|it| &it.transaction))?;
        let mut results: Vec<Option<Result<mempool::Accepted, Rejected>>> = Vec::new();
        results.resize_with(group.len(), || None);
        let mut open: Vec<usize> = (0..group.len()).collect();
        let mut waiting: Vec<(usize, Rejected)> = Vec::new();
        while !open.is_empty() {
            let (orphans, admitted) = self.admit_round(group, open, now, &mut results);
            waiting.extend(orphans);
            let has_new_parent = |(_, missing): &mut (usize, Rejected)| {
                let parents = missing.missing_parents().unwrap_or_default();
                parents.iter().any(|it| admitted.contains(it))
            };
            let adopted = waiting.extract_if(.., has_new_parent);
            open = adopted.map(|(index, _)| index).collect();
            open.sort_unstable();
        }
        for (index, missing) in waiting {
            results[index] = Some(Err(missing));
        }
        let finished = results.into_iter();
        Ok(finished
            .map(|it| it.expect("each was admitted, refused, or found without parents"))
            .collect())
    }

    /// Admits the transactions whose parents are available. Returns those with missing inputs, and the admitted txids.
    fn admit_round(
        &self,
        group: &[SubmittedTransaction],
        open: Vec<usize>,
        now: u64,
        results: &mut [Option<Result<mempool::Accepted, Rejected>>],
    ) -> (Vec<(usize, Rejected)>, BTreeSet<Txid>) {
        let context = context(&self.chain, now);
        let mut waiting = Vec::new();
        let mut prepared = Vec::new();
        let mut places = Vec::new();
        {
            let mempool = read(&self.mempool);
            let unadmitted = read(&self.unadmitted);
            for index in open {
                let submitted = &group[index];
                let wtxid = submitted.transaction.wtxid();
                // Attack catalogue M15: scripts that failed are not run again.
                if let Some(known) = unadmitted.refused.failed_scripts(&wtxid) {
                    results[index] = Some(Err(known));
                    continue;
                }
                match mempool.prepare(&submitted.transaction, &context, submitted.options) {
                    Ok(step) => {
                        prepared.push(step);
                        places.push(index);
                    }
                    Err(error) if error.missing_parents().is_some() => {
                        waiting.push((index, error));
                    }
                    Err(error) => results[index] = Some(Err(error)),
                }
            }
        }
        let mut admitted = BTreeSet::new();
        for (index, verified) in places.into_iter().zip(verify_all(&self.chain, prepared)) {
            let inserted = verified.and_then(|it| write(&self.mempool).insert(it, &context));
            admitted.extend(inserted.as_ref().ok().map(|it| it.txid));
            results[index] = Some(inserted);
        }
        (waiting, admitted)
    }

    /// Checks a transaction as submitting it would, and changes nothing.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn test_transaction(
        &mut self,
        transaction: &Transaction,
        options: Options,
        now: u64,
    ) -> Result<Result<mempool::Accepted, Rejected>, StorageError> {
        self.fetch_coins_of(std::iter::once(transaction))?;
        let context = context(&self.chain, now);
        Ok(read(&self.mempool).test_accept(transaction, &context, options))
    }

    /// Checks transactions that may depend on each other, parents first, and changes nothing.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn test_package(
        &mut self,
        transactions: &[Transaction],
        options: Options,
        now: u64,
    ) -> Result<mempool::PackageResult, StorageError> {
        self.fetch_coins_of(transactions.iter())?;
        let context = context(&self.chain, now);
        Ok(read(&self.mempool).test_package(transactions, &context, options))
    }

    /// Submits a package: parents and the child that pays for them.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn submit_package(
        &mut self,
        transactions: &[Transaction],
        options: Options,
        now: u64,
    ) -> Result<mempool::PackageResult, StorageError> {
        self.fetch_coins_of(transactions.iter())?;
        let result = self.accept_package(transactions, options, now);
        let admitted = result.members.iter().filter_map(|member| match member {
            MemberResult::Accepted { accepted, .. } => Some(accepted.txid),
            _ => None,
        });
        self.admit_orphans_of(admitted.collect(), now)?;
        self.take_mempool_events();
        Ok(result)
    }

    /// Submits a package whose coins were fetched; the mempool is free while scripts run.
    pub(crate) fn accept_package(
        &self,
        transactions: &[Transaction],
        options: Options,
        now: u64,
    ) -> mempool::PackageResult {
        let mut pool = Locked {
            mempool: &self.mempool,
            threads: &self.chain.threads().pool,
        };
        mempool::accept_package(&mut pool, transactions, &context(&self.chain, now), options)
    }

    /// Drops expired mempool entries, orphans and underpaying parents. `now` is Unix time.
    pub fn expire(&mut self, now: u64) {
        write(&self.mempool).enforce_limits(now);
        write(&self.unadmitted).expire(now);
        self.take_mempool_events();
    }

    /// Drops a transaction with its descendants until the next block; returns what left the mempool.
    pub fn drop_transaction(&mut self, txid: Txid) -> Vec<Txid> {
        let dropped = write(&self.mempool).drop_until_next_block(txid);
        self.take_mempool_events();
        dropped
    }

    /// Adds to a transaction's fee delta and returns the new delta, in satoshis.
    ///
    /// # Errors
    /// Too many transactions have a fee delta.
    pub fn prioritise(
        &mut self,
        txid: Txid,
        delta_sat: i64,
    ) -> Result<i64, mempool::TooManyFeeDeltas> {
        let fee_delta_sat = write(&self.mempool).prioritise(txid, delta_sat)?;
        self.events.push(Event::Prioritised {
            txid,
            fee_delta_sat,
        });
        Ok(fee_delta_sat)
    }
}

/// Mempool access for package admission: locked briefly, and never while scripts run.
struct Locked<'n> {
    mempool: &'n SharedMempool,
    threads: &'n rayon::ThreadPool,
}

impl mempool::Shared for Locked<'_> {
    fn read<T>(&self, look: impl FnOnce(&Mempool) -> T) -> T {
        look(&read(self.mempool))
    }

    fn write<T>(&mut self, change: impl FnOnce(&mut Mempool) -> T) -> T {
        change(&mut write(self.mempool))
    }

    fn verify(&self, prepared: Prepared) -> Result<Verified, Rejected> {
        self.threads.install(|| prepared.verify())
    }
}

/// Verifies the scripts of prepared transactions, on all threads when that is worth it; the
/// results are in their order.
pub(crate) fn verify_all(
    chain: &Chain,
    prepared: Vec<Prepared>,
) -> Vec<Result<Verified, Rejected>> {
    let threads = chain.threads().count;
    if prepared.len() < 2 || threads < 2 {
        return Prepared::verify_together(prepared);
    }
    // Several parts for each thread, as some transactions take far longer than others; not so small
    // that nothing is left to verify as a batch.
    let part = prepared
        .len()
        .div_ceil(threads * 4)
        .max(MIN_VERIFIED_TOGETHER);
    let mut rest = prepared;
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let after = rest.split_off(part.min(rest.len()));
        parts.push(std::mem::replace(&mut rest, after));
    }
    let verified = || {
        parts
            .into_par_iter()
            .flat_map_iter(Prepared::verify_together)
    };
    chain.threads().pool.install(|| verified().collect())
}

/// Clones the mempool, so that a reorganization can update the copy while readers use the original.
pub(crate) fn copy_of(mempool: &std::sync::RwLock<Mempool>) -> Mempool {
    read(mempool).clone()
}
