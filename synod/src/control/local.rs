//! The network of this process, as the commands behind its REST routes reach it.
//!
//! Speed: they share their connections, and read the states of the nodes without a request.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synod_api::control::NetworkNodes;
use synod_explorer::ExplorerHandle;

use super::network::Services;

/// What the commands read from the nodes of this process.
pub(crate) trait LocalNodes: Send + Sync {
    /// Returns the state of each node.
    fn list(&self) -> NetworkNodes;

    /// Returns the name of the node that the explorer prefers.
    fn followed(&self) -> String;
}

/// A handle; clones refer to the same network.
#[derive(Clone, Default)]
pub(crate) struct LocalNetwork {
    state: Arc<Mutex<State>>,
    /// None outside the network's process, and beside its steps.
    pub(super) explorer: Option<ExplorerHandle>,
}

#[derive(Default)]
struct State {
    /// None until the network is ready.
    nodes: Option<Arc<dyn LocalNodes>>,
    clients: Option<Services>,
}

impl LocalNetwork {
    pub(crate) fn new(explorer: ExplorerHandle) -> Self {
        Self {
            state: Arc::default(),
            explorer: Some(explorer),
        }
    }

    /// Registers the nodes of services that have just started.
    pub(crate) fn set_nodes(&self, nodes: Arc<dyn LocalNodes>) {
        *self.lock() = State {
            nodes: Some(nodes),
            clients: None,
        };
    }

    pub(super) fn nodes(&self) -> Option<Arc<dyn LocalNodes>> {
        self.lock().nodes.clone()
    }

    /// Closes the idle connections, so that no stopping service waits for them.
    pub(crate) fn disconnect(&self) {
        self.lock().clients = None;
    }

    pub(super) fn clients(&self) -> Option<Services> {
        self.lock().clients.clone()
    }

    pub(super) fn set_clients(&self, clients: Services) {
        self.lock().clients = Some(clients);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for LocalNetwork {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("LocalNetwork")
    }
}
