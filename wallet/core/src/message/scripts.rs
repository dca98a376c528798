//! Script verification of a signed message's inputs.

use bdk_wallet::{
    bitcoin::{
        EcdsaSighashType, ScriptBuf, TapSighashType, Transaction, TxOut,
        key::Secp256k1,
        secp256k1::Message,
        sighash::{Prevouts, SighashCache},
    },
    miniscript::interpreter::{Error, Interpreter, KeySigPair, SatisfiedConstraint},
};

use super::MessageError;

/// Security: the signer chooses the lock time and the sequence numbers, so an heir can sign long before its path opens.
pub(super) const TIMELOCKED: MessageError =
    MessageError::Inconclusive("it is signed through a timelocked path, which may not be open yet");

/// Checks every input; the cost grows with their number, but for `pkh`, whose signatures each cover all inputs anew.
/// Returns whether one is signed through a timelocked path.
pub(super) fn check_inputs(
    transaction: &Transaction,
    coins: &[TxOut],
) -> Result<bool, MessageError> {
    let mut is_timelocked = false;
    let secp = Secp256k1::verification_only();
    let mut cache = SighashCache::new(transaction);
    for (index, (input, coin)) in transaction.input.iter().zip(coins).enumerate() {
        let interpreter = Interpreter::from_txdata(
            &coin.script_pubkey,
            &input.script_sig,
            &input.witness,
            input.sequence,
            transaction.lock_time,
        );
        let interpreter = interpreter.map_err(|error| to_message_error(&error))?;
        let all = Prevouts::All(coins);
        let verify = |pair: &KeySigPair| {
            if !covers_everything(pair) {
                return false;
            }
            match digest(&mut cache, (index, coins), &interpreter, pair) {
                Some(digest) => is_signed(&secp, &digest, pair),
                None => interpreter.verify_sig(&secp, transaction, index, &all, pair),
            }
        };
        for satisfied in interpreter.iter_custom(Box::new(verify)) {
            is_timelocked |= matches!(
                satisfied.map_err(|error| to_message_error(&error))?,
                SatisfiedConstraint::RelativeTimelock { .. }
                    | SatisfiedConstraint::AbsoluteTimelock { .. }
            );
        }
    }
    Ok(is_timelocked)
}

/// Security: a signature that leaves out inputs or outputs could be moved into a payment.
fn covers_everything(pair: &KeySigPair) -> bool {
    match pair {
        KeySigPair::Ecdsa(_, signature) => signature.sighash_type == EcdsaSighashType::All,
        KeySigPair::Schnorr(_, signature) => matches!(
            signature.sighash_type,
            TapSighashType::Default | TapSighashType::All
        ),
    }
}

/// Returns what was signed, for outputs of one key whose signatures share most of their work.
fn digest(
    cache: &mut SighashCache<&Transaction>,
    (index, coins): (usize, &[TxOut]),
    interpreter: &Interpreter<'_>,
    pair: &KeySigPair,
) -> Option<Message> {
    let coin = &coins[index];
    match pair {
        KeySigPair::Ecdsa(key, signature) if interpreter.is_segwit_v0() => {
            let program = ScriptBuf::new_p2wpkh(&key.wpubkey_hash().ok()?);
            if coin.script_pubkey != program && coin.script_pubkey != program.to_p2sh() {
                return None;
            }
            let hash =
                cache.p2wpkh_signature_hash(index, &program, coin.value, signature.sighash_type);
            hash.ok().map(Message::from)
        }
        KeySigPair::Schnorr(_, signature) if interpreter.is_taproot_v1_key_spend() => {
            let all = Prevouts::All(coins);
            let hash = cache.taproot_key_spend_signature_hash(index, &all, signature.sighash_type);
            hash.ok().map(Message::from)
        }
        _ => None,
    }
}

fn is_signed(
    secp: &Secp256k1<bdk_wallet::bitcoin::secp256k1::VerifyOnly>,
    digest: &Message,
    pair: &KeySigPair,
) -> bool {
    match pair {
        KeySigPair::Ecdsa(key, signature) => secp
            .verify_ecdsa(digest, &signature.signature, &key.inner)
            .is_ok(),
        KeySigPair::Schnorr(key, signature) => secp
            .verify_schnorr(&signature.signature, digest, key)
            .is_ok(),
    }
}

fn to_message_error(error: &Error) -> MessageError {
    match error {
        Error::Miniscript(_) | Error::CouldNotEvaluate => {
            MessageError::Inconclusive("the address's script is not recognized")
        }
        _ => MessageError::Invalid,
    }
}
