//! The peer sessions of a node: started before its listeners, ended after them.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow};
use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_chainspec::ChainSpec;
use synod_gossip::{NodeIdentity, PeerNetwork, PeerNetworkConfig, PeerTunnel};
use tokio_util::sync::CancellationToken;

use super::OpenedNode;
use crate::clock;
use crate::config::NodeConfig;
use crate::peers::{AddressFile, GossipAdapter};
use crate::tls::{Certificates, Tunnels};

pub(crate) const AGENT: &str = concat!("synod-node/", env!("CARGO_PKG_VERSION"));

/// All peer sessions, and the file in which their addresses are saved.
pub(super) struct PeerSessions {
    network: Arc<PeerNetwork<GossipAdapter>>,
    address_file: AddressFile,
    sessions: CancellationToken,
}

impl PeerSessions {
    /// Starts to connect to the peers of the configuration, of the chain spec and of the last run.
    ///
    /// # Errors
    /// The URL of a peer is malformed.
    pub(super) fn start(
        config: &NodeConfig,
        opened: &OpenedNode,
        listen: SocketAddr,
    ) -> Result<Self> {
        let spec = &opened.spec;
        let node_id = NodeIdHex::from_bytes(random()?);
        let sessions = CancellationToken::new();
        let address_file = AddressFile::new(&config.data);
        let mut address_book = address_file.load()?;
        address_book.instance = config.instance.or(address_book.instance);
        let mut node = GossipAdapter::new(
            opened.chain.clone(),
            opened.reader.clone(),
            opened.stake.state.clone(),
        );
        node.tolerates_invalid_headers = config.has_manual_peers;
        let peers = config.peer.iter().chain(&spec.peers);
        let peers = peers
            .map(|url| config.peer_url(url))
            .collect::<Result<Vec<_>, _>>()?;
        let network = Arc::new(PeerNetwork::new(PeerNetworkConfig {
            node,
            identity: identity(config, spec, node_id, listen),
            clock: clock::now,
            stop: sessions.clone(),
            address_book,
            has_manual_peers: config.has_manual_peers,
            initial_peers: config.instance.map(|_| peers.clone()),
            peer_key: config.peer_key.as_ref().map(|it| it.reveal().to_owned()),
            allow_private_addresses: config.allow_private,
            upload_bytes_per_s: config.peer_upload_bytes_per_s,
            salt: u64::from_le_bytes(random()?),
            members: opened.members.clone(),
            tunnel: tunnel(config)?,
        }));
        for url in peers {
            network.add(url).context("adding a peer")?;
        }
        network.start();
        Ok(Self {
            network,
            address_file,
            sessions,
        })
    }

    pub(super) fn network(&self) -> Arc<PeerNetwork<GossipAdapter>> {
        Arc::clone(&self.network)
    }

    pub(super) fn address_file(&self) -> AddressFile {
        self.address_file.clone()
    }

    /// Ends all sessions and saves the addresses of peers.
    pub(super) async fn stop(self) {
        // Correctness: read before the sessions end, so that connected peers are saved as such.
        let addresses = self.network.addresses().save();
        self.sessions.cancel();
        self.network.stopped().await;
        self.address_file.save(&addresses);
    }
}

/// Returns how peers are reached, if not by plain connections.
pub(crate) fn tunnel(config: &NodeConfig) -> Result<Option<Arc<dyn PeerTunnel>>> {
    let Some(files) = config.tls()? else {
        return Ok(None);
    };
    let certificates = Certificates::load(files)?;
    let tunnels = Tunnels::new(&config.data, &certificates).context("the sockets for TLS")?;
    Ok(Some(Arc::new(tunnels)))
}

/// Returns the identity that this node presents to peers.
fn identity(
    config: &NodeConfig,
    spec: &ChainSpec,
    node_id: NodeIdHex,
    listen: SocketAddr,
) -> NodeIdentity {
    let announced = config.announce.clone();
    let url = config.peer_url(&announced.unwrap_or_else(|| format!("http://{listen}")));
    if let Err(error) = &url {
        tracing::warn!(%error, "this node announces no address; correct --announce");
    }
    NodeIdentity {
        chain_id: HashHex::from_bytes(spec.network_id().0),
        network: spec.name.clone(),
        agent: config.agent.as_deref().unwrap_or(AGENT).to_owned(),
        node_id,
        listen_url: url.ok(),
    }
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|error| anyhow!("no randomness: {error}"))?;
    Ok(bytes)
}
