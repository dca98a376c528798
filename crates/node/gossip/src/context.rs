//! The parts that inbound and outbound connections share.

use std::sync::Arc;

use crate::address_book::{Addresses, SharedAddressBook};
use crate::backend::NodeBackend;
use crate::clock::Clock;
use crate::config::{PeerNetworkConfig, PeerTunnel};
use crate::download::{BlockDownloads, DownloadQueue};
use crate::identity::NodeIdentity;
use crate::member::Members;
use crate::net::{PeerUrl, UrlPolicy};
use crate::registry::{PeerRegistry, RegistryObserver};
use crate::relay::{Outstanding, Relay};

/// What a connection works with. Each part has its own state and locks.
pub(crate) struct PeerContext<N: NodeBackend> {
    pub(crate) identity: NodeIdentity,
    /// The members of a permissioned network.
    pub(crate) members: Option<Arc<Members>>,
    pub(crate) tunnel: Option<Arc<dyn PeerTunnel>>,
    pub(crate) has_manual_peers: bool,
    /// See [`PeerNetworkConfig::initial_peers`].
    pub(crate) initial_peers: Option<Vec<PeerUrl>>,
    /// See [`PeerNetworkConfig::peer_key`].
    pub(crate) peer_key: Option<String>,
    pub(crate) node: N,
    pub(crate) clock: Clock,
    pub(crate) registry: Arc<PeerRegistry<N::HeaderSync>>,
    pub(crate) addresses: Addresses<N::HeaderSync>,
    pub(crate) downloads: BlockDownloads<N>,
    pub(crate) relay: Relay<N>,
}

impl<N: NodeBackend> PeerContext<N> {
    pub(crate) fn new(config: PeerNetworkConfig<N>) -> Self {
        let (node, identity) = (config.node, config.identity);
        let clock = Clock::start(config.clock);
        let queue = Arc::new(DownloadQueue::new(clock));
        let outstanding = Arc::new(Outstanding::default());
        let book = Arc::new(SharedAddressBook::new(config.address_book));
        let observers: Vec<Arc<dyn RegistryObserver>> =
            vec![queue.clone(), outstanding.clone(), book.clone()];
        let registry = PeerRegistry::new(clock, config.stop, config.salt, observers);
        let registry = Arc::new(registry);
        let policy = if config.allow_private_addresses {
            UrlPolicy::AnnouncedAllowingPrivate
        } else {
            UrlPolicy::Announced
        };
        let addresses = Addresses::new(clock, registry.clone(), book, policy);
        Self {
            identity,
            members: config.members.clone(),
            tunnel: config.tunnel,
            has_manual_peers: config.has_manual_peers,
            initial_peers: config.initial_peers,
            peer_key: config.peer_key,
            clock,
            addresses,
            downloads: BlockDownloads::new(node.clone(), registry.clone(), queue),
            relay: Relay::new(
                node.clone(),
                clock,
                registry.clone(),
                outstanding,
                config.members,
                config.has_manual_peers,
            ),
            registry,
            node,
        }
    }
}
