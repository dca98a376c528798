//! The limits that nodes put on chains of unconfirmed transactions (Bitcoin Core 28: `limitancestorcount` and the like).

use std::collections::{BTreeMap, BTreeSet};

use bdk_wallet::bitcoin::{Amount, OutPoint, Transaction, Txid};

use super::{
    Wallet,
    ancestry::{Ancestry, ancestors, parents},
    selection::MAX_CHAIN,
};

/// The most virtual bytes of a transaction with its unconfirmed ancestors, or with its descendants.
const MAX_CHAIN_VB: u64 = 101_000;
/// The most virtual bytes of a child that may exceed the limits on descendants.
const MAX_EXTRA_CHILD_VB: u64 = 10_000;

/// A number of transactions and their size.
#[derive(Debug, Clone, Copy, Default)]
pub struct ChainSize {
    /// The number.
    pub count: usize,
    /// The size in virtual bytes.
    pub size_vb: u64,
}

impl ChainSize {
    /// A batch or a sweep, without its own size, and what it leaves free in its chain for children that raise its fee.
    pub const WITH_HEADROOM: Self = Self {
        count: 1 + 5,
        size_vb: 5000,
    };

    /// Adds a transaction of this size.
    pub fn include(&mut self, size_vb: u64) {
        self.count += 1;
        self.size_vb = self.size_vb.saturating_add(size_vb);
    }

    /// Returns whether nodes accept a chain of this size with more transactions.
    pub fn admits(self, added: Self) -> bool {
        self.spare_vb(added).is_some()
    }

    /// Returns whether nodes accept a child of this chain's first transaction that has no other unconfirmed ancestor. Such a
    /// child may exceed the limits once (Bitcoin Core's CPFP carve-out).
    pub fn admits_extra_child(self, child_vb: u64) -> bool {
        child_vb <= MAX_EXTRA_CHILD_VB
            && self.count <= MAX_CHAIN
            && self.size_vb + child_vb <= MAX_CHAIN_VB + MAX_EXTRA_CHILD_VB
    }

    /// Returns the virtual bytes that are still free in such a chain; `None` if nodes refuse it.
    pub(super) fn spare_vb(self, added: Self) -> Option<u64> {
        MAX_CHAIN_VB
            .checked_sub(self.size_vb.saturating_add(added.size_vb))
            .filter(|_| self.count + added.count <= MAX_CHAIN)
    }
}

/// The known unconfirmed transactions, linked in both directions.
#[derive(Debug)]
pub struct ChainLimits<'a> {
    ancestry: &'a Ancestry,
    /// Each parent with each of its children, sorted.
    links: Vec<(Txid, Txid)>,
}

impl<'a> ChainLimits<'a> {
    /// Links the transactions.
    pub fn new(ancestry: &'a Ancestry) -> Self {
        let mut links = Vec::new();
        for (child, cost) in &ancestry.0 {
            links.extend(cost.parents.iter().map(|parent| (*parent, *child)));
        }
        links.sort_unstable();
        Self { ancestry, links }
    }

    /// Returns the size of a transaction with its descendants.
    fn descendants(&self, txid: Txid) -> ChainSize {
        let (mut size, mut seen, mut waiting) = (ChainSize::default(), BTreeSet::new(), vec![txid]);
        while let Some(next) = waiting.pop() {
            if seen.insert(next) {
                size.include(self.ancestry.0[&next].size_vb);
                let first = self.links.partition_point(|(parent, _)| *parent < next);
                let links = self.links[first..].iter();
                waiting
                    .extend(links.map_while(|(parent, child)| (*parent == next).then_some(*child)));
            }
        }
        size
    }

    /// Returns whether nodes accept a further chain that spends from these transactions.
    pub(super) fn admit(&self, parents: impl IntoIterator<Item = Txid>, added: ChainSize) -> bool {
        self.spare_vb(parents, added).is_some()
    }

    /// Returns by how many virtual bytes such a chain could be larger; `None` if nodes refuse it.
    pub fn spare_vb(
        &self,
        parents: impl IntoIterator<Item = Txid>,
        added: ChainSize,
    ) -> Option<u64> {
        let (package, mut total) = (&self.ancestry.0, ChainSize::default());
        let txids = ancestors(package, parents);
        for txid in &txids {
            total.include(package[txid].size_vb);
        }
        txids
            .iter()
            .try_fold(total.spare_vb(added)?, |spare, txid| {
                Some(spare.min(self.descendants(*txid).spare_vb(added)?))
            })
    }
}

impl Wallet {
    /// Returns whether the known unconfirmed chains that a transaction of this size extends have capacity for it.
    pub fn fits_chains(&self, transaction: &Transaction, size_vb: u64) -> bool {
        ChainLimits::new(&self.ancestry())
            .admit(parents(transaction), ChainSize { count: 1, size_vb })
    }

    /// Returns the unconfirmed transactions that one spends from.
    pub fn unconfirmed_parents(&self, transaction: &Transaction) -> BTreeSet<Txid> {
        let parents = parents(transaction);
        parents.filter(|txid| self.is_unconfirmed(*txid)).collect()
    }

    /// As [`Self::extended_chains`]; none unless confirmed coins cover the transaction's recipients.
    pub fn avoidable_chains(&self, transaction: &Transaction) -> Vec<(Txid, u64)> {
        if !parents(transaction).any(|txid| self.is_unconfirmed(txid)) {
            return Vec::new();
        }
        let paid = transaction
            .output
            .iter()
            .filter(|it| !self.is_change(&it.script_pubkey));
        let confirmed = self
            .view()
            .coins
            .values()
            .filter(|coin| coin.height.is_some() && self.is_spendable(coin));
        if confirmed.map(|coin| coin.output.value).sum::<Amount>() < paid.map(|it| it.value).sum() {
            return Vec::new();
        }
        self.extended_chains(transaction)
    }

    /// Returns the first transactions of the unconfirmed chains that one extends, each with its size. Syncs do not see how many
    /// descendants others have added to them.
    pub fn extended_chains(&self, transaction: &Transaction) -> Vec<(Txid, u64)> {
        let Ancestry(package) = self.ancestry();
        ancestors(&package, parents(transaction))
            .into_iter()
            .filter(|txid| {
                !package[txid]
                    .parents
                    .iter()
                    .any(|it| package.contains_key(it))
            })
            .map(|txid| (txid, package[&txid].size_vb))
            .collect()
    }

    /// Holds the unconfirmed coins, until the next [`Self::set_held`].
    pub fn hold_unconfirmed(&mut self) {
        let unconfirmed = self
            .view()
            .coins
            .values()
            .filter(|coin| coin.height.is_none());
        self.hold(&Vec::from_iter(unconfirmed.map(|coin| coin.outpoint)));
    }

    /// Returns the spendable coins whose unconfirmed chain has no capacity for more transactions of this size.
    pub(super) fn crowded_coins(&self, added: ChainSize) -> BTreeMap<OutPoint, Amount> {
        let ancestry = self.ancestry();
        let limits = ChainLimits::new(&ancestry);
        let coins = self.unsorted_coins(&[], false).into_iter();
        let mut is_admitted = BTreeMap::new();
        coins
            .filter(|coin| {
                let known = is_admitted.entry(coin.outpoint.txid);
                !*known.or_insert_with_key(|txid| limits.admit([*txid], added))
            })
            .map(|coin| (coin.outpoint, coin.output.value))
            .collect()
    }
}
