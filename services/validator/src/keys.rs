//! Sealing keys: a signing secret, and the hash chain whose preimages the key's blocks reveal as
//! randomness.

mod key_file;
pub mod passphrase;

use std::fmt;

use k256::schnorr::SigningKey;
use synod_api::HashHex;
use synod_api::validator::ValidatorKey;
use synod_primitives::sha256;
use synod_seal::{HashChain, Seal, SealKey, Signature};
use zeroize::Zeroizing;

pub use key_file::{KeyFile, KeyFileError, KeyHeader};
pub use passphrase::PassphraseError;
pub use synod_keyfile::Passphrase;

/// The length of a new key's hash chain. Each sealed block uses one element.
pub const DEFAULT_CHAIN_LENGTH: u32 = 65_536;

/// The size of a stored key: the signing secret, then the hash chain's secret.
const SECRET_BYTES: usize = 64;

/// A decrypted sealing key.
#[derive(Clone)]
pub struct SealingKey {
    signing: SigningKey,
    public: SealKey,
    chain: HashChain,
    secrets: Zeroizing<[u8; SECRET_BYTES]>,
}

impl fmt::Debug for SealingKey {
    /// Security: the secrets never reach a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SealingKey({})", self.public)
    }
}

impl SealingKey {
    /// Generates a random key; `None` if the operating system's random source fails.
    #[must_use]
    pub fn generate() -> Option<Self> {
        let mut secrets = Zeroizing::new([0; SECRET_BYTES]);
        getrandom::fill(&mut secrets[..]).ok()?;
        Self::from_secrets(&secrets, DEFAULT_CHAIN_LENGTH)
    }

    /// Creates a key from its signing secret and hash chain secret. `None` if the signing secret is
    /// zero or not below the group order, or if `chain_length` is out of range.
    #[must_use]
    pub fn from_secrets(secrets: &[u8; SECRET_BYTES], chain_length: u32) -> Option<Self> {
        let (signing, chain) = secrets.split_at(32);
        let signing = SigningKey::from_slice(signing).ok()?;
        let public = SealKey(signing.verifying_key().to_bytes().into());
        let chain = HashChain::new(chain.try_into().ok()?, chain_length)?;
        Some(Self {
            signing,
            public,
            chain,
            secrets: Zeroizing::new(*secrets),
        })
    }

    /// Returns the public key.
    #[must_use]
    pub fn public(&self) -> SealKey {
        self.public
    }

    /// Returns the anchor, the hash of the first reveal. A bond registers it to commit to the hash
    /// chain.
    #[must_use]
    pub fn anchor(&self) -> [u8; 32] {
        self.chain.anchor()
    }

    /// Returns the preimage of `before` in the hash chain; `None` if the chain is exhausted or does
    /// not contain it.
    #[must_use]
    pub fn reveal_after(&self, before: &[u8; 32]) -> Option<[u8; 32]> {
        self.chain.reveal_after(before)
    }

    /// Returns the reveal for a proposed seal, from a renewed hash chain if that is needed and allowed.
    #[must_use]
    pub fn reveal_for(&self, proposed: &Seal) -> Option<[u8; 32]> {
        self.chain.reveal_for(proposed, &self.secrets[..32])
    }

    /// Returns how many elements of the hash chain remain after `reveal`; `None` while a quarter or
    /// more remain.
    #[must_use]
    pub fn few_reveals_after(&self, reveal: &[u8; 32]) -> Option<u32> {
        let chain = std::iter::successors(self.secrets.last_chunk().copied(), |it: &[u8; 32]| {
            Some(sha256(it))
        });
        let mut last_quarter = (0..self.chain_length() / 4).zip(chain);
        last_quarter
            .find(|(_, it)| it == reveal)
            .map(|(left, _)| left)
    }

    /// Returns the key's public description for the API.
    #[must_use]
    pub fn describe(&self) -> ValidatorKey {
        ValidatorKey {
            key: HashHex::from_bytes(self.public.0),
            delegate: self.public.delegate_hash().to_string(),
            anchor: HashHex::from_bytes(self.anchor()),
            last_slot: None,
            last_target: None,
        }
    }

    /// Signs a digest (BIP340) with zero auxiliary randomness, so that one digest has one
    /// signature.
    pub(crate) fn sign(&self, digest: &[u8; 32]) -> Signature {
        let signature = self.signing.sign_raw(digest, &[0; 32]);
        signature
            .expect("a nonce of zero has a chance of 2^-256")
            .to_bytes()
    }

    fn chain_length(&self) -> u32 {
        self.chain.length()
    }

    fn secrets(&self) -> &[u8; SECRET_BYTES] {
        &self.secrets
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signatures_are_deterministic_and_verify_under_the_public_key() {
        let key = SealingKey::from_secrets(&[7; 64], 10).expect("a key");
        let signature = key.sign(&[5; 32]);
        assert_eq!(signature, key.sign(&[5; 32]));
        assert_ne!(signature, key.sign(&[6; 32]));
        let vote = synod_seal::Vote::decode(&{
            let mut bytes = vec![0; 80];
            bytes[40] = 1;
            bytes.extend_from_slice(&key.public().0);
            bytes.extend_from_slice(&[0; 64]);
            bytes
        })
        .expect("a vote");
        let signed = synod_seal::Vote {
            signature: key.sign(&vote.link.digest(&[1; 32])),
            ..vote
        };
        assert!(signed.is_signed(&[1; 32]) && !signed.is_signed(&[2; 32]));
    }

    #[test]
    fn reveals_walk_the_hash_chain_from_the_anchor_until_it_is_exhausted() {
        let key = SealingKey::from_secrets(&[7; 64], 2).expect("a key");
        let first = key.reveal_after(&key.anchor()).expect("the first");
        let second = key.reveal_after(&first).expect("the second");
        assert_eq!(second, [7; 32], "the secret itself is the last");
        assert_eq!(key.reveal_after(&second), None);
        assert_eq!(key.reveal_after(&[1; 32]), None);
    }

    #[test]
    fn remaining_reveals_are_reported_in_the_last_quarter_of_the_hash_chain() {
        let key = SealingKey::from_secrets(&[7; 64], 8).expect("a key");
        let reveals =
            std::iter::successors(key.reveal_after(&key.anchor()), |it| key.reveal_after(it));
        let left: Vec<_> = reveals.map(|it| key.few_reveals_after(&it)).collect();
        assert_eq!(left, [None, None, None, None, None, None, Some(1), Some(0)]);
    }

    #[test]
    fn invalid_secrets_are_refused_and_debug_output_omits_secrets() {
        assert!(SealingKey::from_secrets(&[0; 64], 10).is_none());
        assert!(SealingKey::from_secrets(&[0xff; 64], 10).is_none());
        assert!(SealingKey::from_secrets(&[7; 64], 0).is_none());
        let key = SealingKey::from_secrets(&[7; 64], 10).expect("a key");
        assert!(!format!("{key:?}").contains("0707070707"));
    }
}
