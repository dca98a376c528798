//! Signing with given keys, and signed messages.

use bitcoin::PrivateKey;
use bitcoin::base64::prelude::{BASE64_STANDARD, Engine as _};
use bitcoin::hashes::Hash as _;
use bitcoin::secp256k1::Message;
use bitcoin::sign_message::{MessageSignature, signed_msg_hash};
use serde_json::Value;

use crate::call::{Call, blocking};
use crate::descriptor::SECP;
use crate::error::{Code, Result};
use crate::json::parse_address;
use crate::signing::RawSigning;

pub(super) async fn signrawtransactionwithkey(call: Call) -> Result<Value> {
    let mut signing = RawSigning::read(&call).await?;
    signing.add_given_scripts(&call)?;
    blocking(move || signing.sign(&call.get::<Vec<PrivateKey>>("privkeys")?)).await
}

/// Returns the signature of a message for a P2PKH address, in Base64.
pub(crate) fn sign_message(key: &PrivateKey, message: &str) -> String {
    let digest = Message::from_digest(signed_msg_hash(message).to_byte_array());
    MessageSignature::new(
        SECP.sign_ecdsa_recoverable(&digest, &key.inner),
        key.compressed,
    )
    .to_base64()
}

pub(super) async fn signmessagewithprivkey(call: Call) -> Result<Value> {
    Ok(sign_message(&call.get("privkey")?, &call.get::<String>("message")?).into())
}

pub(super) async fn verifymessage(call: Call) -> Result<Value> {
    let digest = signed_msg_hash(&call.get::<String>("message")?);
    let key_hash = parse_address(&call.get::<String>("address")?)
        .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Invalid address"))?
        .pubkey_hash()
        .ok_or_else(|| Code::TYPE.error("Address does not refer to key"))?;
    let bytes = BASE64_STANDARD
        .decode(call.get::<String>("signature")?)
        .map_err(|_| Code::TYPE.error("Malformed base64 encoding"))?;
    let signer = MessageSignature::from_slice(&bytes)
        .and_then(|signature| signature.recover_pubkey(&SECP, digest));
    Ok(signer.is_ok_and(|key| key.pubkey_hash() == key_hash).into())
}
