//! Signing of messages and proofs of reserves.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        EcdsaSighashType, PublicKey, Script, ScriptBuf, TapSighashType, Transaction, TxOut,
        Witness,
        blockdata::script::{Builder, PushBytesBuf},
        ecdsa,
        key::TapTweak,
        secp256k1::{Keypair, Message},
        sighash::{Prevouts, SighashCache},
        taproot,
    },
};

use super::{
    MAX_MESSAGE_BYTES, MessageError,
    encoding::{write_full, write_simple},
    scripts::check_inputs,
    transactions::{to_sign, to_spend},
};
use crate::{
    descriptors::Descriptors,
    keys::{AccountKeys, ScriptKind},
    psbt::KeychainPosition,
};

/// As [`find_position`], but first tries the position that a wallet's database has.
///
/// Security: that is derived anew, whatever the database says.
pub fn check_or_find_position(
    descriptors: &Descriptors,
    script: &Script,
    known: Option<KeychainPosition>,
    limit: u32,
) -> Option<KeychainPosition> {
    let is_there = |it: &KeychainPosition| {
        descriptors
            .script_at(it.keychain, it.index)
            .is_ok_and(|it| it == *script)
    };
    known
        .filter(is_there)
        .or_else(|| find_position(descriptors, script, limit))
}

/// Finds an address among the first `limit` indices of both keychains.
pub fn find_position(
    descriptors: &Descriptors,
    script: &Script,
    limit: u32,
) -> Option<KeychainPosition> {
    // All scripts of a wallet are of one type, so one of another type needs no search.
    let kind = |script: &Script| (script.len(), script.first_opcode());
    if kind(&descriptors.script_at(KeychainKind::External, 0).ok()?) != kind(script) {
        return None;
    }
    let places = (0..limit).flat_map(|index| {
        [KeychainKind::External, KeychainKind::Internal]
            .map(|keychain| KeychainPosition { keychain, index })
    });
    let is_there = |place: &KeychainPosition| {
        let derived = descriptors.script_at(place.keychain, place.index);
        derived.is_ok_and(|derived| *derived == *script)
    };
    places.into_iter().find(is_there)
}

/// Signs a text as the owner of the address at a place of the wallet: in the simple form where the address is a
/// segwit one (`wpkh`, `tr`), else in the full form. The signature is verified before it is returned.
///
/// # Errors
/// When the text is too long or signing fails.
pub fn sign(
    message: &[u8],
    place: KeychainPosition,
    keys: &AccountKeys,
) -> Result<String, MessageError> {
    if message.len() > MAX_MESSAGE_BYTES {
        return Err(MessageError::TooLong);
    }
    let challenge = keys.descriptors().script_at(place.keychain, place.index);
    let challenge = challenge.map_err(|e| MessageError::Signing(e.to_string()))?;
    let spent = to_spend(&challenge, message);
    let unsigned = to_sign(&spent, std::iter::empty());
    let signed = sign_all(&unsigned, &spent.output, &[place], keys)?;
    Ok(match keys.kind() {
        ScriptKind::Wpkh | ScriptKind::Tr => write_simple(&signed.input[0].witness),
        ScriptKind::ShWpkh | ScriptKind::Pkh | ScriptKind::Wsh | ScriptKind::ShWsh => {
            write_full(&signed)
        }
    })
}

/// Signs every input, each with the key of its place, and verifies all of them.
pub(super) fn sign_all(
    unsigned: &Transaction,
    coins: &[TxOut],
    places: &[KeychainPosition],
    keys: &AccountKeys,
) -> Result<Transaction, MessageError> {
    let mut signed = unsigned.clone();
    let mut signer = Signer {
        keys,
        coins,
        cache: SighashCache::new(unsigned),
    };
    for (index, place) in places.iter().enumerate() {
        let keypair = keys.keypair(place.keychain, place.index);
        let keypair = keypair.map_err(|e| MessageError::Signing(e.to_string()))?;
        let (script_sig, witness) = signer.sign(index, &keypair)?;
        signed.input[index].script_sig = script_sig;
        signed.input[index].witness = witness;
    }
    // Security: a fault while signing can give the key away; what does not verify is withheld.
    check_inputs(&signed, coins)?;
    Ok(signed)
}

struct Signer<'a> {
    keys: &'a AccountKeys,
    coins: &'a [TxOut],
    cache: SighashCache<&'a Transaction>,
}

impl Signer<'_> {
    fn sign(
        &mut self,
        index: usize,
        keypair: &Keypair,
    ) -> Result<(ScriptBuf, Witness), MessageError> {
        let coin = &self.coins[index];
        let public = PublicKey::new(keypair.public_key());
        let failed = |e: &dyn std::fmt::Display| MessageError::Signing(e.to_string());
        let program = public.wpubkey_hash().map_err(|e| failed(&e))?;
        let program = ScriptBuf::new_p2wpkh(&program);
        let all = EcdsaSighashType::All;
        let message = match self.keys.kind() {
            ScriptKind::Tr => return self.sign_taproot(index, keypair),
            ScriptKind::Wsh | ScriptKind::ShWsh => {
                let reason = "a multisig wallet cannot sign messages";
                return Err(MessageError::Signing(reason.to_owned()));
            }
            ScriptKind::Pkh => {
                let script = &coin.script_pubkey;
                let hash = self
                    .cache
                    .legacy_signature_hash(index, script, all.to_u32());
                Message::from(hash.map_err(|e| failed(&e))?)
            }
            ScriptKind::Wpkh | ScriptKind::ShWpkh => {
                let hash = self
                    .cache
                    .p2wpkh_signature_hash(index, &program, coin.value, all);
                Message::from(hash.map_err(|e| failed(&e))?)
            }
        };
        let secp = self.keys.secp();
        let signature = ecdsa::Signature {
            signature: secp.sign_ecdsa_low_r(&message, &keypair.secret_key()),
            sighash_type: all,
        };
        let witness = Witness::p2wpkh(&signature, &public.inner);
        Ok(match self.keys.kind() {
            ScriptKind::Pkh => (spend_pkh(&signature, public), Witness::new()),
            ScriptKind::ShWpkh => (push_program(&program), witness),
            ScriptKind::Wpkh | ScriptKind::Tr | ScriptKind::Wsh | ScriptKind::ShWsh => {
                (ScriptBuf::new(), witness)
            }
        })
    }

    fn sign_taproot(
        &mut self,
        index: usize,
        keypair: &Keypair,
    ) -> Result<(ScriptBuf, Witness), MessageError> {
        let coins = Prevouts::All(self.coins);
        let sighash_type = TapSighashType::Default;
        let hash = self
            .cache
            .taproot_key_spend_signature_hash(index, &coins, sighash_type);
        let message = Message::from(hash.map_err(|e| MessageError::Signing(e.to_string()))?);
        let mut auxiliary = [0u8; 32];
        getrandom::fill(&mut auxiliary).map_err(|e| MessageError::Signing(e.to_string()))?;
        let secp = self.keys.secp();
        let tweaked = keypair.tap_tweak(secp, None).to_keypair();
        let signature = taproot::Signature {
            signature: secp.sign_schnorr_with_aux_rand(&message, &tweaked, &auxiliary),
            sighash_type,
        };
        Ok((ScriptBuf::new(), Witness::p2tr_key_spend(&signature)))
    }
}

fn spend_pkh(signature: &ecdsa::Signature, public: PublicKey) -> ScriptBuf {
    let signature = signature.serialize();
    Builder::new()
        .push_slice(signature)
        .push_key(&public)
        .into_script()
}

/// The script signature of P2WPKH within P2SH (BIP141).
pub(super) fn push_program(program: &Script) -> ScriptBuf {
    let program = PushBytesBuf::try_from(program.to_bytes());
    let program = program.expect("a witness program has 22 bytes");
    Builder::new().push_slice(program).into_script()
}
