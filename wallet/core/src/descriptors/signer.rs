//! One signer's account xpub with its key origin.

use std::fmt;

use bdk_wallet::bitcoin::bip32::{ChildNumber, DerivationPath, Fingerprint, KeySource, Xpub};

/// An account's public key with its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignerKey {
    origin: Option<KeySource>,
    key: Xpub,
}

impl SignerKey {
    /// Takes a key and, where it is known, the master key's fingerprint and the path from there.
    pub fn new(origin: Option<KeySource>, key: Xpub) -> Self {
        Self { origin, key }
    }

    /// Returns the extended key.
    pub fn key(&self) -> &Xpub {
        &self.key
    }

    /// Returns whether the key has an origin by which its signer can find it in a PSBT.
    ///
    /// Caravan and Sparrow write the placeholders `00000000` and `m/0/0/0/0` for an unknown fingerprint and path.
    pub fn has_origin(&self) -> bool {
        let zero = ChildNumber::Normal { index: 0 };
        self.origin.as_ref().is_some_and(|(fingerprint, path)| {
            let is_zeros = path.into_iter().all(|step| *step == zero);
            let is_placeholder = is_zeros && !path.is_empty() && self.key.child_number != zero;
            *fingerprint != Fingerprint::default() && !is_placeholder
        })
    }

    /// Returns the fingerprint of the master key (of the key itself where no origin is known).
    pub fn fingerprint(&self) -> Fingerprint {
        let known = self.origin.as_ref().map(|(fingerprint, _)| *fingerprint);
        known.unwrap_or_else(|| self.key.fingerprint())
    }

    /// Returns the path from the master key, empty where no origin is known.
    pub fn path(&self) -> DerivationPath {
        let known = self.origin.as_ref().map(|(_, path)| path.clone());
        known.unwrap_or_default()
    }

    /// Returns the account number: the third step of the key's path (BIP44, BIP48), which a key of depth 3 shows even without
    /// an origin. A key that shows none is account 0.
    pub fn account(&self) -> u32 {
        let named = self.path().as_ref().get(2).copied();
        match named.or((self.key.depth == 3).then_some(self.key.child_number)) {
            Some(ChildNumber::Hardened { index }) => index,
            _ => 0,
        }
    }

    /// Reads a key source of a PSBT as a claim on a key that is two unhardened steps below this one.
    pub(super) fn claimed_steps(&self, source: &KeySource) -> Option<(u32, u32)> {
        if source.0 != self.fingerprint() {
            return None;
        }
        let steps: &[ChildNumber] = source.1.as_ref();
        match steps.strip_prefix(self.path().as_ref())? {
            [
                ChildNumber::Normal { index: step },
                ChildNumber::Normal { index },
            ] => Some((*step, *index)),
            _ => None,
        }
    }
}

/// Writes `[FINGERPRINT/PATH]KEY` with `h` for hardened steps, which no shell takes for a quote.
impl fmt::Display for SignerKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((fingerprint, path)) = &self.origin {
            write!(f, "[{fingerprint}")?;
            path.into_iter()
                .try_for_each(|step| write!(f, "/{step:#}"))?;
            f.write_str("]")?;
        }
        write!(f, "{}", self.key)
    }
}
