//! Consensus messages between nodes: those of the engine, and evidence.
//!
//! The first byte is the kind. 1: a message of the engine. 2: evidence, as the length of the first
//! statement in 4 bytes little-endian, the first statement, and the second one up to the end. 3: a part
//! of a message of the engine that is too long for one, see [`super::parts`].

use bytes::Bytes;
use synod_engine::MAX_ENGINE_MESSAGE_BYTES;
use synod_gossip::wire::MAX_MESSAGE_BYTES;
use synod_primitives::{Height, PeerId};
use synod_seal::Evidence;

use super::parts;

const KIND_ENGINE: u8 = 1;
const KIND_EVIDENCE: u8 = 2;
const KIND_PART: u8 = 3;

/// A message for peers, or a penalty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Outgoing {
    /// A message for one peer.
    Send {
        /// The peer.
        to: PeerId,
        /// The encoded message.
        message: Bytes,
        /// The greatest height of a block that it may contain.
        height: Height,
    },
    /// A message for all peers, which contains no block.
    Broadcast(Bytes),
    /// A message for all peers but some.
    Relay {
        /// The peers that are left out.
        except: Vec<PeerId>,
        /// The encoded message.
        message: Bytes,
        /// The greatest height of a block that it may contain.
        height: Height,
    },
    /// The peers that are fellow members.
    MemberPeers(Vec<PeerId>),
    /// The peers that new blocks are not announced to.
    SkipAnnouncements(Vec<PeerId>),
    /// A peer that is behind needs an announcement of the tip.
    AnnounceTip(PeerId),
    /// A peer sent what no honest peer sends.
    Punish(PeerId),
}

/// A message from a peer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Incoming {
    /// A message for the engine.
    Engine(Bytes),
    /// Evidence that is not checked yet.
    Evidence(Box<Evidence>),
    /// A part of a message for the engine.
    Part(Bytes),
}

/// Encodes a message of the engine, in parts where it is too long for one.
pub(crate) fn encode_engine(bytes: &[u8]) -> Vec<Bytes> {
    if bytes.len() < MAX_MESSAGE_BYTES {
        return vec![[&[KIND_ENGINE], bytes].concat().into()];
    }
    if bytes.len() > MAX_ENGINE_MESSAGE_BYTES {
        tracing::error!(
            bytes = bytes.len(),
            limit = MAX_ENGINE_MESSAGE_BYTES,
            "a consensus message exceeds the size limit and is not sent"
        );
        return Vec::new();
    }
    let parts = parts::split(bytes).into_iter();
    parts
        .map(|part| [&[KIND_PART][..], &part].concat().into())
        .collect()
}

pub(crate) fn encode_evidence(evidence: &Evidence) -> Bytes {
    let (first, second) = (evidence.first.encode(), evidence.second.encode());
    let length = u32::try_from(first.len()).unwrap_or(u32::MAX);
    [&[KIND_EVIDENCE], &length.to_le_bytes()[..], &first, &second]
        .concat()
        .into()
}

/// Decodes a message; `None` if it is malformed.
#[must_use]
pub fn decode_message(message: &Bytes) -> Option<Incoming> {
    let (kind, body) = message.split_first()?;
    match *kind {
        KIND_ENGINE => Some(Incoming::Engine(message.slice(1..))),
        KIND_PART => Some(Incoming::Part(message.slice(1..))),
        KIND_EVIDENCE => {
            let (length, rest) = body.split_first_chunk::<4>()?;
            let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
            let (first, second) = rest.split_at_checked(length)?;
            let evidence = Evidence::decode(first, second).ok()?;
            Some(Incoming::Evidence(Box::new(evidence)))
        }
        _ => None,
    }
}
