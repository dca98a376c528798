//! Symmetric signatures of Standard Webhooks 1.0.0 (<https://www.standardwebhooks.com>).

use std::ops::RangeInclusive;

use bitcoin::base64::prelude::{BASE64_STANDARD, Engine as _};
use bitcoin::hashes::{Hash as _, HashEngine as _, Hmac, HmacEngine, sha256};

const PREFIX: &str = "whsec_";
const KEY_BYTES: RangeInclusive<usize> = 24..=64;

/// The key of a secret.
pub(crate) struct SigningKey(Vec<u8>);

impl SigningKey {
    /// Parses `whsec_` followed by 24 to 64 bytes in base64.
    pub(crate) fn parse(secret: &str) -> Option<Self> {
        let key = BASE64_STANDARD.decode(secret.strip_prefix(PREFIX)?).ok()?;
        KEY_BYTES.contains(&key.len()).then_some(Self(key))
    }

    /// Returns the value of the header `webhook-signature`; `timestamp` is in Unix seconds.
    pub(crate) fn sign(&self, id: &str, timestamp: i64, body: &str) -> String {
        let mut engine = HmacEngine::<sha256::Hash>::new(&self.0);
        engine.input(format!("{id}.{timestamp}.{body}").as_bytes());
        let mac = Hmac::from_engine(engine).to_byte_array();
        format!("v1,{}", BASE64_STANDARD.encode(mac))
    }
}

/// Generates a secret.
///
/// # Errors
/// The system has no source of randomness.
pub fn generate_secret() -> Result<String, getrandom::Error> {
    let mut key = [0; 32];
    getrandom::fill(&mut key)?;
    Ok(format!("{PREFIX}{}", BASE64_STANDARD.encode(key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_signature_is_that_of_the_standard_webhooks_test_vector() {
        let key = SigningKey::parse("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").expect("a key");
        let (id, body) = ("msg_p5jXN8AQM9LWM0D4loKWxJek", r#"{"test": 2432232314}"#);
        let expected = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
        assert_eq!(key.sign(id, 1_614_265_330, body), expected);
    }

    #[test]
    fn a_key_has_24_to_64_bytes() {
        for (length, is_key) in [(23, false), (24, true), (64, true), (65, false)] {
            let secret = format!("whsec_{}", BASE64_STANDARD.encode(vec![7; length]));
            assert_eq!(SigningKey::parse(&secret).is_some(), is_key, "{length}");
        }
    }
}
