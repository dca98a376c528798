//! What search finds a transaction by, beside its id and its scripts.

use std::collections::BTreeMap;

use synod_api::KeyHashHex;
use synod_primitives::{Transaction, TxOut};
use synod_references::Reference;
use synod_seal::{DelegateHash, StakeKind, StakeProgram};

use crate::stake::Staker;

/// Returns the references of a transaction by output index.
pub(crate) fn references(transaction: &Transaction) -> BTreeMap<usize, Reference> {
    let outputs = transaction.outputs().iter();
    synod_references::read(outputs.map(|output| output.script_pubkey.as_bytes()))
}

/// Lists the owners and validators that some outputs name.
pub(crate) fn stakers(outputs: &[TxOut]) -> Vec<Staker> {
    let mut stakers = Vec::new();
    for output in outputs {
        if let Some(program) = StakeProgram::of_script(output.script_pubkey.as_bytes()) {
            stakers.push(Staker::Owner(KeyHashHex::from_bytes(program.owner.0)));
            if program.kind == StakeKind::Bonded && program.delegate != DelegateHash::ZERO {
                let delegate = KeyHashHex::from_bytes(program.delegate.0);
                stakers.push(Staker::Validator(delegate));
            }
        }
    }
    stakers
}

/// Encodes a staker as its hash and its role, so that a prefix of the hash finds both roles.
pub(crate) fn encode_staker(staker: Staker) -> [u8; 32] {
    let (hash, role) = match staker {
        Staker::Validator(hash) => (hash, 0),
        Staker::Owner(hash) => (hash, 1),
    };
    let mut bytes = [role; 32];
    bytes[..20].copy_from_slice(&hash.to_bytes());
    bytes
}

/// Reverses [`encode_staker`].
pub(crate) fn decode_staker(bytes: &[u8; 32]) -> Staker {
    let hash = KeyHashHex::from_bytes(std::array::from_fn(|at| bytes[at]));
    match bytes[20] {
        0 => Staker::Validator(hash),
        _ => Staker::Owner(hash),
    }
}

/// Converts between the stored and the displayed order of a hash.
pub(crate) fn reversed(mut hash: [u8; 32]) -> [u8; 32] {
    hash.reverse();
    hash
}

/// Finds the output and the hash of a transaction that has the form of a timestamp: those 32 bytes, and at most its change.
pub(crate) fn timestamp(transaction: &Transaction) -> Option<(usize, [u8; 32])> {
    let outputs = transaction.outputs();
    if outputs.len() > 2 || transaction.is_coinbase() {
        return None;
    }
    let mut scripts = outputs
        .iter()
        .map(|it| it.script_pubkey.as_bytes())
        .enumerate();
    scripts.find_map(|(vout, script)| match script {
        // `OP_RETURN`, and a push of 32 bytes.
        [0x6a, 32, hash @ ..] if !synod_references::is_data_script(script) => {
            Some((vout, hash.try_into().ok()?))
        }
        _ => None,
    })
}

/// Encodes the hash of a timestamp so that it is no payment reference, which has no control characters.
pub(crate) fn encode_timestamp(hash: &[u8; 32]) -> Vec<u8> {
    [&[0], &hash[..]].concat()
}
