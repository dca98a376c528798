//! Verifying the signature of a message.

use bdk_wallet::bitcoin::{
    OutPoint, PublicKey, Script, ScriptBuf, Transaction, WitnessVersion, transaction::Version,
};
use serde::Serialize;

use super::{
    MAX_MESSAGE_BYTES, MessageError,
    encoding::{Form, Written},
    legacy,
    scripts::{TIMELOCKED, check_inputs},
    signer::push_program,
    transactions::{nothing, to_sign, to_spend},
};

/// What a valid signature commits to besides its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Verified {
    /// How it is written.
    pub form: Form,
    /// The lock time that it holds from (BIP65), 0 for none.
    pub lock_time: u32,
    /// The age in the form of BIP68 that it holds from, 0 for none.
    pub sequence: u32,
    /// Whether the address's script accepts the signer only from that lock time or age on.
    pub is_timelocked: bool,
}

impl Verified {
    /// Requires that the signer can spend from the address without waiting.
    ///
    /// # Errors
    /// [`MessageError::Inconclusive`].
    pub fn unconditional(self) -> Result<Self, MessageError> {
        if self.is_timelocked {
            return Err(TIMELOCKED);
        }
        Ok(self)
    }
}

/// Verifies that the owner of an output script signed a text.
///
/// # Errors
/// [`MessageError::Invalid`] when the signature does not match, [`MessageError::Inconclusive`] if undecidable; see
/// [`MessageError`] for the others.
pub fn verify(
    challenge: &Script,
    signature: &str,
    message: &[u8],
) -> Result<Verified, MessageError> {
    if message.len() > MAX_MESSAGE_BYTES {
        return Err(MessageError::TooLong);
    }
    let spent = to_spend(challenge, message);
    let (form, signed) = match Written::read(signature)? {
        Written::Legacy(signature) => {
            legacy::verify(challenge, &signature, message)?;
            return Ok(Verified {
                form: Form::Legacy,
                lock_time: 0,
                sequence: 0,
                is_timelocked: false,
            });
        }
        Written::Proof(_) => return Err(MessageError::IsProof),
        Written::Simple(witness) => {
            let mut signed = to_sign(&spent, std::iter::empty());
            signed.input[0].script_sig = wrapped_program(challenge, witness.last());
            signed.input[0].witness = witness;
            (Form::Simple, signed)
        }
        Written::Full(signed) => (Form::Full, signed),
    };
    check_shape(&signed, &spent)?;
    if signed.input.len() > 1 {
        return Err(MessageError::Inconclusive(
            "it has additional inputs without their previous outputs",
        ));
    }
    check_version(challenge)?;
    Ok(Verified {
        is_timelocked: check_inputs(&signed, &spent.output)?,
        form,
        lock_time: signed.lock_time.to_consensus_u32(),
        sequence: signed.input[0].sequence.to_consensus_u32(),
    })
}

/// Checks that a transaction is the one that a text and an address call for.
pub(super) fn check_shape(signed: &Transaction, spent: &Transaction) -> Result<(), MessageError> {
    let wanted = OutPoint::new(spent.compute_txid(), 0);
    let first = signed.input.first().map(|input| input.previous_output);
    if first != Some(wanted) || signed.output != [nothing()] {
        return Err(MessageError::Invalid);
    }
    if ![Version::non_standard(0), Version::TWO].contains(&signed.version) {
        return Err(MessageError::Inconclusive("its version is not supported"));
    }
    Ok(())
}

/// Rules of later witness versions are not known; BIP322 leaves their signatures open.
pub(super) fn check_version(script: &Script) -> Result<(), MessageError> {
    match script.witness_version() {
        None | Some(WitnessVersion::V0 | WitnessVersion::V1) => Ok(()),
        Some(_) => Err(MessageError::Inconclusive(
            "this address type cannot sign messages",
        )),
    }
}

/// Some programs write the simple form for P2WPKH within P2SH too; the script that it lacks follows from the key.
fn wrapped_program(challenge: &Script, key: Option<&[u8]>) -> ScriptBuf {
    let key = key.filter(|_| challenge.is_p2sh());
    let key = key.and_then(|key| PublicKey::from_slice(key).ok());
    let hash = key.and_then(|key| key.wpubkey_hash().ok());
    hash.map_or_else(ScriptBuf::new, |hash| {
        push_program(&ScriptBuf::new_p2wpkh(&hash))
    })
}
