//! Signing for a wallet that several signers share: each adds a signature to the same script.

use bdk_wallet::{
    bitcoin::{
        Psbt, PublicKey, ScriptBuf, TapLeafHash, TapSighashType, Transaction, TxOut, ecdsa,
        psbt::PsbtSighashType,
        secp256k1::{Keypair, Message},
        sighash::{EcdsaSighashType, Prevouts, SighashCache},
        taproot::{self, LeafVersion},
    },
    miniscript::psbt::PsbtExt,
};

use super::{
    Permitted, PsbtError,
    context::KeychainPosition,
    sign::{Signed, Signer, is_final},
    signature::{sign_ecdsa, sign_schnorr},
};
use crate::{keys::ScriptKind, signers::SharedKeys};

impl Signer for SharedKeys {
    fn sign(&self, permitted: Permitted) -> Result<Signed, PsbtError> {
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
        let keypairs = self.keys.keypairs(place.keychain, place.index);
        let keypairs = keypairs.map_err(|e| self.error(e))?;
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
        let mut scripts = input.tap_scripts.values();
        let (script, _) = scripts.next().ok_or_else(|| self.error("no script"))?;
        let leaf = TapLeafHash::from_script(script, LeafVersion::TapScript);
        let prevouts = Prevouts::All(self.prevouts);
        let hash = self
            .cache
            .taproot_script_spend_signature_hash(self.index, &prevouts, leaf, hash_type);
        let message = Message::from(hash.map_err(|e| self.error(e))?);
        let secp = self.keys.secp();
        for keypair in keypairs {
            let (key, _) = keypair.x_only_public_key();
            let signature =
                sign_schnorr(secp, &message, keypair, &key).map_err(|e| self.error(e))?;
            input.tap_script_sigs.insert(
                (key, leaf),
                taproot::Signature {
                    signature,
                    sighash_type: hash_type,
                },
            );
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
