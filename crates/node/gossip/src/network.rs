//! The peers of a node.

use std::sync::Arc;
use std::time::Duration;

use synod_primitives::PeerId;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::address_book::Addresses;
use crate::backend::NodeBackend;
use crate::config::PeerNetworkConfig;
use crate::context::PeerContext;
use crate::download::BlockDownloads;
use crate::identity::NodeIdentity;
use crate::inbound::Inbound;
use crate::member::{Admission, Members};
use crate::net::PeerUrl;
use crate::outbound::Dialer;
use crate::registry::{AddPeerError, Origin, PeerRegistry};
use crate::relay::Relay;

/// How long a configured peer stays disconnected on request (Core: `ThreadOpenAddedConnections` sleeps up to a minute).
const RECONNECT_DELAY: Duration = Duration::from_secs(60);
/// How often inbound peers are checked for their timeout.
const TIMEOUT_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// All peers of a node and what is exchanged with them, composed of parts with one job each.
pub struct PeerNetwork<N: NodeBackend> {
    context: Arc<PeerContext<N>>,
    inbound: Inbound<N>,
    dialer: Arc<Dialer<N>>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl<N: NodeBackend> PeerNetwork<N> {
    /// Makes the network, without peers.
    #[must_use]
    pub fn new(config: PeerNetworkConfig<N>) -> Self {
        let (stop, salt) = (config.stop.clone(), config.salt);
        let upload_bytes_per_s = config.upload_bytes_per_s;
        let context = Arc::new(PeerContext::new(config));
        let tasks = TaskTracker::new();
        Self {
            inbound: Inbound::new(Arc::clone(&context), upload_bytes_per_s),
            dialer: Arc::new(Dialer::new(Arc::clone(&context), tasks.clone(), salt)),
            context,
            tasks,
            stop,
        }
    }

    /// Starts the tasks that import blocks, drop dead peers, and connect to addresses of the address book.
    pub fn start(&self) {
        let (context, stop) = (Arc::clone(&self.context), self.stop.clone());
        self.tasks
            .spawn(async move { context.downloads.import_blocks(stop).await });
        let (context, stop) = (Arc::clone(&self.context), self.stop.clone());
        self.tasks.spawn(async move {
            while timeout(TIMEOUT_CHECK_INTERVAL, stop.cancelled())
                .await
                .is_err()
            {
                context.registry.drop_silent();
            }
        });
        if self.context.has_manual_peers || self.context.peer_key.is_some() {
            return;
        }
        let (dialer, stop) = (Arc::clone(&self.dialer), self.stop.clone());
        self.tasks
            .spawn(async move { dialer.maintain_connections(stop).await });
    }

    /// Waits until all tasks have ended, after the stop token was cancelled.
    pub async fn stopped(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// Adds a peer for the operator and connects to it; one that is there already is kept.
    ///
    /// # Errors
    /// There are too many peers, or the node is stopping.
    pub fn add(&self, url: PeerUrl) -> Result<PeerId, AddPeerError> {
        self.dialer.connect(url, Origin::Configured, Duration::ZERO)
    }

    /// Connects to a peer now, and not again when the connection ends, unless the peer is also configured.
    ///
    /// # Errors
    /// As [`PeerNetwork::add`].
    pub fn connect_once(&self, url: PeerUrl) -> Result<PeerId, AddPeerError> {
        let registry = &self.context.registry;
        if let Some(waiting) = registry
            .find_configured(&url)
            .filter(|peer| !peer.is_connected)
        {
            // A new session does not wait for the next attempt.
            registry.drop_peer(waiting.id);
            return self.add(url);
        }
        self.dialer.connect(url, Origin::Once, Duration::ZERO)
    }

    /// Ends a connection; returns whether there was one. A configured peer is dialed again after a minute.
    pub fn disconnect(&self, id: PeerId) -> bool {
        let registry = &self.context.registry;
        let mut connections = registry.connections().into_iter();
        let Some(peer) = connections.find(|peer| peer.id == id) else {
            return false;
        };
        registry.remove(id);
        if peer.is_configured()
            && let Some(url) = peer.url
            && let Err(error) = self
                .dialer
                .connect(url, Origin::Configured, RECONNECT_DELAY)
        {
            tracing::warn!(%error, "a disconnected peer will not be dialed again");
        }
        true
    }

    /// Removes a peer for the operator; returns whether it was there. Its URL is not connected to until the
    /// operator adds it again.
    pub fn remove(&self, id: PeerId) -> bool {
        self.context.registry.remove(id)
    }

    /// Returns how this node introduces itself.
    #[must_use]
    pub fn identity(&self) -> &NodeIdentity {
        &self.context.identity
    }

    /// Returns this node's key and the keys that it admits; `None` if it cannot sign.
    #[must_use]
    pub fn members(&self) -> Option<&Arc<Members>> {
        self.context.members.as_ref()
    }

    /// Replaces who may be a peer, and ends the connections with all others.
    pub fn set_admission(&self, admission: &Admission) {
        let Some(members) = self.members() else {
            return;
        };
        members.set_admission(admission);
        let registry = &self.context.registry;
        for peer in registry.list() {
            // The key of a new session is recorded just after its handshake.
            if peer.is_inbound() && peer.member.is_some() && !admission.allows(peer.member) {
                registry.drop_peer(peer.id);
            }
        }
    }

    /// Returns the registry of peers.
    #[must_use]
    pub fn registry(&self) -> &PeerRegistry<N::HeaderSync> {
        &self.context.registry
    }

    /// Returns what relays blocks, transactions and consensus messages.
    #[must_use]
    pub fn relay(&self) -> &Relay<N> {
        &self.context.relay
    }

    /// Returns what downloads missing blocks.
    #[must_use]
    pub fn downloads(&self) -> &BlockDownloads<N> {
        &self.context.downloads
    }

    /// Returns the addresses of possible peers.
    #[must_use]
    pub fn addresses(&self) -> &Addresses<N::HeaderSync> {
        &self.context.addresses
    }

    /// Returns what serves inbound peers.
    #[must_use]
    pub fn inbound(&self) -> &Inbound<N> {
        &self.inbound
    }
}
