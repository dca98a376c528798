//! The spending branches of a contract, derived from its semantic policy.

use std::collections::{BTreeMap, BTreeSet};

use bdk_wallet::{
    bitcoin::{Psbt, Sequence, absolute::LockTime, hashes::sha256, relative},
    miniscript::{AbsLockTime, DefiniteDescriptorKey, RelLockTime, policy::semantic::Policy},
};
use serde::{Serialize, Serializer, ser::SerializeStruct};

use super::{ContractError, MAX_BRANCHES, Secret, lock};

/// One condition: a key, a hash or a delay.
type Condition = Policy<DefiniteDescriptorKey>;

/// One way to take coins out of a contract: all its conditions must be met.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    name: String,
    signers: Vec<String>,
    keys: BTreeSet<DefiniteDescriptorKey>,
    hashes: Vec<Condition>,
    pub(super) older: Option<RelLockTime>,
    pub(super) after: Option<AbsLockTime>,
}

impl Branch {
    /// Returns its name: those of its signers, joined by `+`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the names of those who must sign.
    pub fn signers(&self) -> &[String] {
        &self.signers
    }

    /// Returns the keys that must sign.
    pub fn keys(&self) -> &BTreeSet<DefiniteDescriptorKey> {
        &self.keys
    }

    /// Returns the hashes whose secrets must be shown, as `sha256 HEX`.
    pub fn hashes(&self) -> Vec<String> {
        self.hashes.iter().filter_map(hash_text).collect()
    }

    /// Returns the SHA256 of the secret that it needs, as the claim of a swap does.
    pub fn sha256(&self) -> Option<sha256::Hash> {
        self.hashes.iter().find_map(|it| match it {
            Policy::Sha256(hash) => Some(*hash),
            _ => None,
        })
    }

    /// Returns whether a secret is one that this branch needs.
    pub fn takes(&self, secret: &Secret) -> bool {
        self.hashes.iter().any(|hash| secret.opens(hash))
    }

    /// Returns whether all secrets that this branch needs are there.
    pub fn has_secrets(&self, secrets: &[Secret]) -> bool {
        let known = |hash: &Condition| secrets.iter().any(|secret| secret.opens(hash));
        self.hashes.iter().all(known)
    }

    /// Puts the secrets that this branch needs into a PSBT that spends by it.
    pub fn show_secrets(&self, secrets: &[Secret], psbt: &mut Psbt) {
        for secret in secrets.iter().filter(|secret| self.takes(secret)) {
            for input in &mut psbt.inputs {
                secret.show_in(input);
            }
        }
    }

    /// Returns whether it opens after a timeout and without a secret, like the refund of a swap.
    pub fn is_refund(&self) -> bool {
        self.hashes.is_empty() && (self.older.is_some() || self.after.is_some())
    }

    /// Returns its deadline in Unix seconds, if it has one.
    pub fn deadline(&self) -> Option<u64> {
        let time = self.after.filter(AbsLockTime::is_block_time)?;
        Some(time.to_consensus_u32().into())
    }

    /// Returns whether two branches are spent by the same transaction, but for who signs it.
    pub fn is_spent_like(&self, other: &Self) -> bool {
        (self.older, self.after, &self.hashes) == (other.older, other.after, &other.hashes)
    }

    /// Returns whether a transaction with this sequence and lock time meets the delays.
    pub(crate) fn is_open_to(&self, sequence: Sequence, lock_time: LockTime) -> bool {
        let older = self.older.is_none_or(|needed| {
            let given = sequence.to_relative_lock_time();
            given.is_some_and(|it| relative::LockTime::from(needed).is_implied_by(it))
        });
        let after = self.after.is_none_or(|needed| {
            sequence.enables_absolute_lock_time() && LockTime::from(needed).is_implied_by(lock_time)
        });
        older && after
    }

    /// Returns whether its absolute lock is exactly this one.
    pub(crate) fn has_lock(&self, lock_time: LockTime) -> bool {
        self.after.map(LockTime::from) == Some(lock_time)
    }

    /// Returns whether its relative lock is exactly this one.
    pub(crate) fn has_delay(&self, sequence: Sequence) -> bool {
        self.older.map(Sequence::from) == Some(sequence)
    }

    /// Returns what it needs, in words.
    pub fn needs(&self) -> String {
        let one = self.signers.len() == 1;
        let mut text = format!(
            "{} {}",
            list(&self.signers),
            if one { "signs" } else { "sign" }
        );
        for hash in self.hashes() {
            text.push_str(&format!(
                " and {} the secret with {hash}",
                if one { "shows" } else { "show" }
            ));
        }
        if let Some(delay) = self.older {
            text.push_str(&format!(
                ", {} after the coins were confirmed",
                lock::delay_text(delay)
            ));
        }
        if let Some(from) = self.after {
            text.push_str(&format!(", {}", lock::from_text(from)));
        }
        text
    }
}

impl Serialize for Branch {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut out = serializer.serialize_struct("Branch", 2)?;
        out.serialize_field("name", &self.name)?;
        out.serialize_field("needs", &self.needs())?;
        out.end()
    }
}

/// Joins names as a sentence has them.
fn list(names: &[String]) -> String {
    match names {
        [] => "nobody".to_owned(),
        [one] => one.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

fn hash_text(condition: &Condition) -> Option<String> {
    match condition {
        Policy::Sha256(hash) => Some(format!("SHA256 {hash}")),
        Policy::Hash256(hash) => Some(format!("HASH256 {hash}")),
        Policy::Ripemd160(hash) => Some(format!("RIPEMD160 {hash}")),
        Policy::Hash160(hash) => Some(format!("HASH160 {hash}")),
        _ => None,
    }
}

/// Reads the branches of a contract's meaning.
pub(super) fn branches(
    policy: &Condition,
    names: &BTreeMap<String, DefiniteDescriptorKey>,
) -> Result<Vec<Branch>, ContractError> {
    let by_key: BTreeMap<&DefiniteDescriptorKey, &String> =
        names.iter().map(|(name, key)| (key, name)).collect();
    let mut found: Vec<Branch> = Vec::new();
    for conditions in sets(policy)? {
        let mut branch = gather(conditions, &by_key)?;
        let like = format!("{}-", branch.name);
        let same = found.iter().filter(|other| {
            let rest = other.name.strip_prefix(&like);
            other.name == branch.name || rest.is_some_and(|it| it.parse::<u32>().is_ok())
        });
        match same.count() {
            0 => {}
            number => branch.name = format!("{}-{}", branch.name, number + 1),
        }
        found.push(branch);
    }
    if found.is_empty() {
        return Err(ContractError::Malformed(
            "it has no satisfiable branch".to_owned(),
        ));
    }
    Ok(found)
}

/// Returns the sets of conditions of which one has to be met as a whole.
fn sets(policy: &Condition) -> Result<Vec<Vec<Condition>>, ContractError> {
    let parts = match policy {
        Policy::Unsatisfiable => return Ok(Vec::new()),
        Policy::Trivial => return Ok(vec![Vec::new()]),
        Policy::Thresh(parts) => parts,
        condition => return Ok(vec![vec![condition.clone()]]),
    };
    let (wanted, count) = (parts.k(), parts.n());
    // What meets 0, 1, ... of the parts that were looked at.
    let mut met: Vec<Vec<Vec<Condition>>> = vec![Vec::new(); wanted + 1];
    met[0].push(Vec::new());
    for (place, part) in parts.iter().enumerate() {
        let own = sets(part)?;
        let left = count - place - 1;
        // Too few parts are left to get to the number that is wanted from below this.
        for have in (wanted.saturating_sub(left + 1)..wanted).rev() {
            let joined = met[have].iter().flat_map(|set| {
                let with = |more: &Vec<Condition>| [set.as_slice(), more].concat();
                own.iter().map(with)
            });
            let joined: Vec<Vec<Condition>> = joined.take(MAX_BRANCHES + 1).collect();
            met[have + 1].extend(joined);
            if met[have + 1].len() > MAX_BRANCHES {
                return Err(ContractError::TooManyBranches);
            }
        }
    }
    Ok(met.swap_remove(wanted))
}

fn gather(
    conditions: Vec<Condition>,
    names: &BTreeMap<&DefiniteDescriptorKey, &String>,
) -> Result<Branch, ContractError> {
    let mut branch = Branch {
        name: String::new(),
        signers: Vec::new(),
        keys: BTreeSet::new(),
        hashes: Vec::new(),
        older: None,
        after: None,
    };
    for condition in conditions {
        match condition {
            Policy::Key(key) => {
                let name = names.get(&key).ok_or(ContractError::Kind)?;
                branch.signers.push((*name).clone());
                branch.keys.insert(key);
            }
            // Of several delays of one kind the longest counts; sane contracts mix no kinds.
            Policy::Older(delay) => {
                let delays = branch.older.into_iter().chain([delay]);
                branch.older = delays.max_by_key(|it| lock::blocks(*it));
            }
            Policy::After(from) => branch.after = branch.after.max(Some(from)),
            hash => branch.hashes.push(hash),
        }
    }
    branch.name = branch.signers.join("+");
    Ok(branch)
}
