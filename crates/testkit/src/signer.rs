//! Sealing keys.

use std::sync::OnceLock;

use k256::schnorr::SigningKey;
use synod_primitives::Block;
use synod_seal::{HashChain, Seal, SealKey, Signature, UnsealedHeader, Vote, VoteLink};

/// The length of a signer's hash chain.
const REVEALS: u32 = 4096;

/// A sealing key with its hash chain.
#[derive(Clone, Debug)]
pub struct Signer {
    key: SigningKey,
    /// The hash chain that it reveals, one value per block.
    pub reveals: HashChain,
}

impl Signer {
    /// Makes the signer of a seed that is not 0.
    ///
    /// # Panics
    /// The seed is 0.
    #[must_use]
    pub fn new(seed: u8) -> Self {
        // Simulations ask for the same few signers in every run, and a hash chain takes long to compute.
        static SIGNERS: [OnceLock<Signer>; 256] = [const { OnceLock::new() }; 256];
        let signer = SIGNERS[usize::from(seed)].get_or_init(|| {
            let reveals = HashChain::new([seed; 32], REVEALS).expect("not too long");
            Self::from_secrets(&[seed; 32], reveals).expect("a valid secret")
        });
        signer.clone()
    }

    /// Creates a signer from a secret; `None` if the secret is zero or not below the group order.
    #[must_use]
    pub fn from_secrets(secret: &[u8; 32], reveals: HashChain) -> Option<Self> {
        Some(Self {
            key: SigningKey::from_slice(secret).ok()?,
            reveals,
        })
    }

    /// Returns the public key.
    #[must_use]
    pub fn public(&self) -> SealKey {
        SealKey(self.key.verifying_key().to_bytes().into())
    }

    /// Signs a digest with zero auxiliary randomness.
    ///
    /// # Panics
    /// Never: the key is valid.
    #[must_use]
    pub fn sign(&self, digest: [u8; 32]) -> Signature {
        let signature = self.key.sign_raw(&digest, &[0; 32]);
        signature.expect("a valid key signs").to_bytes()
    }

    /// Returns the reveal for a proposed seal; `None` if the hash chain is used up and cannot be renewed.
    pub(crate) fn reveal_for(&self, proposed: &Seal) -> Option<[u8; 32]> {
        self.reveals.reveal_for(proposed, &self.key.to_bytes())
    }

    /// Signs a vote.
    #[must_use]
    pub fn vote(&self, link: VoteLink, chain_id: &[u8; 32]) -> Vote {
        Vote {
            link,
            key: self.public(),
            signature: self.sign(link.digest(chain_id)),
        }
    }

    /// Seals a template: signs the seal and leaves its other fields unchanged.
    ///
    /// # Panics
    /// The template has no place for a seal.
    #[must_use]
    pub fn seal(&self, template: &Block, seal: &Seal, chain_id: &[u8; 32]) -> Block {
        let unsealed = UnsealedHeader::of_block(template, seal).expect("a template");
        let signature = self.sign(unsealed.digest(chain_id));
        unsealed.seal_block(template, signature).expect("a nonce")
    }
}

/// Returns the key that seals the bootstrap of every [`SealedSpec`](crate::SealedSpec).
#[must_use]
pub fn bootstrap_signer() -> Signer {
    Signer::new(0xb0)
}
