//! Verification of the 65-byte signatures of Bitcoin Core's `signmessage`, Electrum and BIP137. The wallet never creates them.

use bdk_wallet::bitcoin::{
    PubkeyHash, Script, ScriptBuf, WPubkeyHash, hashes::Hash, sign_message::signed_msg_hash,
};
use k256::ecdsa::{RecoveryId, Signature, VerifyingKey};

use super::MessageError;

/// The first byte selects the recovered key and its encoding.
const FIRST: u8 = 27;
/// From here on the key is compressed.
const FIRST_COMPRESSED: u8 = 31;
/// The last header of BIP137.
const LAST: u8 = 42;

/// Verifies a signature: the key that it gives must be that of the address.
///
/// The address type that BIP137 puts into the header is ignored: it is not signed, and Electrum writes that of P2PKH for all.
pub(super) fn verify(
    challenge: &Script,
    signature: &[u8; 65],
    message: &[u8],
) -> Result<(), MessageError> {
    if !(challenge.is_p2pkh() || challenge.is_p2wpkh() || challenge.is_p2sh()) {
        return Err(MessageError::LegacyAddress);
    }
    let [first, rest @ ..] = signature;
    if !(FIRST..=LAST).contains(first) {
        return Err(MessageError::Malformed("unknown header byte"));
    }
    let message = std::str::from_utf8(message).map_err(|_| MessageError::Invalid)?;
    let digest = signed_msg_hash(message).to_byte_array();
    let recovery = RecoveryId::from_byte((first - FIRST) % 4).ok_or(MessageError::Invalid)?;
    let signature = Signature::from_slice(rest).map_err(|_| MessageError::Invalid)?;
    let key = VerifyingKey::recover_from_prehash(&digest, &signature, recovery);
    let key = key.map_err(|_| MessageError::Invalid)?;
    let is_compressed = *first >= FIRST_COMPRESSED;
    let point = key.to_sec1_point(is_compressed);
    let mut scripts = vec![ScriptBuf::new_p2pkh(&PubkeyHash::hash(point.as_bytes()))];
    // Segwit takes compressed keys only (BIP143).
    if is_compressed {
        let segwit = ScriptBuf::new_p2wpkh(&WPubkeyHash::hash(point.as_bytes()));
        scripts.extend([segwit.to_p2sh(), segwit]);
    }
    if scripts.iter().any(|script| *script == *challenge) {
        Ok(())
    } else {
        Err(MessageError::Invalid)
    }
}
