//! Open connections to peers, for the operator.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::PeerBody;

/// The open connections, and the traffic since the start: `GET /v1/peers/connections`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PeerConnections {
    /// The connections, oldest first.
    pub items: Vec<PeerConnection>,
    /// Bytes received from all peers, including former ones.
    pub bytes_received: u64,
    /// Bytes sent to all peers, including former ones.
    pub bytes_sent: u64,
}

/// An open connection.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PeerConnection {
    /// The peer.
    pub peer: PeerBody,
    /// `HOST:PORT` as dialed; for an inbound peer its source address, with the port that it announces.
    pub address: String,
    /// True when the operator asked for the connection.
    pub is_manual: bool,
    /// Bytes received in handshakes, which are repeated to keep the connection alive.
    pub handshake_bytes_received: u64,
    /// The duration of the latest handshake in seconds; null for an inbound peer.
    pub round_trip_s: Option<f64>,
    /// The peer's height when the connection began.
    pub starting_height: Option<u32>,
    /// When the peer connected or was first dialed, in Unix seconds.
    pub added_at: Option<u64>,
    /// When it last sent a new block, in Unix seconds.
    pub last_block_at: Option<u64>,
    /// When it last sent a new transaction, in Unix seconds.
    pub last_transaction_at: Option<u64>,
}

impl PeerConnection {
    /// Describes a connection that has no measurements yet.
    #[must_use]
    pub fn new(peer: PeerBody, address: String, is_manual: bool) -> Self {
        Self {
            peer,
            address,
            is_manual,
            handshake_bytes_received: 0,
            round_trip_s: None,
            starting_height: None,
            added_at: None,
            last_block_at: None,
            last_transaction_at: None,
        }
    }
}

/// Sets how a peer is dialed: `POST /v1/peers/connections`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct DialPeer {
    /// Its base URL.
    #[schema(examples("http://127.0.0.1:9340"))]
    pub url: String,
    /// When to dial it.
    pub dial: Dial,
}

/// When a peer is dialed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Dial {
    /// Now, and not again when the connection ends.
    Once,
    /// Whenever there is no connection.
    Always,
    /// Reverts `always`; an open connection stays.
    Never,
}
