//! The identity that this node sends in handshakes.

use std::net::IpAddr;

use synod_api::HashHex;
use synod_api::hex::NodeIdHex;

use crate::net::PeerUrl;

/// What this node reports about itself in handshakes.
#[derive(Clone, Debug)]
pub struct NodeIdentity {
    /// The id of its chain.
    pub chain_id: HashHex,
    /// The name of the network.
    pub network: String,
    /// Its program and version.
    pub agent: String,
    /// A random number, drawn at the start, by which a node recognises a connection to itself.
    pub node_id: NodeIdHex,
    /// The URL where peers reach it.
    pub listen_url: Option<PeerUrl>,
}

impl NodeIdentity {
    /// Returns the URL to announce to the peer at an address; it never has a wildcard address.
    #[must_use]
    pub fn url_for(&self, peer: IpAddr) -> Option<String> {
        Some(self.listen_url.as_ref()?.as_seen_from(peer)?.to_string())
    }

    /// Returns whether a URL is one where this node listens.
    pub(crate) fn listens_at(&self, url: &PeerUrl) -> bool {
        let own = url.address().and_then(|it| self.url_for(it));
        own.as_deref() == Some(url.as_str())
    }
}
