//! Zero-knowledge proofs of reserves: control of one of several taproot coins, without revealing which.
//!
//! The proof is an OR-composition of Schnorr proofs, one for each output key, made non-interactive by Fiat-Shamir.
//! `sigma-proofs` implements all of that. Its tag contains the encoded [`Claim`] and the verifier's challenge, which binds the
//! proof to both. Only the chain shows whether the coins of a claim exist.

mod error;
mod format;
mod selection;
#[cfg(test)]
mod tests;

use bdk_wallet::bitcoin::{
    Amount, BlockHash, OutPoint, ScriptBuf, key::TapTweak, opcodes::all::OP_PUSHNUM_1,
    script::Builder,
};
use k256::{
    ProjectivePoint, Scalar,
    schnorr::{SigningKey, VerifyingKey},
};
use sigma_proofs::{
    ComposedRelation, LinearRelation,
    composition::{ComposedInstance, ComposedWitness},
    prove_compact, verify_compact,
};
use zeroize::{Zeroize, Zeroizing};

pub use self::{
    error::PrivateProofError,
    format::is_private_proof,
    selection::{Candidate, Selection, check_request, select},
};
use super::MAX_MESSAGE_BYTES;
use crate::{keys::AccountKeys, psbt::KeychainPosition};

/// The smallest anonymity set.
pub const MIN_KEYS: usize = 2;
/// The smallest anonymity set that a prover accepts by default.
pub const DEFAULT_KEYS: usize = 16;
/// The largest anonymity set; it bounds the verifier's work.
pub const MAX_KEYS: usize = 4096;
/// What the users of a proof should know about the library.
pub const LIBRARY_NOTICE: &str = "private proofs use sigma-proofs 0.4.1, which has not been externally audited and is not ready for production use, according to its authors";

/// How the text of a proof begins.
pub(super) const PREFIX: &str = "zkr";
/// The library requires the flavor (`CMPT`) and the ciphersuite in the tag.
const DOMAIN: &[u8] = b"SYNOD-PRIVATE-RESERVES-CMPT-with-sigma-proofs_TurboShake128_Secp256k1";

/// A taproot coin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaprootCoin {
    /// Its output key (BIP341), which need not be a point on the curve.
    pub key: [u8; 32],
    /// Where it is.
    pub outpoint: OutPoint,
}

impl TaprootCoin {
    /// Returns its locking script.
    pub fn script(&self) -> ScriptBuf {
        let version = Builder::new().push_opcode(OP_PUSHNUM_1);
        version.push_slice(self.key).into_script()
    }

    /// Lifts the key to the point with an even y coordinate (BIP340).
    fn point(&self) -> Option<ProjectivePoint> {
        let key = VerifyingKey::from_slice(&self.key).ok()?;
        Some(ProjectivePoint::from(*key.as_affine()))
    }
}

/// What a proof states: its author knows the private key of one of these coins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The block at which all coins were unspent.
    pub block: BlockHash,
    /// The amount that each holds at least.
    pub amount: Amount,
    /// The coins in ascending order of their keys, which are distinct. A position therefore reveals nothing.
    pub coins: Vec<TaprootCoin>,
}

impl Claim {
    /// Builds the statement, and rejects a claim that is not canonical.
    fn instance(&self) -> Result<ComposedInstance<ProjectivePoint>, PrivateProofError> {
        check_size(self.coins.len())?;
        // Security: a repeated key would count twice toward the anonymity set.
        if !self.coins.is_sorted_by(|a, b| a.key < b.key) {
            let reason = "its keys are repeated or out of order";
            return Err(PrivateProofError::Malformed(reason));
        }
        if self.amount > Amount::MAX_MONEY {
            let reason = "its amount exceeds the total supply";
            return Err(PrivateProofError::Malformed(reason));
        }
        let invalid = PrivateProofError::Malformed("one of its keys is not a point on the curve");
        let branches = self.coins.iter().map(|coin| {
            let mut relation = LinearRelation::new();
            let secret = relation.allocate_scalar();
            relation.allocate_eq_with(coin.point()?, secret * relation.generator());
            Some(relation)
        });
        let branches: Option<Vec<LinearRelation<ProjectivePoint>>> = branches.collect();
        let instance = branches.and_then(|all| ComposedRelation::or(all).compile().ok());
        instance.ok_or(invalid)
    }

    /// The encoded claim states its own length, so no two pairs of claim and challenge share a tag.
    fn tag(&self, challenge: &[u8]) -> Result<Vec<u8>, PrivateProofError> {
        if challenge.len() > MAX_MESSAGE_BYTES {
            return Err(PrivateProofError::TooLong);
        }
        Ok([DOMAIN, &format::encode_claim(self), challenge].concat())
    }
}

fn check_size(size: usize) -> Result<(), PrivateProofError> {
    let is_allowed = (MIN_KEYS..=MAX_KEYS).contains(&size);
    is_allowed
        .then_some(())
        .ok_or(PrivateProofError::SetSize(size))
}

/// Proves a claim with the key at a position of the wallet. The proof is verified before it is returned.
///
/// # Errors
/// [`PrivateProofError::NotOwner`] unless that key controls one of the coins; see [`PrivateProofError`] for the others.
pub fn prove(
    challenge: &[u8],
    claim: &Claim,
    position: KeychainPosition,
    keys: &AccountKeys,
) -> Result<String, PrivateProofError> {
    let (instance, tag) = (claim.instance()?, claim.tag(challenge)?);
    let signer = output_key(position, keys).ok_or(PrivateProofError::NotOwner)?;
    let own: [u8; 32] = signer.verifying_key().to_bytes().into();
    let secret: &Scalar = signer.as_nonzero_scalar();
    // The library simulates every branch whose witness is wrong.
    let branch = |coin: &TaprootCoin| {
        vec![if coin.key == own {
            *secret
        } else {
            Scalar::ZERO
        }]
    };
    let mut witness = ComposedWitness::or(claim.coins.iter().map(branch));
    let argument = prove_compact(&tag, &instance, &witness);
    erase(&mut witness);
    let argument = argument.map_err(|_| PrivateProofError::NotOwner)?;
    // Security: a fault while proving can give the key away; what does not verify is withheld.
    verify_compact(&tag, &instance, &argument).map_err(|_| PrivateProofError::NotOwner)?;
    Ok(format::format(claim, &argument))
}

/// Derives the private key of an output. rust-bitcoin applies BIP341's tweak, and k256 negates a key whose point is odd.
fn output_key(position: KeychainPosition, keys: &AccountKeys) -> Option<SigningKey> {
    let internal = keys.keypair(position.keychain, position.index).ok()?;
    let tweaked = internal.tap_tweak(keys.secp(), None).to_keypair();
    SigningKey::from_slice(&*Zeroizing::new(tweaked.secret_bytes())).ok()
}

fn erase(witness: &mut ComposedWitness<ProjectivePoint>) {
    match witness {
        ComposedWitness::Simple(scalars) => scalars.zeroize(),
        ComposedWitness::Or(branches) => branches.iter_mut().for_each(erase),
        _ => {}
    }
}

/// Verifies a proof as far as that is possible without the chain, and returns its claim.
///
/// # Errors
/// [`PrivateProofError::Invalid`] when it is for another challenge or was altered; see [`PrivateProofError`] for the others.
pub fn verify(proof: &str, challenge: &[u8]) -> Result<Claim, PrivateProofError> {
    let (claim, argument) = format::parse(proof)?;
    let (instance, tag) = (claim.instance()?, claim.tag(challenge)?);
    verify_compact(&tag, &instance, &argument).map_err(|_| PrivateProofError::Invalid)?;
    Ok(claim)
}
