//! Admitting many transactions whose scripts are verified at once.

use std::collections::BTreeSet;

use synod_primitives::{Transaction, Txid, Wtxid};
use synod_script::Flags;

use super::{AdmissionContext, Context, Mode, Options, Prepared, Verified};
use crate::entry::Entry;
use crate::event::Removal;
use crate::graph::Slots;
use crate::pool::Mempool;
use crate::rejected::Rejected;

impl Mempool {
    /// Inserts transactions in order and then verifies all their scripts in one batch, even if some spend
    /// from others. A transaction that fails is removed with its descendants. Returns the rejected txids.
    ///
    /// Security: no reader sees the mempool before this returns.
    pub(crate) fn admit_and_verify<'t>(
        &mut self,
        transactions: impl Iterator<Item = (&'t Transaction, Options)>,
        (context, mode): (&Context<'_>, Mode),
        verify: impl FnOnce(Vec<Prepared>) -> Vec<Result<Verified, Rejected>>,
    ) -> BTreeSet<Txid> {
        let mut refused = BTreeSet::new();
        let mut unverified = Vec::new();
        for (transaction, options) in transactions {
            let admission = AdmissionContext {
                mempool: self,
                context,
                mode,
                package: &[],
            };
            let Ok(prepared) = self.prepare_in(&admission, transaction, options) else {
                refused.insert(transaction.txid());
                continue;
            };
            let arrived_at = options.arrived_at.unwrap_or(context.now);
            // Consensus: empty flags keep an unverified entry out of the script cache.
            let flags = if prepared.is_verified {
                prepared.flags
            } else {
                Flags::NONE
            };
            self.finalize(&prepared.candidate, flags, arrived_at);
            if !prepared.is_verified {
                unverified.push(prepared);
            }
            if !mode.bypasses_limits {
                self.enforce_limits(context.now);
            }
        }
        let ids: Vec<Wtxid> = unverified
            .iter()
            .map(|it| it.transaction().wtxid())
            .collect();
        for Verified(prepared) in verify(unverified).into_iter().flatten() {
            if let Some(slot) = self.graph.find_wtxid(&prepared.transaction().wtxid()) {
                self.graph.set_verified(slot, prepared.flags);
            }
        }
        let here = ids.iter().filter_map(|wtxid| self.graph.find_wtxid(wtxid));
        let failed: Slots = here
            .filter(|slot| self.graph.entry(*slot).content.verified == Flags::NONE)
            .collect();
        let removed = self.remove_with_descendants(failed, Removal::Reorg);
        refused.extend(removed.iter().map(Entry::txid));
        refused
    }
}
