//! The view of a wallet whose settled transactions may be missing from memory (ADR 30).

use std::{collections::BTreeSet, sync::Arc};

use synod_wallet_core::{
    bdk_wallet::chain::BlockId,
    bitcoin::{
        Address, Amount, BlockHash, FeeRate, OutPoint, Script, ScriptBuf, Transaction, Txid,
    },
    keystore::Revealed,
    psbt::KeychainPosition,
    stake::StakeOwner,
    wallet::{
        Balance, BuildError, CoinView, Consolidation, Funds, HistoryEntry, IndexedAddress,
        Location, Merge, NewScripts, Observation, Package, Sibling, SurplusTerms, Wallet,
    },
};

/// A wallet's coins, addresses and recent transactions.
///
/// It cannot return a transaction, its conflicts or its state by txid, because a settled one would look unknown.
#[derive(Debug)]
pub struct RecentWallet(pub(super) Wallet);

/// Offers methods of [`Wallet`] under their own names.
macro_rules! forward {
    ($(fn $name:ident(self: $receiver:ty $(, $argument:ident: $type:ty)*) $(-> $result:ty)?;)*) => {$(
        #[doc = concat!("See [`Wallet::", stringify!($name), "`].")]
        pub fn $name(self: $receiver $(, $argument: $type)*) $(-> $result)? {
            self.0.$name($($argument),*)
        }
    )*};
}

impl RecentWallet {
    // The chain.
    forward! {
        fn tip(self: &Self) -> BlockId;
        fn height(self: &Self) -> u32;
        fn checkpoint_height(self: &Self) -> Option<u32>;
        fn lacks_first_block(self: &Self) -> bool;
        fn set_first_block(self: &mut Self, hash: BlockHash);
    }

    // Addresses and scripts.
    forward! {
        fn addresses(self: &Self) -> Vec<IndexedAddress>;
        fn address(self: &Self, index: u32) -> Option<IndexedAddress>;
        fn unused_addresses(self: &Self) -> impl Iterator<Item = IndexedAddress>;
        fn revealed(self: &Self) -> Revealed;
        fn address_gap(self: &Self) -> usize;
        fn is_own(self: &Self, address: &Address) -> bool;
        fn key_of(self: &Self, script: &Script) -> Option<(KeychainPosition, bool)>;
        fn is_change(self: &Self, script: &ScriptBuf) -> bool;
        fn has_sibling(self: &Self, sibling: &Sibling) -> bool;
        fn stake_scripts(self: &Self, owner: &StakeOwner) -> BTreeSet<ScriptBuf>;
        fn new_address(self: &mut Self) -> IndexedAddress;
        fn unused_address(self: &mut Self, is_taken: impl Fn(&Address) -> bool) -> IndexedAddress;
        fn new_scripts(self: &mut Self, gap: u32) -> Option<NewScripts>;
        fn add_siblings(self: &mut Self, siblings: Vec<Sibling>);
    }

    // Coins, and what they can pay.
    forward! {
        fn balance(self: &Self) -> Balance;
        fn coins(self: &Self) -> Vec<CoinView>;
        fn outpoints(self: &Self) -> Vec<OutPoint>;
        fn find_coin(self: &Self, outpoint: OutPoint) -> Option<CoinView>;
        fn reference(self: &Self, output: OutPoint) -> Option<synod_wallet_core::references::Reference>;
        fn has_coin(self: &Self, outpoint: OutPoint) -> bool;
        fn record_marker(self: &Self) -> Option<OutPoint>;
        fn has_changed_writers(self: &Self, store: &str, earlier: Option<OutPoint>) -> bool;
        fn available_funds(self: &Self) -> Result<Funds, BuildError>;
        fn effective_balance(self: &Self, rate: FeeRate) -> Result<Amount, BuildError>;
        fn surplus(self: &Self, terms: SurplusTerms) -> Result<Option<(Vec<OutPoint>, Amount)>, BuildError>;
        fn plan_consolidation(self: &Self, wanted: &Consolidation) -> Result<Vec<Merge>, BuildError>;
        fn size_with_child(self: &Self, payment: &Transaction) -> Result<u64, BuildError>;
        fn locked_coins(self: &Self) -> Vec<OutPoint>;
        fn set_frozen(self: &mut Self, coins: Vec<OutPoint>);
    }

    // Unconfirmed transactions, none of which is settled.
    forward! {
        fn undelivered(self: &Self) -> Vec<Arc<Transaction>>;
        fn unverified(self: &Self) -> BTreeSet<Txid>;
        fn incoming_parents(self: &Self) -> Vec<Txid>;
        fn is_unconfirmed(self: &Self, txid: Txid) -> bool;
        fn is_undelivered(self: &Self, txid: Txid) -> bool;
        fn is_unsent(self: &Self, txid: Txid) -> bool;
        fn add_foreign_costs(self: &mut Self, costs: &Package);
        fn set_refusal(self: &mut Self, txid: Txid, reason: &str);
    }

    // The recent part of lists. Callers add the stored summaries of the settled part.
    forward! {
        fn history(self: &Self) -> Vec<HistoryEntry>;
        fn find_recent_entry(self: &Self, txid: Txid) -> Option<HistoryEntry>;
        fn last_confirmed(self: &Self, height: u32) -> Option<(u32, Txid)>;
        fn arrivals_since(self: &Self, time: u64) -> Vec<(Txid, Option<u64>)>;
        fn backdate(self: &mut Self, txid: Txid, time: u64);
        fn observe(self: &mut Self, watched: Option<BTreeSet<Txid>>) -> Observation;
    }

    /// Returns whether a transaction is in memory. Any other has to be looked up in the database.
    pub fn is_loaded(&self, txid: Txid) -> bool {
        self.0.location(txid).is_some()
    }

    /// Returns `false` only for a transaction that is known to be in a block.
    pub(crate) fn may_be_unconfirmed(&self, txid: Txid) -> bool {
        !self.0.is_in_block(txid)
    }

    /// Returns the unconfirmed transactions that spend the wallet's coins, parents first.
    pub(crate) fn unconfirmed_spends(&self) -> Vec<Txid> {
        let is_spend = |it: Transaction| self.0.spends_own_coins(&it);
        self.0
            .unconfirmed_txids()
            .filter(|txid| self.0.transaction(*txid).is_some_and(is_spend))
            .collect()
    }

    /// Returns each transaction of [`Wallet::involvement`] with its [`Wallet::network_location`].
    pub(crate) fn involvement(
        &self,
        settled_height: Option<u32>,
    ) -> impl Iterator<Item = (Txid, usize, Option<Location>)> {
        self.0
            .involvement(settled_height)
            .map(|(txid, count)| (txid, count, self.0.network_location(txid)))
    }
}
