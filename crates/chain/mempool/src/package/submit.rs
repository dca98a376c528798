//! Submitting packages (Core: `AcceptPackage`, `AcceptMultipleTransactions`).

use std::collections::BTreeMap;

use synod_primitives::{Transaction, Wtxid};

use super::checks::fail;
use super::{
    MemberResult, PackageError, PackageResult, check_child_with_parents, check_well_formed,
};
use crate::admission::{Accepted, AdmissionContext, Context, Mode, Options};
use crate::entry::Entry;
use crate::fee_rate::FeeRate;
use crate::pool::Mempool;
use crate::rejected::{Rejected, RejectionClass};
use crate::shared::Shared;

/// The results of the members, by wtxid.
pub(super) type Results = BTreeMap<Wtxid, MemberResult>;

/// Admits a child, which comes last, with its unconfirmed parents. Members that fail individually for a low
/// fee or missing inputs are retried at their combined fee rate.
///
/// The caller has fetched the coins that [`Mempool::wanted_coins`] returns for each member. Members that are
/// valid by themselves stay even when others are refused.
pub fn accept_package(
    pool: &mut impl Shared,
    package: &[Transaction],
    context: &Context<'_>,
    options: Options,
) -> PackageResult {
    if let Err(error) = check_shape(package, context) {
        return PackageResult::refused(error, package);
    }
    let mut results = Results::new();
    let mut error = None;
    let mut together = Vec::new();
    for transaction in package {
        let result = accept_member(pool, transaction, context, options);
        if let MemberResult::Rejected(rejected) = &result {
            match rejected.class() {
                RejectionClass::Reconsiderable | RejectionClass::MissingInputs => {
                    together.push(transaction.clone());
                }
                _ => error = Some(PackageError::TransactionFailed),
            }
        }
        results.insert(transaction.wtxid(), result);
    }
    if error.is_none() {
        error = accept_rest(pool, &together, (context, options), &mut results).err();
    }
    pool.write(|mempool| {
        mempool.enforce_limits(context.now);
        error = mempool.mark_evicted(package, &mut results).or(error.take());
        mempool.self_check();
    });
    PackageResult::of(error, package, &results)
}

/// Retries the members that failed individually. A single one is validated alone again, because package rules
/// would let it replace entries without paying for them.
fn accept_rest(
    pool: &mut impl Shared,
    members: &[Transaction],
    (context, options): (&Context<'_>, Options),
    results: &mut Results,
) -> Result<(), PackageError> {
    match members {
        [] => Ok(()),
        [single] => match accept_member(pool, single, context, options) {
            MemberResult::Rejected(rejected) => Err(fail(single, rejected, results)),
            result => {
                results.insert(single.wtxid(), result);
                Ok(())
            }
        },
        _ => accept_together(pool, members, (context, options), results),
    }
}

fn check_shape(package: &[Transaction], context: &Context<'_>) -> Result<(), PackageError> {
    check_well_formed(package)?;
    let child = check_child_with_parents(package)?;
    let is_here = |input: &synod_primitives::TxIn| {
        package
            .iter()
            .any(|parent| parent.txid() == input.prevout.txid)
            || context.coins.coin(&input.prevout).is_some()
    };
    match child.inputs().iter().all(is_here) {
        true => Ok(()),
        false => Err(PackageError::NotChildWithUnconfirmedParents),
    }
}

fn accept_member(
    pool: &mut impl Shared,
    transaction: &Transaction,
    context: &Context<'_>,
    options: Options,
) -> MemberResult {
    let found = pool.read(|mempool| {
        let entry = mempool.find(&transaction.txid());
        if let Some(entry) = entry {
            return Err(Box::new(already_known(entry, transaction.wtxid())));
        }
        let admission = AdmissionContext {
            mempool,
            context,
            mode: Mode::MEMBER,
            package: &[],
        };
        let prepared = mempool.prepare_in(&admission, transaction, options);
        prepared.map_err(|rejected| Box::new(MemberResult::Rejected(rejected)))
    });
    let accepted = match found {
        Ok(prepared) => pool
            .verify(prepared)
            .and_then(|verified| pool.write(|mempool| mempool.insert(verified, context))),
        Err(result) => return *result,
    };
    match accepted {
        Ok(accepted) => MemberResult::alone(accepted),
        Err(rejected) => MemberResult::Rejected(rejected),
    }
}

/// Admits members that are not admitted by themselves: all or none.
fn accept_together(
    pool: &mut impl Shared,
    members: &[Transaction],
    (context, options): (&Context<'_>, Options),
    results: &mut Results,
) -> Result<(), PackageError> {
    let (prepared, sums) = pool.read(|mempool| {
        let mut prepared =
            mempool.prepare_all(members, (context, Mode::PACKAGE), options, results)?;
        let sums = mempool.check_together(members, &prepared, context.now, results)?;
        mempool.plan_package(&mut prepared, &sums)?;
        Ok::<_, PackageError>((prepared, sums))
    })?;
    let mut verified = Vec::new();
    for (prepared, transaction) in prepared.into_iter().zip(members) {
        let member = pool.verify(prepared);
        verified.push(member.map_err(|rejected| fail(transaction, rejected, results))?);
    }
    let rate = sums.ratio().rate();
    let includes: Vec<Wtxid> = members.iter().map(Transaction::wtxid).collect();
    let accepted = pool.write(|mempool| {
        let members = verified.into_iter();
        let accepted = members.map(|it| mempool.insert_planned(it, context));
        accepted.collect::<Vec<Accepted>>()
    });
    for accepted in accepted {
        results.insert(
            accepted.wtxid,
            MemberResult::Accepted {
                accepted,
                effective_fee_rate: rate,
                effective_includes: includes.clone(),
            },
        );
    }
    Ok(())
}

impl Mempool {
    /// Admits a package as [`accept_package`] does.
    pub fn accept_package(
        &mut self,
        package: &[Transaction],
        context: &Context<'_>,
        options: Options,
    ) -> PackageResult {
        accept_package(self, package, context, options)
    }

    /// Marks as rejected the admitted members that trimming the mempool has evicted.
    fn mark_evicted(&self, package: &[Transaction], results: &mut Results) -> Option<PackageError> {
        let mut error = None;
        for transaction in package {
            let result = results.get_mut(&transaction.wtxid());
            let is_gone = self.find(&transaction.txid()).is_none();
            if let Some(result) = result.filter(|result| is_gone && result.is_in_mempool()) {
                *result = MemberResult::Rejected(Rejected::MempoolFull);
                error = Some(PackageError::TransactionFailed);
            }
        }
        error
    }
}

fn already_known(entry: &Entry, wtxid: Wtxid) -> MemberResult {
    if entry.wtxid() == wtxid {
        return MemberResult::AlreadyHere {
            fee: entry.cost().fee,
            vsize: entry.cost().vsize,
        };
    }
    MemberResult::OtherWitness {
        wtxid: entry.wtxid(),
    }
}

impl MemberResult {
    /// Returns the result of a transaction that pays for itself.
    #[must_use]
    pub fn alone(accepted: Accepted) -> Self {
        Self::Accepted {
            effective_fee_rate: FeeRate::of(i128::from(accepted.fee.sat()), accepted.vsize),
            effective_includes: vec![accepted.wtxid],
            accepted,
        }
    }

    const fn is_in_mempool(&self) -> bool {
        matches!(
            self,
            Self::Accepted { .. } | Self::AlreadyHere { .. } | Self::OtherWitness { .. }
        )
    }
}

impl PackageResult {
    fn refused(error: PackageError, package: &[Transaction]) -> Self {
        Self::of(Some(error), package, &Results::new())
    }

    pub(super) fn of(
        error: Option<PackageError>,
        package: &[Transaction],
        results: &Results,
    ) -> Self {
        let result_of = |transaction: &Transaction| {
            results
                .get(&transaction.wtxid())
                .cloned()
                .unwrap_or(MemberResult::Unfinished)
        };
        Self {
            error,
            members: package.iter().map(result_of).collect(),
        }
    }
}
