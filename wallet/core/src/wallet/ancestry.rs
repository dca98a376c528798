//! Effective fee rates. A transaction is mined together with its unconfirmed ancestors, so to reach a fee rate it also
//! pays what they lack: the *ancestor fee*.

use std::collections::{BTreeMap, BTreeSet};

use bdk_wallet::bitcoin::{Amount, FeeRate, Transaction, Txid};

use super::{Wallet, funding::fee_of, selection::MAX_CHAIN};
use crate::psbt::Review;

/// Most transactions of others whose costs are kept; at the limit all are forgotten.
const MAX_FOREIGN_COSTS: usize = 20_000;

/// Most unconfirmed transactions of one package. Nodes take 25 in a row.
pub const MAX_PACKAGE_TRANSACTIONS: usize = 100;

/// What a transaction costs and what it builds on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionCost {
    /// Whether it is in a block; nothing can or need be paid for it then.
    pub is_confirmed: bool,
    /// Its fee in satoshis.
    pub fee_sat: u64,
    /// Its size in virtual bytes.
    pub size_vb: u64,
    /// The transactions whose outputs it spends.
    pub parents: Vec<Txid>,
}

impl TransactionCost {
    /// Returns the transaction's own fee rate.
    pub(super) fn sat_per_kvb(&self) -> u64 {
        self.fee_sat.saturating_mul(1000) / self.size_vb.max(1)
    }
}

/// An unconfirmed transaction and all unconfirmed ones that it builds on.
pub type Package = BTreeMap<Txid, TransactionCost>;

/// What transactions cost together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct FeeAndSize {
    fee_sat: u64,
    size_vb: u64,
}

impl FeeAndSize {
    fn of<'c>(costs: impl Iterator<Item = &'c TransactionCost>) -> Self {
        costs.fold(Self::default(), |sum, cost| Self {
            fee_sat: sum.fee_sat.saturating_add(cost.fee_sat),
            size_vb: sum.size_vb.saturating_add(cost.size_vb),
        })
    }

    /// Satoshis per million virtual bytes.
    fn sat_per_mvb(self) -> u128 {
        u128::from(self.fee_sat) * 1_000_000 / u128::from(self.size_vb.max(1))
    }

    fn pays(self, rate: FeeRate) -> bool {
        Amount::from_sat(self.fee_sat) >= fee_of(rate, self.size_vb)
    }
}

/// Returns those of some transactions and their ancestors that are in a package.
pub(super) fn ancestors(
    package: &Package,
    txids: impl IntoIterator<Item = Txid>,
) -> BTreeSet<Txid> {
    let (mut found, mut waiting) = (BTreeSet::new(), Vec::from_iter(txids));
    while let Some(next) = waiting.pop() {
        if let Some(cost) = package.get(&next)
            && found.insert(next)
        {
            waiting.extend(&cost.parents);
        }
    }
    found
}

/// Leaves out what miners take at this rate without help: a transaction whose fee, with those of all that it builds on,
/// suffices. Its high fee is no help to others.
fn underpaying(mut package: Package, rate: FeeRate) -> Package {
    loop {
        let ancestries = package.keys().map(|txid| ancestors(&package, [*txid]));
        let totals =
            ancestries.map(|it| (FeeAndSize::of(it.iter().map(|txid| &package[txid])), it));
        // As miners do, the best first: else a rich parent would seem to pay for its child.
        let best = totals.max_by_key(|(total, _)| total.sat_per_mvb());
        let taken = best.filter(|(total, _)| total.pays(rate));
        let Some((_, taken)) = taken else {
            return package;
        };
        package.retain(|txid, _| !taken.contains(txid));
    }
}

/// Returns the lowest fee rate up to `max` that passes a test which all higher rates pass too.
pub(super) fn lowest_rate(max: FeeRate, passes: impl Fn(FeeRate) -> bool) -> FeeRate {
    let (mut low, mut high) = (0, max.to_sat_per_kwu());
    while low < high {
        let middle = low.midpoint(high);
        if passes(FeeRate::from_sat_per_kwu(middle)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    FeeRate::from_sat_per_kwu(low)
}

/// Returns the transactions whose outputs a transaction spends.
pub(super) fn parents(transaction: &Transaction) -> impl Iterator<Item = Txid> {
    transaction
        .input
        .iter()
        .map(|input| input.previous_output.txid)
}

/// The unconfirmed transactions that a new transaction may depend on.
#[derive(Debug, Default)]
pub struct Ancestry(pub(super) Package);

impl Ancestry {
    /// Returns whether a transaction is one of them.
    pub fn contains(&self, txid: Txid) -> bool {
        self.0.contains_key(&txid)
    }

    /// Returns the number of unconfirmed ancestors of a transaction, itself included.
    pub(super) fn count(&self, txid: Txid) -> usize {
        ancestors(&self.0, [txid]).len()
    }

    /// Returns the ancestor fee of a child of these transactions. A shared ancestor counts once.
    pub fn fee(&self, parents: impl IntoIterator<Item = Txid>, rate: FeeRate) -> Amount {
        let txids = ancestors(&self.0, parents);
        // A transaction that was built at this rate can lack the fee of one virtual byte, because sizes are rounded up.
        let pays = |cost: &TransactionCost| {
            cost.fee_sat >= fee_of(rate, cost.size_vb.saturating_sub(1)).to_sat()
        };
        if txids.iter().all(|txid| pays(&self.0[txid])) {
            return Amount::ZERO;
        }
        let package = txids.into_iter().map(|txid| (txid, self.0[&txid].clone()));
        let total = FeeAndSize::of(underpaying(package.collect(), rate).values());
        let missing = fee_of(rate, total.size_vb)
            .to_sat()
            .saturating_sub(total.fee_sat);
        Amount::from_sat(missing).min(Amount::MAX_MONEY)
    }

    /// Returns the fee with which a child of these transactions reaches an effective fee rate.
    pub(super) fn total_fee(
        &self,
        parents: impl IntoIterator<Item = Txid>,
        rate: FeeRate,
        size_vb: u64,
    ) -> Amount {
        fee_of(rate, size_vb)
            .checked_add(self.fee(parents, rate))
            .unwrap_or(Amount::MAX)
    }

    /// Returns the effective fee rate of a transaction in sat/kvB, if its ancestors make that lower than its own.
    pub(super) fn lowered_rate(&self, cost: &TransactionCost) -> Option<u64> {
        let own = FeeRate::from_sat_per_kwu(cost.sat_per_kvb() / 4);
        let is_missed = |rate| {
            self.total_fee(cost.parents.iter().copied(), rate, cost.size_vb)
                .to_sat()
                > cost.fee_sat
        };
        is_missed(own).then(|| {
            lowest_rate(own, is_missed)
                .to_sat_per_kwu()
                .saturating_sub(1)
                * 4
        })
    }
}

impl Wallet {
    /// Returns what a transaction costs, unless the wallet lacks that transaction or one that it
    /// spends from.
    pub fn cost(&self, txid: Txid) -> Option<TransactionCost> {
        let known = self.view().get(txid)?;
        let transaction = &known.transaction;
        let fee = self.graph.graph().calculate_fee(transaction);
        Some(TransactionCost {
            is_confirmed: known.height.is_some(),
            fee_sat: fee.ok()?.to_sat(),
            size_vb: u64::try_from(transaction.vsize()).ok()?,
            parents: parents(transaction).collect(),
        })
    }

    /// Returns whether the wallet knows that a transaction is in a block.
    pub fn is_in_block(&self, txid: Txid) -> bool {
        self.view()
            .get(txid)
            .is_some_and(|known| known.height.is_some())
    }

    /// Returns the unconfirmed transactions of others whose coins a payment may select, the largest coin first.
    pub fn incoming_parents(&self) -> Vec<Txid> {
        let mut coins = self.usable_coins(&[], true);
        coins.retain(|coin| coin.height.is_none() && !coin.is_own);
        coins.iter().map(|coin| coin.outpoint.txid).collect()
    }

    /// Keeps in memory the costs that the explorer reported for a transaction and all its unconfirmed ancestors.
    pub fn add_foreign_costs(&mut self, package: &Package) {
        if self.foreign_costs.len() + package.len() > MAX_FOREIGN_COSTS {
            self.foreign_costs.clear();
        }
        for (txid, cost) in package {
            if self.cost(*txid).is_none() {
                let mut cost = cost.clone();
                // The other parents are confirmed, whatever was reported earlier.
                cost.parents.retain(|parent| package.contains_key(parent));
                self.foreign_costs.insert(*txid, cost);
            }
        }
    }

    /// Keeps the reported costs when the wallet is loaded again.
    pub fn inherit_foreign_costs(&mut self, earlier: &Self) {
        self.foreign_costs.clone_from(&earlier.foreign_costs);
    }

    pub(super) fn ancestry(&self) -> Ancestry {
        let mut package = self.foreign_costs.clone();
        package.retain(|txid, _| !self.is_in_block(*txid));
        let unconfirmed = self.view().unconfirmed().into_iter();
        package.extend(unconfirmed.filter_map(|known| Some((known.txid, self.cost(known.txid)?))));
        Ancestry(package)
    }

    /// Returns what a child of these transactions must add to its own fee to reach an effective fee rate.
    pub fn ancestor_fee(&self, parents: impl IntoIterator<Item = Txid>, rate: FeeRate) -> Amount {
        self.ancestry().fee(parents, rate)
    }

    /// Returns whether a child of these transactions has few enough unconfirmed ancestors for a mempool, as far as they are known.
    pub fn admits_child(&self, parents: impl IntoIterator<Item = Txid>) -> bool {
        ancestors(&self.ancestry().0, parents).len() < MAX_CHAIN
    }

    /// Adds to a review what the unconfirmed ancestors of its transaction do to the fee rate. What it pays for them counts
    /// toward the limit on the fee's share, unless they are the wallet's own and the caller `exempts_own`.
    pub fn review_ancestors(&self, review: &mut Review, exempts_own: bool) {
        let Some(fee_sat) = review.fee_sat else {
            return;
        };
        let cost = TransactionCost {
            is_confirmed: false,
            fee_sat,
            size_vb: review.size_vb,
            parents: parents(&review.psbt().unsigned_tx).collect(),
        };
        // Speed: the ancestry covers all unconfirmed transactions.
        let ancestry = if cost.parents.iter().all(|txid| self.is_in_block(*txid)) {
            Ancestry::default()
        } else {
            self.ancestry()
        };
        review.effective_fee_rate_sat_per_kvb = ancestry.lowered_rate(&cost);
        let known = ancestors(&ancestry.0, cost.parents.iter().copied());
        let mut all = known
            .iter()
            .flat_map(|txid| &ancestry.0[txid].parents)
            .chain(&cost.parents);
        review.has_unknown_ancestors =
            all.any(|txid| self.is_unconfirmed(*txid) && !known.contains(txid));
        // Security: others can make their transactions arbitrarily expensive, so only the wallet's own can be exempt.
        let is_own = |txid: &Txid| {
            self.view()
                .get(*txid)
                .is_some_and(|ancestor| self.spends_own_coins(&ancestor.transaction))
        };
        if (review.sent_sat > 0 || review.locked_sat > 0) && known.iter().all(is_own) {
            review.explain_ancestor_fee(exempts_own);
        }
    }
}

#[cfg(test)]
mod tests {
    use bdk_wallet::bitcoin::hashes::Hash;

    use super::*;

    fn txid(n: u8) -> Txid {
        Txid::from_byte_array([n; 32])
    }

    fn cost(fee_sat: u64, parents: &[u8]) -> TransactionCost {
        TransactionCost {
            is_confirmed: false,
            fee_sat,
            size_vb: 100,
            parents: parents.iter().map(|n| txid(*n)).collect(),
        }
    }

    #[test]
    fn a_shared_ancestor_is_paid_for_once_and_a_surplus_is_no_discount() {
        let package = [
            (1, cost(100, &[])),
            (2, cost(200, &[1])),
            (3, cost(300, &[1])),
            (4, cost(9000, &[])),
        ];
        let ancestry = Ancestry(package.map(|(n, cost)| (txid(n), cost)).into());
        let fee = ancestry.fee([2, 3, 4, 5].map(txid), FeeRate::from_sat_per_vb_u32(10));
        assert_eq!(fee.to_sat(), 900 + 800 + 700);
        assert_eq!(ancestry.lowered_rate(&cost(3400, &[2, 3, 4])), Some(10_000));
        assert_eq!(ancestry.lowered_rate(&cost(3400, &[4])), None);
    }

    #[test]
    fn only_packages_below_the_target_fee_rate_need_cpfp() {
        let rate = FeeRate::from_sat_per_vb_u32(10);
        let underpaying_ones = |package: &[(u8, TransactionCost)]| -> Vec<Txid> {
            let package = package.iter().map(|(n, cost)| (txid(*n), cost.clone()));
            underpaying(package.collect(), rate).into_keys().collect()
        };
        // A rich parent does not lift its child, and a poor one is lifted by a rich child.
        assert_eq!(
            underpaying_ones(&[(1, cost(9000, &[])), (2, cost(100, &[1]))]),
            [txid(2)]
        );
        assert_eq!(
            underpaying_ones(&[(2, cost(9000, &[])), (1, cost(100, &[2]))]),
            [txid(1)]
        );
        assert!(underpaying_ones(&[(1, cost(100, &[])), (2, cost(1900, &[1]))]).is_empty());
        let poor = underpaying_ones(&[(1, cost(100, &[])), (2, cost(1899, &[1]))]);
        assert_eq!(poor, [txid(1), txid(2)]);
    }
}
