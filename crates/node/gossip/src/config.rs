//! The configuration of the peer network.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use crate::address_book::AddressBook;
use crate::backend::NodeBackend;
use crate::identity::NodeIdentity;
use crate::member::Members;
use crate::net::PeerUrl;

/// Another way to peers than a plain connection.
pub trait PeerTunnel: Send + Sync {
    /// Returns the Unix socket that leads to a peer.
    ///
    /// # Errors
    /// There is none, and none can be made.
    fn socket(&self, peer: &PeerUrl) -> io::Result<PathBuf>;
}

/// What a [`PeerNetwork`](crate::PeerNetwork) is made of.
pub struct PeerNetworkConfig<N: NodeBackend> {
    /// The node behind it.
    pub node: N,
    /// How the node introduces itself.
    pub identity: NodeIdentity,
    /// Returns the seconds since 1970.
    pub clock: fn() -> u64,
    /// Ends all tasks.
    pub stop: CancellationToken,
    /// The addresses of the last run.
    pub address_book: AddressBook,
    /// Whether the node dials only peers that the operator names, and forgets an inbound one when its stream closes.
    pub has_manual_peers: bool,
    /// Only for a node that `synod up` runs: the peers that it starts with. One that the operator adds later may belong
    /// to another such network.
    pub initial_peers: Option<Vec<PeerUrl>>,
    /// Only under `synod up --listen`: the secret that the network's nodes require of a handshake (ADR 42). A node that has
    /// one dials no learned address.
    pub peer_key: Option<String>,
    /// Whether peers may announce addresses of private networks.
    pub allow_private_addresses: bool,
    /// The bytes of blocks that one host may download a second, on average.
    pub upload_bytes_per_s: u64,
    /// A random number.
    pub salt: u64,
    /// This node's key and the keys that it admits; `None` for a node that cannot sign.
    pub members: Option<Arc<Members>>,
    /// How peers are reached; `None` for plain connections.
    pub tunnel: Option<Arc<dyn PeerTunnel>>,
}
