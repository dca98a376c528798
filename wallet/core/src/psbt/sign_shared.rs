//! Signing of multisig and miniscript inputs.

use bdk_wallet::{
    bitcoin::{
        Psbt, PublicKey, ScriptBuf, TapSighashType, Transaction, TxOut, ecdsa,
        key::TapTweak as _,
        psbt::PsbtSighashType,
        secp256k1::{Keypair, Message},
        sighash::{EcdsaSighashType, Prevouts, SighashCache},
        taproot,
    },
    miniscript::psbt::PsbtExt,
};

use super::{
    ApprovedPsbt, PsbtError,
    context::KeychainPosition,
    sign::{Signed, Signer, is_final},
    signature::{sign_ecdsa, sign_schnorr},
};
use crate::{keys::ScriptKind, signers::SharedKeys};

impl Signer for SharedKeys {
    fn sign(&self, permitted: ApprovedPsbt) -> Result<Signed, PsbtError> {
        let mut psbt = permitted.psbt;
        let transaction = psbt.unsigned_tx.clone();
        let mut cache = SighashCache::new(&transaction);
        let mut inputs = Vec::new();
        for (index, place) in permitted.places.iter().enumerate() {
            let Some(place) = place.filter(|_| !is_final(&psbt.inputs[index])) else {
                continue;
            };
            let mut input = SharedInput {
                index,
                keys: self,
                prevouts: &permitted.prevouts,
                cache: &mut cache,
            };
            input.sign(&mut psbt, place)?;
            inputs.push(index);
        }
        Ok(Signed { psbt, inputs })
    }
}

struct SharedInput<'a, 't> {
    index: usize,
    keys: &'a SharedKeys,
    prevouts: &'a [TxOut],
    cache: &'a mut SighashCache<&'t Transaction>,
}

impl SharedInput<'_, '_> {
    fn sign(&mut self, psbt: &mut Psbt, place: KeychainPosition) -> Result<(), PsbtError> {
        let descriptors = self.keys.descriptors();
        let derived = descriptors.at(place.keychain, place.index);
        let derived = derived.map_err(|e| self.error(e))?;
        // The next signer may be a program that finds its key, and the script, in the PSBT only.
        psbt.update_input_with_descriptor(self.index, &derived)
            .map_err(|e| self.error(e))?;
        let sequence = psbt.unsigned_tx.input[self.index].sequence;
        let keypairs = self.keys.keypairs(place.keychain, place.index, sequence);
        let keypairs = keypairs.map_err(|e| self.error(e))?;
        if keypairs.is_empty() && descriptors.is_policy() {
            return Err(PsbtError::RecoveryKey(self.index));
        }
        if descriptors.kind() == ScriptKind::Tr {
            return self.sign_taproot(psbt, &keypairs);
        }
        let script = derived.explicit_script().map_err(|e| self.error(e))?;
        self.sign_ecdsa(psbt, &script, &keypairs)
    }

    fn sign_ecdsa(
        &mut self,
        psbt: &mut Psbt,
        script: &ScriptBuf,
        keypairs: &[Keypair],
    ) -> Result<(), PsbtError> {
        let input = &mut psbt.inputs[self.index];
        let hash_type = input
            .sighash_type
            .map_or(Ok(EcdsaSighashType::All), PsbtSighashType::ecdsa_hash_ty)
            .map_err(|e| self.error(e))?;
        let value = self.prevouts[self.index].value;
        let hash = self
            .cache
            .p2wsh_signature_hash(self.index, script, value, hash_type);
        let message = Message::from(hash.map_err(|e| self.error(e))?);
        let secp = self.keys.secp();
        for keypair in keypairs {
            let public = keypair.public_key();
            let signature =
                sign_ecdsa(secp, &message, keypair, &public).map_err(|e| self.error(e))?;
            input.partial_sigs.insert(
                PublicKey::new(public),
                ecdsa::Signature {
                    signature,
                    sighash_type: hash_type,
                },
            );
        }
        Ok(())
    }

    fn sign_taproot(&mut self, psbt: &mut Psbt, keypairs: &[Keypair]) -> Result<(), PsbtError> {
        let input = &mut psbt.inputs[self.index];
        let hash_type = input
            .sighash_type
            .map_or(
                Ok(TapSighashType::Default),
                PsbtSighashType::taproot_hash_ty,
            )
            .map_err(|e| self.error(e))?;
        let prevouts = Prevouts::All(self.prevouts);
        let secp = self.keys.secp();
        for keypair in keypairs {
            let (key, _) = keypair.x_only_public_key();
            let origin = input.tap_key_origins.get(&key);
            let leaves = origin.into_iter().flat_map(|(leaves, _)| leaves);
            let key_path = (input.tap_internal_key == Some(key)).then_some(None);
            let paths: Vec<_> = leaves.copied().map(Some).chain(key_path).collect();
            for leaf in paths {
                // No leaf has an OP_CODESEPARATOR.
                let script = leaf.map(|leaf| (leaf, u32::MAX));
                let hash = self
                    .cache
                    .taproot_signature_hash(self.index, &prevouts, None, script, hash_type);
                let message = Message::from(hash.map_err(|e| self.error(e))?);
                let keypair = match leaf {
                    Some(_) => *keypair,
                    None => keypair.tap_tweak(secp, input.tap_merkle_root).to_keypair(),
                };
                let signature =
                    sign_schnorr(secp, &message, &keypair, &keypair.x_only_public_key().0);
                let signature = taproot::Signature {
                    signature: signature.map_err(|e| self.error(e))?,
                    sighash_type: hash_type,
                };
                match leaf {
                    Some(leaf) => input.tap_script_sigs.insert((key, leaf), signature),
                    None => input.tap_key_sig.replace(signature),
                };
            }
        }
        Ok(())
    }

    fn error(&self, reason: impl std::fmt::Display) -> PsbtError {
        PsbtError::Signing {
            input: self.index,
            reason: reason.to_string(),
        }
    }
}
