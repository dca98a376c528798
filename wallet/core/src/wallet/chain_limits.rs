//! The limits that nodes put on chains of unconfirmed transactions (Bitcoin Core 28: `limitancestorcount` and the like).

use std::collections::{BTreeMap, HashMap};

use bdk_wallet::bitcoin::{Amount, OutPoint, Txid};

use super::{
    Wallet,
    ancestry::{Ancestry, ancestors},
    selection::MAX_CHAIN,
};

/// The most virtual bytes of a transaction with its unconfirmed ancestors, or with its descendants.
const MAX_CHAIN_VB: u64 = 101_000;

/// A number of transactions and their size.
#[derive(Debug, Clone, Copy, Default)]
pub struct ChainSize {
    /// The number.
    pub count: usize,
    /// The size in virtual bytes.
    pub size_vb: u64,
}

impl ChainSize {
    fn include(&mut self, size_vb: u64) {
        self.count += 1;
        self.size_vb = self.size_vb.saturating_add(size_vb);
    }

    fn admits(self, added: Self) -> bool {
        self.count + added.count <= MAX_CHAIN
            && self.size_vb.saturating_add(added.size_vb) <= MAX_CHAIN_VB
    }
}

/// The known unconfirmed transactions, each with the size of it and its descendants.
pub(super) struct ChainLimits<'a> {
    ancestry: &'a Ancestry,
    descendants: HashMap<Txid, ChainSize>,
}

impl<'a> ChainLimits<'a> {
    pub(super) fn new(ancestry: &'a Ancestry) -> Self {
        let mut descendants = HashMap::<Txid, ChainSize>::new();
        for (txid, cost) in &ancestry.0 {
            for ancestor in ancestors(&ancestry.0, [*txid]) {
                descendants
                    .entry(ancestor)
                    .or_default()
                    .include(cost.size_vb);
            }
        }
        Self {
            ancestry,
            descendants,
        }
    }

    /// Returns whether nodes accept a further chain that spends from these transactions.
    pub(super) fn admit(&self, parents: impl IntoIterator<Item = Txid>, added: ChainSize) -> bool {
        let (package, mut total) = (&self.ancestry.0, ChainSize::default());
        ancestors(package, parents).iter().all(|txid| {
            total.include(package[txid].size_vb);
            total.admits(added) && self.descendants[txid].admits(added)
        })
    }
}

impl Wallet {
    /// Returns the spendable coins whose unconfirmed chain has no capacity for more transactions of this size.
    pub fn crowded_coins(&self, added: ChainSize) -> BTreeMap<OutPoint, Amount> {
        let ancestry = self.ancestry();
        let limits = ChainLimits::new(&ancestry);
        let coins = self.spendable_coins(&[]).into_iter();
        coins
            .filter(|coin| !limits.admit([coin.outpoint.txid], added))
            .map(|coin| (coin.outpoint, coin.output.value))
            .collect()
    }
}
