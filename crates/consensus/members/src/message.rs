//! The wire format of messages between members.
//!
//! The first byte is the kind:
//!
//! * 1, a protocol message: the sender's key, the recipient's key or zeros for a broadcast, the
//!   sender's clock in 8 bytes little-endian, the payload, and the sender's signature over these
//!   fields and the chain id. The clock also distinguishes a retransmission from a replay.
//! * 2, a certificate. One with too few signatures is partial; the receiver combines it with
//!   others.
//! * 3, a membership change with some of its approvals.

use bytes::Bytes;
use synod_engine::{MemberSigner, Millis};
use synod_primitives::tagged_hash;
use synod_seal::{ApprovedChange, Certificate, SealKey, Signature};
use synod_sigcheck::{Check, verify};

/// The tag of the hash that a message's sender signs.
const TAG: &str = "synod/members/message/1";

const KIND_PROTOCOL: u8 = 1;
const KIND_CERTIFICATE: u8 = 2;
const KIND_CHANGE: u8 = 3;

/// The size of a signed message without its payload: kind, two keys, clock and signature.
const ENVELOPE_SIZE: usize = 1 + 32 + 32 + 8 + 64;

/// A message whose signature is not checked yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Message {
    /// A signed message with a payload for the protocol, or a ping or read barrier message.
    Protocol(SignedMessage),
    /// A full or partial certificate that a block is decided.
    Certificate(Certificate),
    /// Approvals of a membership change.
    Change(ApprovedChange),
}

/// A payload with its sender, recipient and signature.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignedMessage {
    /// The sender's key.
    pub from: SealKey,
    /// The recipient; `None` for a broadcast.
    pub to: Option<SealKey>,
    /// The payload, in the protocol's own format.
    pub payload: Bytes,
    /// The sender's wall clock.
    pub sent: Millis,
    signature: Signature,
}

impl SignedMessage {
    /// Signs a message and encodes it.
    #[must_use]
    pub fn seal(
        signer: &MemberSigner,
        chain_id: &[u8; 32],
        to: Option<SealKey>,
        (sent, payload): (Millis, &[u8]),
    ) -> Bytes {
        let from = signer.key();
        let signature = signer.sign(digest(chain_id, (&from, to.as_ref()), sent, payload));
        let mut out = Vec::with_capacity(ENVELOPE_SIZE + payload.len());
        out.push(KIND_PROTOCOL);
        out.extend_from_slice(&from.0);
        out.extend_from_slice(&to.map_or([0; 32], |it| it.0));
        out.extend_from_slice(&sent.0.to_le_bytes());
        out.extend_from_slice(payload);
        out.extend_from_slice(&signature);
        out.into()
    }

    /// Returns whether the sender's signature is valid for this chain id.
    #[must_use]
    pub fn is_signed(&self, chain_id: &[u8; 32]) -> bool {
        let parties = (&self.from, self.to.as_ref());
        let digest = digest(chain_id, parties, self.sent, &self.payload);
        Check::schnorr(&self.from.0, &self.signature, digest).is_some_and(|check| verify(&check))
    }
}

impl Message {
    /// Returns whether the bytes are of the kind [`Message::Protocol`].
    pub(crate) fn is_protocol(bytes: &[u8]) -> bool {
        bytes.first() == Some(&KIND_PROTOCOL)
    }

    /// Decodes a message; `None` when it is malformed.
    #[must_use]
    pub fn decode(bytes: &Bytes) -> Option<Self> {
        let (kind, body) = bytes.split_first()?;
        match *kind {
            KIND_PROTOCOL => decode_signed(bytes).map(Self::Protocol),
            KIND_CERTIFICATE => Certificate::decode(body).ok().map(Self::Certificate),
            KIND_CHANGE => ApprovedChange::decode(body).ok().map(Self::Change),
            _ => None,
        }
    }

    /// Encodes a certificate.
    #[must_use]
    pub fn of_certificate(certificate: &Certificate) -> Bytes {
        [&[KIND_CERTIFICATE][..], &certificate.encode()]
            .concat()
            .into()
    }

    /// Encodes a change.
    #[must_use]
    pub fn of_change(change: &ApprovedChange) -> Bytes {
        [&[KIND_CHANGE][..], &change.encode()].concat().into()
    }
}

fn decode_signed(bytes: &Bytes) -> Option<SignedMessage> {
    let end = bytes.len().checked_sub(64)?;
    let payload = (73 <= end).then(|| bytes.slice(73..end))?;
    let key = |at: usize| -> Option<SealKey> { Some(SealKey(*bytes.get(at..)?.first_chunk()?)) };
    Some(SignedMessage {
        from: key(1)?,
        to: key(33).filter(|it| it.0 != [0; 32]),
        payload,
        sent: Millis(u64::from_le_bytes(*bytes.get(65..)?.first_chunk()?)),
        signature: *bytes.last_chunk()?,
    })
}

fn digest(
    chain_id: &[u8; 32],
    (from, to): (&SealKey, Option<&SealKey>),
    sent: Millis,
    payload: &[u8],
) -> [u8; 32] {
    let to = to.map_or([0; 32], |it| it.0);
    let sent = sent.0.to_le_bytes();
    tagged_hash(TAG, &[chain_id, &from.0, &to, &sent, payload])
}
