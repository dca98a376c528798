//! The HTTP header with the signature of a request, and why a request is refused.

use std::fmt;

use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::SignatureHex;

use super::digest::{self, Route, SignableRequest};
use super::key::MemberId;

/// The version of the format: the first word of the header.
const VERSION: &str = "1";

/// Why a request between members is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MemberError {
    /// It is not signed.
    #[error("the request is not signed; this network is for members only")]
    Missing,
    /// The signature header is malformed.
    #[error("the signature header is malformed")]
    Malformed,
    /// It was signed for another chain.
    #[error("the request was signed for another chain")]
    OtherChain,
    /// The signer is not a member, nor a listed follower.
    #[error("the key is neither a member of this network nor a listed follower")]
    Unknown,
    /// It was signed for another member.
    #[error("the request was signed for another member")]
    OtherReceiver,
    /// It was signed before this node restarted.
    #[error("the request was signed before this node restarted; ask for its hello again")]
    OtherRun,
    /// The signature does not match the request.
    #[error("the signature does not match the request")]
    Forged,
    /// Its sequence number was used before, or is too old for the replay window.
    #[error("the request was received before")]
    Replayed,
    /// A later request of the same session was processed before it.
    #[error("a later request of the session was processed before this one")]
    Reordered,
    /// It names the session of another member.
    #[error("the session belongs to another member")]
    OtherSession,
}

impl MemberError {
    /// All reasons.
    pub const ALL: [Self; 10] = [
        Self::Missing,
        Self::Malformed,
        Self::OtherChain,
        Self::Unknown,
        Self::OtherReceiver,
        Self::OtherRun,
        Self::Forged,
        Self::Replayed,
        Self::Reordered,
        Self::OtherSession,
    ];

    /// Returns the stable error code.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::Missing => "member-signature-missing",
            Self::Malformed => "member-signature-malformed",
            Self::OtherChain => "member-other-chain",
            Self::Unknown => "member-unknown",
            Self::OtherReceiver => "member-other-receiver",
            Self::OtherRun => "member-other-run",
            Self::Forged => "member-signature-invalid",
            Self::Replayed => "member-replayed",
            Self::Reordered => "member-out-of-order",
            Self::OtherSession => "member-other-session",
        }
    }
}

/// The content of the signature header.
///
/// Its text is seven words separated by single spaces: version, chain id, signer, receiver, the
/// receiver's run, sequence number, signature. Bytes are lower-case hex.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Envelope {
    /// The chain of both nodes.
    pub chain_id: [u8; 32],
    /// The signer.
    pub from: MemberId,
    /// The receiver.
    pub to: MemberId,
    /// The receiver's run: a random number that it draws at each start.
    pub run: [u8; 16],
    /// The sequence number, which grows with each request to the same receiver.
    pub sequence: u64,
    /// A BIP340 signature of [`Envelope::digest`].
    pub signature: [u8; 64],
}

impl Envelope {
    /// Parses the header.
    ///
    /// # Errors
    /// [`MemberError::Malformed`].
    pub fn parse(text: &str) -> Result<Self, MemberError> {
        let bad = |_| MemberError::Malformed;
        let mut words = text.split(' ');
        let mut next = || words.next().ok_or(MemberError::Malformed);
        if next()? != VERSION {
            return Err(MemberError::Malformed);
        }
        let envelope = Self {
            chain_id: HashHex::parse(next()?).map_err(bad)?.to_bytes(),
            from: MemberId(HashHex::parse(next()?).map_err(bad)?.to_bytes()),
            to: MemberId(HashHex::parse(next()?).map_err(bad)?.to_bytes()),
            run: NodeIdHex::parse(next()?).map_err(bad)?.to_bytes(),
            sequence: next()?.parse().map_err(|_| MemberError::Malformed)?,
            signature: SignatureHex::parse(next()?).map_err(bad)?.to_bytes(),
        };
        // There is one way to write it: no signs, no leading zeros, nothing after it.
        if envelope.to_string() == text {
            Ok(envelope)
        } else {
            Err(MemberError::Malformed)
        }
    }

    /// Returns what is signed.
    #[must_use]
    pub fn digest(&self, request: &SignableRequest<'_>) -> [u8; 32] {
        let route = Route {
            chain_id: &self.chain_id,
            from: self.from,
            to: self.to,
        };
        digest::request(&route, &self.run, self.sequence, request)
    }
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{VERSION} {} {} {} {} {} {}",
            HashHex::from_bytes(self.chain_id),
            self.from,
            self.to,
            NodeIdHex::from_bytes(self.run),
            self.sequence,
            SignatureHex::from_bytes(self.signature),
        )
    }
}
