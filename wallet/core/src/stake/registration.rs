//! The registration output of a bond: the anchor of the validator's hash chain, and a candidate's name.

use bdk_wallet::bitcoin::{
    Script, ScriptBuf, TxOut, XOnlyPublicKey,
    hashes::{Hash as _, sha256},
    hex::FromHex,
    secp256k1::{Message, Secp256k1, schnorr::Signature},
};

use super::{Delegate, PROOF_INDEX, StakeError, StakeOwner, data_script};

const OP_RETURN: u8 = 0x6a;
const ANCHOR_TAG: [u8; 4] = *b"SYNA";
const CANDIDACY_TAG: [u8; 4] = *b"SYNR";
const COMMISSION_TAG: [u8; 3] = *b"SYC";
const PROOF_TAG: [u8; 4] = *b"SYNP";
/// The tag of the hash that a proof signs (BIP340).
const PROOF_HASH_TAG: &[u8] = b"synod/owner/1";
const FIXED_BYTES: usize = 4 + 20 + 32;

/// The longest name of a candidate, so that all of it is one direct push.
pub const MAX_NAME_BYTES: usize = 75 - FIXED_BYTES;

/// `OP_RETURN <"SYNA" || delegate || anchor>` or, with a name, `<"SYNR" || delegate || anchor || name>`.
/// With a commission, the tag is `"SYC" || percent` in both cases.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registration {
    delegate: Delegate,
    anchor: [u8; 32],
    name: Option<String>,
    commission_percent: u8,
    /// The X-only sealing key, and its signature over the chain id and the owner.
    proof: Option<[u8; 96]>,
}

impl Registration {
    /// Makes a registration of a key.
    ///
    /// # Errors
    /// When the anchor is not 64 hex digits, or the name is too long or of other characters.
    pub fn parse(delegate: Delegate, anchor: &str, name: Option<&str>) -> Result<Self, StakeError> {
        let anchor = <[u8; 32]>::from_hex(anchor.trim()).map_err(|_| StakeError::Anchor)?;
        if name.is_some_and(|name| !is_name(name.as_bytes())) {
            return Err(StakeError::Name);
        }
        Ok(Self {
            delegate,
            anchor,
            name: name.map(str::to_owned),
            commission_percent: 0,
            proof: None,
        })
    }

    /// Declares the percentage of its delegators' rewards that the validator keeps.
    ///
    /// # Errors
    /// When it is above 100.
    pub fn with_commission(self, commission_percent: u8) -> Result<Self, StakeError> {
        if commission_percent > 100 {
            return Err(StakeError::Commission);
        }
        Ok(Self {
            commission_percent,
            ..self
        })
    }

    /// Adds the proof that the sealing key accepts the bond's owner. [`Self::proves`] verifies its signature.
    ///
    /// # Errors
    /// When it is not 192 hex digits that begin with this key.
    pub fn with_proof(self, hex: &str) -> Result<Self, StakeError> {
        let proof = <[u8; 96]>::from_hex(hex.trim()).ok();
        proof
            .and_then(|proof| self.proven(proof))
            .ok_or(StakeError::Proof)
    }

    fn proven(self, proof: [u8; 96]) -> Option<Self> {
        (Delegate::of_key(&proof[..32]) == self.delegate).then_some(Self {
            proof: Some(proof),
            ..self
        })
    }

    /// Returns whether it has a proof that names this owner on this chain.
    pub fn proves(&self, owner: &StakeOwner, chain_id: &[u8; 32]) -> bool {
        let tag = sha256::Hash::hash(PROOF_HASH_TAG).to_byte_array();
        let digest = sha256::Hash::hash(&[&tag[..], &tag, chain_id, &owner.hash()].concat());
        let message = Message::from_digest(digest.to_byte_array());
        let verify = |proof: [u8; 96]| {
            let key = XOnlyPublicKey::from_slice(&proof[..32])?;
            let signature = Signature::from_slice(&proof[32..])?;
            Secp256k1::verification_only().verify_schnorr(&signature, &message, &key)
        };
        self.proof.is_some_and(|proof| verify(proof).is_ok())
    }

    /// Reads the registration of a transaction, with its proof.
    pub fn of_outputs(outputs: &[TxOut]) -> Option<Self> {
        let plain = Self::of_script(&outputs.first()?.script_pubkey)?;
        let proven = outputs.get(PROOF_INDEX).and_then(|output| {
            let proven = plain
                .clone()
                .proven(*output.script_pubkey.as_bytes().last_chunk()?)?;
            (output.value.to_sat() == 0 && proven.proof_script()? == output.script_pubkey)
                .then_some(proven)
        });
        Some(proven.unwrap_or(plain))
    }

    /// Returns `OP_RETURN <"SYNP" || key || signature>`, if there is a proof.
    pub fn proof_script(&self) -> Option<ScriptBuf> {
        Some(data_script(&[&PROOF_TAG[..], &self.proof?].concat()))
    }

    /// Reads an output script; `None` when it is no registration.
    pub fn of_script(script: &Script) -> Option<Self> {
        let [OP_RETURN, length, data @ ..] = script.as_bytes() else {
            return None;
        };
        if usize::from(*length) != data.len() || data.len() > FIXED_BYTES + MAX_NAME_BYTES {
            return None;
        }
        let (tag, data) = data.split_first_chunk::<4>()?;
        let (delegate, data) = data.split_first_chunk::<20>()?;
        let (anchor, name) = data.split_first_chunk::<32>()?;
        let name = match name {
            [] => None,
            _ if is_name(name) => Some(std::str::from_utf8(name).ok()?.to_owned()),
            _ => return None,
        };
        let commission_percent = match *tag {
            ANCHOR_TAG if name.is_none() => 0,
            CANDIDACY_TAG if name.is_some() => 0,
            [.., percent @ 1..=100] if tag.starts_with(&COMMISSION_TAG) => percent,
            _ => return None,
        };
        Some(Self {
            delegate: Delegate(*delegate),
            anchor: *anchor,
            name,
            commission_percent,
            proof: None,
        })
    }

    /// Returns the output script.
    pub fn script(&self) -> ScriptBuf {
        let tag = match (self.commission_percent, &self.name) {
            (0, None) => ANCHOR_TAG.to_vec(),
            (0, Some(_)) => CANDIDACY_TAG.to_vec(),
            (percent, _) => [&COMMISSION_TAG[..], &[percent]].concat(),
        };
        let name = self.name.as_deref().unwrap_or_default();
        data_script(&[&tag[..], &self.delegate.0, &self.anchor, name.as_bytes()].concat())
    }

    /// Returns whose it is.
    pub fn delegate(&self) -> Delegate {
        self.delegate
    }

    /// Returns what the key's first reveal hashes to.
    pub fn anchor(&self) -> &[u8; 32] {
        &self.anchor
    }

    /// Returns the commission.
    pub fn commission_percent(&self) -> u8 {
        self.commission_percent
    }

    /// Returns the candidate's name.
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }
}

fn is_name(name: &[u8]) -> bool {
    let is_allowed = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-');
    (1..=MAX_NAME_BYTES).contains(&name.len()) && name.iter().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANCHOR: &str = "81a70ffd5be8649fe1fa95bb2716e720ed3587eedc916ca97b2f2292f5676efa";

    #[test]
    fn registrations_round_trip_through_scripts() {
        for name in [None, Some("a"), Some("validator-1.example")] {
            let made = Registration::parse(Delegate([3; 20]), ANCHOR, name).expect("valid");
            let script = made.script();
            assert!(script.is_op_return() && script.len() <= 77);
            assert_eq!(Registration::of_script(&script), Some(made), "{name:?}");
        }
    }

    #[test]
    fn names_and_anchors_are_accepted_at_their_limits_and_refused_past_them() {
        let with = |anchor: &str, name: &str| {
            let made = Registration::parse(Delegate([3; 20]), anchor, Some(name));
            made.map(|_| ())
        };
        assert_eq!(with(ANCHOR, &"a".repeat(MAX_NAME_BYTES)), Ok(()));
        for bad in ["", "A", "a b", "é", &"a".repeat(MAX_NAME_BYTES + 1)] {
            assert_eq!(with(ANCHOR, bad), Err(StakeError::Name), "{bad}");
        }
        assert_eq!(with(&ANCHOR[1..], "a"), Err(StakeError::Anchor));
    }

    #[test]
    fn a_commission_is_the_last_byte_of_the_tag() {
        for name in [None, Some("a")] {
            let plain = Registration::parse(Delegate([3; 20]), ANCHOR, name).expect("valid");
            assert_eq!(
                plain.clone().with_commission(101),
                Err(StakeError::Commission)
            );
            let made = plain.with_commission(100).expect("valid");
            let mut bytes = made.script().into_bytes();
            assert_eq!(&bytes[2..6], b"SYC\x64");
            assert_eq!(Registration::of_script(&made.script()), Some(made));
            for invalid in [0, 101] {
                bytes[5] = invalid;
                assert_eq!(Registration::of_script(Script::from_bytes(&bytes)), None);
            }
        }
    }

    #[test]
    fn other_data_is_no_registration() {
        let script = Registration::parse(Delegate([3; 20]), ANCHOR, None)
            .expect("valid")
            .script();
        let mut longer = script.to_bytes();
        longer.push(b'a');
        longer[1] += 1;
        let mut wrong_tag = script.to_bytes();
        wrong_tag[2] ^= 1;
        let wrong_length = script.to_bytes()[..script.len() - 1].to_vec();
        for bytes in [longer, wrong_tag, wrong_length, Vec::new(), vec![0x6a]] {
            assert_eq!(Registration::of_script(Script::from_bytes(&bytes)), None);
        }
    }
}
