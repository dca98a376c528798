//! The signer of PSBTs. It finds its keys in the scripts, so it needs no key origins.

use std::collections::BTreeMap;

use bitcoin::hashes::{Hash, hash160};
use bitcoin::key::{Keypair, TapTweak};
use bitcoin::psbt::{Input, PsbtSighashType};
use bitcoin::sighash::{Prevouts, SighashCache};
use bitcoin::{
    EcdsaSighashType, PrivateKey, Psbt, PublicKey, TapLeafHash, TapSighashType, Transaction, TxOut,
    ecdsa, taproot,
};

use super::{Kind, Spend, is_final, prevouts, pushes};
use crate::descriptor::SECP;
use crate::error::{Code, Result};

const SIGHASH_ALL: u8 = 1;
const SIGHASH_SINGLE: u8 = 3;

/// Adds the signatures of these keys to the inputs that are not final. The hash type defaults to `ALL`, or
/// under taproot to `DEFAULT`.
pub(crate) fn sign(psbt: &mut Psbt, keys: &[PrivateKey], sighash_type: Option<u8>) -> Result<()> {
    // Security: a legacy signature does not cover the amount, so a false `witness_utxo` could hide the fee.
    sign_where(psbt, keys, sighash_type, |input, spend| {
        spend.kind != Kind::Legacy || input.non_witness_utxo.is_some()
    })
}

/// Like [`sign`], for prevouts that come from the node or from the holder of the keys.
pub(crate) fn sign_trusted(
    psbt: &mut Psbt,
    keys: &[PrivateKey],
    sighash_type: Option<u8>,
) -> Result<()> {
    sign_where(psbt, keys, sighash_type, |_, _| true)
}

fn sign_where(
    psbt: &mut Psbt,
    keys: &[PrivateKey],
    sighash_type: Option<u8>,
    may_sign: fn(&Input, &Spend) -> bool,
) -> Result<()> {
    let prevouts = prevouts(psbt);
    let mut signer = Signer {
        keys: by_pushed_form(keys),
        cache: SighashCache::new(&psbt.unsigned_tx),
        prevouts: prevouts.iter().flatten().collect(),
    };
    for (index, (input, prevout)) in psbt.inputs.iter_mut().zip(&prevouts).enumerate() {
        let spend = prevout
            .as_ref()
            .and_then(|prevout| Spend::resolve(input, prevout).ok())
            .filter(|spend| may_sign(input, spend));
        let Some(spend) = spend.filter(|_| !is_final(input) && !keys.is_empty()) else {
            continue;
        };
        let flags = agreed_sighash_type(input, sighash_type)?;
        // Security: without a matching output, a legacy SINGLE signature is valid for any transaction.
        if flags & SIGHASH_SINGLE == SIGHASH_SINGLE && index >= psbt.outputs.len() {
            continue;
        }
        match spend.kind {
            Kind::Taproot => signer.sign_taproot(input, index, &spend, flags),
            _ => signer.sign_ecdsa(input, index, &spend, flags.max(SIGHASH_ALL)),
        }
    }
    Ok(())
}

/// A PSBT alone cannot ask for a signature that covers less than the whole transaction.
fn agreed_sighash_type(input: &Input, requested: Option<u8>) -> Result<u8> {
    let flags = requested.unwrap_or(0);
    match input.sighash_type.map(PsbtSighashType::to_u32) {
        Some(stored) if requested.is_none() && stored == u32::from(SIGHASH_ALL) => Ok(SIGHASH_ALL),
        Some(stored) if stored != u32::from(flags) => Err(Code::DESERIALIZATION
            .error("Specified sighash value does not match value stored in PSBT")),
        _ => Ok(flags),
    }
}

/// Indexes keys by the forms in which a script names them: full or x-only, hashed or not.
fn by_pushed_form(keys: &[PrivateKey]) -> BTreeMap<Vec<u8>, (PrivateKey, PublicKey)> {
    let mut indexed = BTreeMap::new();
    for key in keys {
        let pair = (*key, key.public_key(&SECP));
        let public = pair.1.to_bytes();
        for form in [&public[..], &public[1..33]] {
            indexed.insert(hash160::Hash::hash(form).to_byte_array().to_vec(), pair);
            indexed.insert(form.to_vec(), pair);
        }
    }
    indexed
}

struct Signer<'a> {
    keys: BTreeMap<Vec<u8>, (PrivateKey, PublicKey)>,
    cache: SighashCache<&'a Transaction>,
    /// The known ones. A taproot input is signed only if these are all.
    prevouts: Vec<&'a TxOut>,
}

impl Signer<'_> {
    fn sign_ecdsa(&mut self, input: &mut Input, index: usize, spend: &Spend, flags: u8) {
        let sighash_type = EcdsaSighashType::from_consensus(flags.into());
        for (key, public) in pushes(&spend.code).filter_map(|data| self.keys.get(data)) {
            let message = spend.message(&mut self.cache, index, sighash_type);
            let signature = SECP.sign_ecdsa_low_r(&message, &key.inner);
            input.partial_sigs.insert(
                *public,
                ecdsa::Signature {
                    signature,
                    sighash_type,
                },
            );
        }
    }

    fn sign_taproot(&mut self, input: &mut Input, index: usize, spend: &Spend, flags: u8) {
        let find = |data: &[u8]| {
            Some(Keypair::from_secret_key(
                &SECP,
                &self.keys.get(data)?.0.inner,
            ))
        };
        let prevouts = Prevouts::All(&self.prevouts);
        let mut sign = |pair: &Keypair, leaf: Option<TapLeafHash>| {
            let sighash_type = TapSighashType::from_consensus_u8(flags).ok()?;
            let without_separator = leaf.map(|leaf| (leaf, u32::MAX));
            let hash = self
                .cache
                .taproot_signature_hash(index, &prevouts, None, without_separator, sighash_type)
                .ok()?;
            let signature = SECP.sign_schnorr_no_aux_rand(&hash.into(), pair);
            Some(taproot::Signature {
                signature,
                sighash_type,
            })
        };
        let output_key = &spend.code.as_bytes()[2..];
        let key_path = input
            .tap_internal_key
            .and_then(|key| find(&key.serialize()))
            .map(|pair| pair.tap_tweak(&SECP, input.tap_merkle_root).to_keypair())
            .filter(|pair| pair.x_only_public_key().0.serialize() == output_key)
            .or_else(|| find(output_key));
        if let Some(signature) = key_path.and_then(|pair| sign(&pair, None)) {
            input.tap_key_sig = Some(signature);
            return;
        }
        for (script, version) in input.tap_scripts.values() {
            let leaf = TapLeafHash::from_script(script, *version);
            for pair in pushes(script).filter_map(find) {
                if let Some(signature) = sign(&pair, Some(leaf)) {
                    input
                        .tap_script_sigs
                        .insert((pair.x_only_public_key().0, leaf), signature);
                }
            }
        }
    }
}
