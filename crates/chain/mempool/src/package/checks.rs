//! The checks of a package's members.

use synod_primitives::Transaction;

use super::submit::Results;
use super::{MemberResult, PackageError};
use crate::admission::{AdmissionContext, Context, Mode, Options, Prepared};
use crate::admission::{check_fee, check_truc_package};
use crate::entry::Aggregate;
use crate::pool::Mempool;
use crate::rejected::{ChainLimit, Rejected};

impl Mempool {
    /// Makes all checks but those of scripts; each member sees the outputs of those before.
    pub(super) fn prepare_all(
        &self,
        members: &[Transaction],
        (context, mode): (&Context<'_>, Mode),
        options: Options,
        results: &mut Results,
    ) -> Result<Vec<Prepared>, PackageError> {
        let mut prepared = Vec::with_capacity(members.len());
        for (index, transaction) in members.iter().enumerate() {
            let admission = AdmissionContext {
                mempool: self,
                context,
                mode,
                package: &members[..index],
            };
            let member = self.prepare_in(&admission, transaction, options);
            prepared.push(member.map_err(|rejected| fail(transaction, rejected, results))?);
        }
        Ok(prepared)
    }

    pub(super) fn check_together(
        &self,
        members: &[Transaction],
        prepared: &[Prepared],
        now: u64,
        results: &mut Results,
    ) -> Result<Aggregate, PackageError> {
        for member in prepared {
            check_truc_package(self, member.candidate(), members)?;
        }
        let sums = sums_of(prepared);
        let fee_sat = i64::try_from(sums.fees_sat).unwrap_or(i64::MAX);
        match (check_fee(self, now, fee_sat, sums.vsize), members.last()) {
            (Err(rejected), Some(child)) => Err(fail(child, rejected, results)),
            _ => Ok(sums),
        }
    }

    /// Checks the chain limits, treating each member as a child of all the package's parents (Core:
    /// `CheckPackageLimits`).
    pub(super) fn check_package_limits(
        &self,
        members: &[Prepared],
        sums: &Aggregate,
    ) -> Result<(), PackageError> {
        let limits = &self.policy.chain_limits;
        let too_long = |limit| Err(PackageError::MempoolLimits(limit));
        if sums.count > limits.ancestor_count.min(limits.descendant_count) {
            return too_long(ChainLimit::AncestorCount(limits.ancestor_count));
        }
        if sums.vsize > limits.ancestor_vsize.min(limits.descendant_vsize) {
            return too_long(ChainLimit::AncestorVsize(limits.ancestor_vsize));
        }
        let parents = members
            .iter()
            .flat_map(|member| self.graph.parents_of(member.transaction()))
            .collect();
        let found = self
            .graph
            .ancestors_within(parents, (sums.count, sums.vsize), limits);
        found.map(drop).map_err(PackageError::MempoolLimits)
    }
}

pub(super) fn fail(
    transaction: &Transaction,
    rejected: Rejected,
    results: &mut Results,
) -> PackageError {
    results.insert(transaction.wtxid(), MemberResult::Rejected(rejected));
    PackageError::TransactionFailed
}

pub(super) fn sums_of(members: &[Prepared]) -> Aggregate {
    let mut sums = Aggregate::default();
    for member in members {
        sums.add(&Aggregate::of(&member.candidate().cost));
    }
    sums
}
