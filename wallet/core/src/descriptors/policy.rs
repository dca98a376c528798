//! Miniscript policies of keys and relative timelocks, such as Liana's: a primary path, and recovery paths that open
//! once a coin is old enough.

use std::collections::BTreeSet;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Sequence, XOnlyPublicKey, key::Secp256k1, relative},
    miniscript::{
        Descriptor, DescriptorPublicKey, ForEachKey as _,
        policy::{Liftable, Semantic},
    },
};

use super::{DescriptorError, Descriptors, shape::is_unspendable};
use crate::contract::misread_delay;

type Policy = Semantic<DescriptorPublicKey>;

/// Checks that a wallet can spend from a policy, and returns the fewest signatures that it needs without waiting.
pub(super) fn check(
    descriptor: &Descriptor<DescriptorPublicKey>,
) -> Result<usize, DescriptorError> {
    let unsupported = |reason: &str| DescriptorError::Policy(reason.to_owned());
    let sane = descriptor.sanity_check();
    sane.map_err(|error| unsupported(&error.to_string()))?;
    let policy = lift(descriptor)?;
    if !has_only_keys_and_delays(&policy) {
        return Err(unsupported(
            "it has a hash lock or an absolute timelock, which only contracts support",
        ));
    }
    // Security: a key path beside a script that needs no waiting would bypass that script's signers unnoticed.
    if let Descriptor::Tr(taproot) = descriptor
        && !is_unspendable(taproot.internal_key())
        && let Some(Ok(scripts)) = taproot.tap_tree().as_ref().map(Liftable::lift)
        && !at(scripts, Sequence::MAX).is_unsatisfiable()
    {
        return Err(DescriptorError::InternalKey);
    }
    let required = at(policy, Sequence::MAX).minimum_n_keys();
    required.ok_or_else(|| unsupported("every spending path has a timelock"))
}

/// Returns the spending conditions, without a key path that has no private key.
fn lift(descriptor: &Descriptor<DescriptorPublicKey>) -> Result<Policy, DescriptorError> {
    let tree = match descriptor {
        Descriptor::Tr(it) if is_unspendable(it.internal_key()) => it.tap_tree().as_ref(),
        _ => None,
    };
    let lifted = tree.map_or_else(|| descriptor.lift(), Liftable::lift);
    lifted.map_err(|error| DescriptorError::Policy(error.to_string()))
}

/// Keeps the spending paths that an input with this sequence number may use (BIP68).
fn at(policy: Policy, sequence: Sequence) -> Policy {
    let age = sequence.to_relative_lock_time();
    policy.at_age(age.unwrap_or(relative::LockTime::ZERO))
}

/// The parser limits the depth of the recursion.
fn has_only_keys_and_delays(policy: &Policy) -> bool {
    match policy {
        Policy::Key(_) | Policy::Older(_) => true,
        Policy::Thresh(parts) => parts.iter().all(|part| has_only_keys_and_delays(part)),
        _ => false,
    }
}

impl Descriptors {
    /// Returns whether the script is a miniscript policy, in which signers are not interchangeable.
    pub fn is_policy(&self) -> bool {
        self.shape.is_policy
    }

    /// Returns the fewest signatures that an input with this sequence number needs; `None` for a wallet of one key.
    pub fn required_signatures(&self, sequence: Sequence) -> Option<usize> {
        if !self.is_policy() {
            return self.multisig().map(|multisig| multisig.required);
        }
        at(lift(&self.external).ok()?, sequence).minimum_n_keys()
    }

    /// Returns the fewest signatures that any spending path needs; `None` for a wallet of one key.
    pub fn fewest_signatures(&self) -> Option<usize> {
        self.multisig()?;
        lift(&self.external).ok()?.minimum_n_keys()
    }

    /// Returns the timelocks of the recovery paths in blocks, shortest first. Timelocks in seconds are left out, because
    /// the wallet does not know the median time past of its coins' blocks.
    pub fn recovery_timelocks(&self) -> Vec<u16> {
        let policy = lift(&self.external).ok();
        let timelocks = policy.iter().flat_map(Policy::relative_timelocks);
        let blocks = timelocks.filter_map(|it| match Sequence(it).to_relative_lock_time()? {
            relative::LockTime::Blocks(blocks) => Some(blocks.value()).filter(|it| *it > 0),
            relative::LockTime::Time(_) => None,
        });
        Vec::from_iter(BTreeSet::from_iter(blocks))
    }

    /// Describes a timelock that consensus reads differently than it is written, if there is one.
    pub fn misread_delay(&self) -> Option<String> {
        misread_delay(lift(&self.external).ok()?.relative_timelocks())
    }

    /// Returns the derivation steps between the account keys and the address index.
    pub(crate) fn steps(&self, keychain: KeychainKind) -> impl Iterator<Item = u32> {
        let offset = u32::from(keychain == KeychainKind::Internal);
        self.shape.steps.iter().map(move |step| step + offset)
    }

    /// Derives the keys of an address whose signatures count in an input with this sequence number.
    pub(crate) fn signing_keys(
        &self,
        (keychain, index): (KeychainKind, u32),
        sequence: Sequence,
    ) -> Result<BTreeSet<XOnlyPublicKey>, DescriptorError> {
        let descriptor = match keychain {
            KeychainKind::External => &self.external,
            KeychainKind::Internal => &self.internal,
        };
        let (secp, mut keys) = (Secp256k1::verification_only(), BTreeSet::new());
        let is_derived = at(lift(descriptor)?, sequence).for_each_key(|key| {
            let definite = key.clone().at_derivation_index(index);
            let derived = definite.and_then(|key| key.derive_public_key(&secp));
            derived.map(|key| keys.insert(key.inner.into())).is_ok()
        });
        is_derived
            .then_some(keys)
            .ok_or(DescriptorError::Index(index))
    }
}
