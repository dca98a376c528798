//! Selects the branch that a wallet can spend, or reports which condition is not met yet.

use synod_wallet_core::contract::{Branch, Secret};
use synod_wallet_offline::home::Unpublished;

use super::{ContractParty, SpendError};
use crate::explorer::ContractState;

/// A contract with what this wallet has for it.
pub struct ContractSpender<'s, 'c> {
    /// The party that spends.
    pub party: &'s ContractParty<'c>,
    /// The contract's state on the chain.
    pub state: &'s ContractState,
    /// The known preimages of hash locks.
    pub secrets: &'s [Secret],
    /// The secrets that no other party knows.
    pub unpublished: &'s Unpublished,
}

impl<'c> ContractSpender<'_, 'c> {
    /// Returns the branch of a name, or the one that this wallet can use.
    pub fn choose(&self, name: Option<&str>) -> Result<&'c Branch, SpendError> {
        if self.state.coins.is_empty() {
            let unconfirmed = self.state.spent.iter().find(|it| it.height.is_none());
            return Err(SpendError::Empty(unconfirmed.map(|it| it.txid)));
        }
        self.check_secrets()?;
        if let Some(name) = name {
            let branch = self.party.contract.branch(name)?;
            return match self.obstacle(branch) {
                None => Ok(branch),
                Some(reason) => Err(closed(&[(branch, reason)])),
            };
        }
        let branches = self.party.contract.branches().iter();
        let ours = branches.filter(|branch| self.party.has_part(branch));
        let (mut open, mut shut) = (Vec::new(), Vec::new());
        for branch in ours {
            match self.obstacle(branch) {
                None => open.push(branch),
                Some(reason) => shut.push((branch, reason)),
            }
        }
        if let Some(alone) = open.iter().find(|branch| self.party.is_alone(branch)) {
            return Ok(alone);
        }
        match open.as_slice() {
            [] if shut.is_empty() => {
                let other = self.party.other_account.clone();
                Err(other.map_or(SpendError::Foreign, SpendError::OtherAccount))
            }
            [] => Err(closed(&shut)),
            [first, rest @ ..] if rest.iter().all(|it| it.is_spent_like(first)) => Ok(first),
            several => {
                let names = several.iter().map(|it| it.name().to_owned());
                Err(SpendError::SeveralBranches(names.collect()))
            }
        }
    }

    /// Reports what a branch lacks beside signatures, and when it will be there.
    fn obstacle(&self, branch: &Branch) -> Option<String> {
        if !branch.has_secrets(self.secrets) {
            let hashes = branch.hashes().join(" and ");
            return Some(format!("the secret with {hashes} is missing"));
        }
        let clock = self.state.clock;
        if self.state.free_coins(branch).next().is_some() {
            return None;
        }
        // The oldest is the first that is free.
        let waits = branch.waits(self.state.coins.first()?, clock);
        let waits: Vec<String> = waits.iter().map(ToString::to_string).collect();
        Some(format!(
            "{}; the chain is at block {}",
            waits.join(" and "),
            clock.height
        ))
    }

    fn check_secrets(&self) -> Result<(), SpendError> {
        let branches = self.party.contract.branches();
        let mut secrets = self.secrets.iter();
        let wrong = secrets.find(|secret| !branches.iter().any(|branch| branch.takes(secret)));
        let Some(wrong) = wrong else { return Ok(()) };
        let wanted: Vec<String> = branches.iter().flat_map(Branch::hashes).collect();
        let wanted = match wanted.as_slice() {
            [] => "none".to_owned(),
            hashes => format!("one with {}", hashes.join(" or ")),
        };
        Err(SpendError::WrongSecret {
            hash: wrong.sha256(),
            wanted,
        })
    }
}

fn closed(shut: &[(&Branch, String)]) -> SpendError {
    let reasons = shut.iter();
    let reasons = reasons.map(|(branch, reason)| format!("{} is closed: {reason}", branch.name()));
    SpendError::Closed(reasons.collect())
}
