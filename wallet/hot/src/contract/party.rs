//! A wallet's keys in a contract, and the other signers that a branch requires.

use synod_wallet_core::{
    contract::{AccountKey, Branch, Contract},
    keys::ScriptKind,
};

/// A wallet that takes part in a contract.
pub struct ContractParty<'c> {
    /// The contract.
    pub contract: &'c Contract,
    /// The names of this wallet's keys.
    own: Vec<&'c String>,
    /// A key that the wallet lacks although it has its seed words.
    pub other_account: Option<OtherAccount>,
}

/// A contract's key that is from a wallet's seed words, but from another account. A recovery finds only accounts that have
/// received coins, and a contract's coins do not count.
#[derive(Debug, Clone, thiserror::Error)]
#[error(
    "the key of {name} is from this wallet's seed words, but from account {account} of type {kind}"
)]
pub struct OtherAccount {
    /// The key's name in the contract.
    pub name: String,
    /// The account's address type.
    pub kind: ScriptKind,
    /// The account's number.
    pub account: u32,
}

impl<'c> ContractParty<'c> {
    /// Finds an account's keys in a contract.
    pub fn new(contract: &'c Contract, account: &AccountKey) -> Self {
        let keys = contract.keys().iter();
        let own = keys.filter(|(_, key)| account.has(key));
        Self {
            contract,
            own: own.map(|(name, _)| name).collect(),
            other_account: contract.keys().iter().find_map(|(name, key)| {
                let (kind, account) = account.other_account(key)?;
                let name = name.clone();
                Some(OtherAccount {
                    name,
                    kind,
                    account,
                })
            }),
        }
    }

    /// Returns the names of this wallet's keys.
    pub fn own_keys(&self) -> &[&'c String] {
        &self.own
    }

    /// Returns whether this wallet has all keys of a branch.
    pub fn is_alone(&self, branch: &Branch) -> bool {
        branch.signers().iter().all(|name| self.own.contains(&name))
    }

    /// Returns whether this wallet has a key of a branch.
    pub fn has_part(&self, branch: &Branch) -> bool {
        branch.signers().iter().any(|name| self.own.contains(&name))
    }

    /// Returns the refunds that this wallet cannot take alone, and that therefore compete with its claim.
    pub(super) fn foreign_refunds(&self) -> impl Iterator<Item = &'c Branch> {
        let branches = self.contract.branches().iter();
        branches.filter(|it| it.is_refund() && !self.is_alone(it))
    }

    /// Returns the alternative sets of signers that a spend of a branch still needs. Without `has_signed` they include this
    /// wallet.
    pub fn missing(&self, chosen: &Branch, has_signed: bool) -> Vec<Vec<String>> {
        let branches = self.contract.branches().iter();
        let alike = branches.filter(|branch| branch.is_spent_like(chosen));
        let missing = alike.filter_map(|branch| {
            let signers = branch.signers().iter().cloned();
            if !has_signed {
                return Some(signers.collect());
            }
            let (own, others): (Vec<_>, Vec<_>) =
                signers.partition(|name| self.own.contains(&name));
            let is_ours = !own.is_empty() || branch == chosen;
            is_ours.then_some(others)
        });
        missing.collect()
    }
}
