//! What nodes would refuse, found out before a transaction is signed. Nothing is stored then, so its request id stays free.
//!
//! Only what the explorer confirms is refused: the wallet's view of the mempool can be several blocks old.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::{FeeRate, Txid},
    psbt::Review,
    wallet::{BuildError, ChainSize, Wallet},
};

use super::order::Plan;
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order},
};

/// The minimum fee rate of a network whose chain spec sets none, in sat/kvB.
pub(in crate::hot) const DEFAULT_MIN_FEE: u32 = 1000;
/// The most parents whose ancestors are fetched. So many exceed the limit by themselves.
const MAX_PARENTS: usize = 25;

/// What becomes of a transaction that is built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    /// It is signed and sent now, so the explorer is queried only if the wallet has a reason to expect a refusal.
    Sent,
    /// It is previewed, or signed elsewhere.
    Shown,
}

/// The limits of the network that a transaction may exceed.
#[derive(Default)]
pub(super) struct Policy {
    /// In sat/kvB.
    min_fee: Option<u32>,
    max_data_bytes: Option<usize>,
}

impl Policy {
    /// Refuses a transaction that nodes would not relay.
    pub(super) fn check(&self, review: &Review) -> Result<(), BuildError> {
        if let Some((minimum, fee_sat)) = self.min_fee.zip(review.fee_sat)
            && fee_sat.saturating_mul(1000) < u64::from(minimum) * review.size_vb
        {
            return Err(below(minimum));
        }
        let scripts = review
            .psbt()
            .unsigned_tx
            .output
            .iter()
            .map(|it| &it.script_pubkey);
        let bytes = scripts.filter(|it| it.is_op_return()).map(|it| it.len());
        match bytes.max().zip(self.max_data_bytes) {
            Some((bytes, max_data_bytes)) if bytes > max_data_bytes => {
                Err(BuildError::DataTooLarge {
                    bytes,
                    max_data_bytes,
                })
            }
            _ => Ok(()),
        }
    }
}

fn below(min_fee: u32) -> BuildError {
    BuildError::FeeBelowMinimum(sufficient_rate(min_fee).to_sat_per_kwu() * 4)
}

/// Returns the lowest fee rate that meets a minimum in sat/kvB. One above the default gets the same margin as the explorer's
/// estimates, because nodes round a transaction's size up.
pub(in crate::hot) fn sufficient_rate(min_fee: u32) -> FeeRate {
    let percent = if min_fee > DEFAULT_MIN_FEE { 102 } else { 100 };
    FeeRate::from_sat_per_kwu((u64::from(min_fee) * percent).div_ceil(400))
}

impl HotWallet {
    /// Refuses a fee rate below the network's minimum, for a transaction that is built without an order.
    pub(crate) fn check_fee_rate<'a>(
        &'a self,
        explorer: Option<&'a Explorer>,
        rate: FeeRate,
    ) -> BoxFuture<'a, Result<(), HotError>> {
        Box::pin(async move {
            match self.min_fee_above(explorer, rate, Use::Sent).await? {
                Some(minimum) if rate.to_sat_per_kwu() * 4 < u64::from(minimum) => {
                    Err(below(minimum).into())
                }
                _ => Ok(()),
            }
        })
    }

    /// Returns the network's minimum fee rate, unless a rate suffices for it. Without an explorer, that of the chain spec applies.
    async fn min_fee_above(
        &self,
        explorer: Option<&Explorer>,
        rate: FeeRate,
        usage: Use,
    ) -> Result<Option<u32>, HotError> {
        let stored = self.store.min_fee().await?;
        let stored = stored.or_else(|| explorer?.last_min_fee());
        // A flood raises the minimum of a network without fees, but not its estimates.
        let is_low =
            rate == FeeRate::ZERO || rate < sufficient_rate(stored.unwrap_or(DEFAULT_MIN_FEE));
        let min_fee = match explorer {
            Some(explorer) if is_low || usage == Use::Shown => explorer.min_fee().await,
            Some(_) => None,
            None => stored,
        };
        Ok(min_fee.filter(|it| rate < sufficient_rate(*it)))
    }

    /// Looks up the limits that the transaction of an order may exceed.
    pub(super) async fn policy(
        &self,
        explorer: Option<&Explorer>,
        order: &Order,
        usage: Use,
    ) -> Result<Policy, HotError> {
        let rate = match (&order.plan, usage) {
            // Raw transactions follow Bitcoin Core, and a replacement is checked against what it replaces. A batch, a sweep
            // of the surplus and a write of records are sent again after a refusal.
            (Plan::Raw(..) | Plan::Amendment(..), _)
            | (Plan::Batch { .. } | Plan::Surplus(..) | Plan::Record { .. }, Use::Sent) => {
                return Ok(Policy::default());
            }
            (Plan::Payment(payment) | Plan::Batch { payment, .. }, _) => payment.fee_rate,
            (Plan::Surplus(terms, _), _) => terms.fee_rate,
            (Plan::Stake(plan), _) => plan.fee_rate,
            (Plan::Record { record, .. }, _) => record.fee_rate,
            (Plan::Consolidation(_, rate) | Plan::Conflict(_, rate) | Plan::Data(_, rate), _) => {
                *rate
            }
        };
        let mut policy = Policy {
            min_fee: self.min_fee_above(explorer, rate, usage).await?,
            max_data_bytes: None,
        };
        if let (Some(explorer), Plan::Record { .. } | Plan::Data(..)) = (explorer, &order.plan) {
            policy.max_data_bytes = explorer.max_data_bytes().await;
        }
        Ok(policy)
    }
}

/// Whether the limits on chains of unconfirmed transactions leave capacity for one more.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ChainFit {
    Fits,
    /// Only as the one child that may exceed them, which is better left for a fee bump.
    AsExtraChild,
    Exceeds,
}

/// The unconfirmed chains that a transaction extends.
pub(super) struct Chains {
    /// Their first transactions, each with its size in virtual bytes.
    roots: Vec<(Txid, u64)>,
    parents: BTreeSet<Txid>,
    /// Whether the transactions that the wallet knows exceed the limits.
    seem_full: bool,
    added_vb: u64,
}

impl Chains {
    /// Returns those of an order's transaction, if they are worth looking up.
    pub(super) fn of(wallet: &Wallet, order: &Order, review: &Review, usage: Use) -> Option<Self> {
        let (unsigned, added_vb) = (&review.psbt().unsigned_tx, review.size_vb);
        let parents = wallet.unconfirmed_parents(unsigned);
        // A replacement and a write of records stay in their chain, whichever coins they add.
        if parents.is_empty()
            || order.instead_of().is_some()
            || matches!(order.plan, Plan::Record { .. })
        {
            return None;
        }
        let is_refusable = order.is_refused_in_full_chain();
        let seem_full = is_refusable && !wallet.fits_chains(unsigned, added_vb);
        let roots = if order.can_wait || seem_full || (is_refusable && usage == Use::Shown) {
            wallet.extended_chains(unsigned)
        } else {
            wallet.avoidable_chains(unsigned)
        };
        (!roots.is_empty()).then_some(Self {
            roots,
            parents,
            seem_full,
            added_vb,
        })
    }

    /// Measures them in the explorer's mempool, which also has what others have added.
    pub(super) async fn fit(&self, explorer: &Explorer) -> ChainFit {
        for &(root, root_vb) in &self.roots {
            let Some((mut chain, _)) = explorer.descendants(root).await else {
                continue;
            };
            chain.include(root_vb);
            // The relatives of a confirmed transaction are those in its block.
            if !chain.admits(self.added()) && explorer.is_in_mempool(root).await {
                let is_only_ancestor = self.parents.iter().all(|it| *it == root);
                return match is_only_ancestor && chain.admits_extra_child(self.added_vb) {
                    true => ChainFit::AsExtraChild,
                    false => ChainFit::Exceeds,
                };
            }
        }
        match self.seem_full && !self.ancestors(explorer).await.admits(self.added()) {
            true => ChainFit::Exceeds,
            false => ChainFit::Fits,
        }
    }

    fn added(&self) -> ChainSize {
        ChainSize {
            count: 1,
            size_vb: self.added_vb,
        }
    }

    async fn ancestors(&self, explorer: &Explorer) -> ChainSize {
        let mut sizes = BTreeMap::new();
        for &parent in self.parents.iter().take(MAX_PARENTS) {
            if let Some(found) = explorer.with_ancestors(parent).await
                && explorer.is_in_mempool(parent).await
            {
                sizes.extend(found);
            }
        }
        ChainSize {
            count: sizes.len(),
            size_vb: sizes.values().sum(),
        }
    }
}
