//! The state that the routes share with the process that runs the network.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use synod_api::control::{NetworkNodes, NetworkSnapshot};
use synod_service::Shutdown;
use synod_wallet::service::Wallets;
use tokio::sync::{mpsc, oneshot};

use crate::control::NetworkArgs;
use crate::failure::{Exit, Failure};
use crate::up::NodeControl;

/// The channel for the result of a command.
pub(crate) type Reply<T> = oneshot::Sender<Result<T, Failure>>;

/// Something that changes which services run.
pub(crate) enum SuiteOrder {
    /// Start one more node.
    AddNode(Reply<NetworkNodes>),
    /// Stop all services for a moment.
    Snapshot(SnapshotOrder, Reply<NetworkSnapshot>),
}

/// What happens while all services are stopped.
pub(crate) enum SnapshotOrder {
    /// Save a snapshot of this name.
    Save(String),
    /// Go back to the snapshot of this name.
    Revert(String),
}

/// The shared state; clones refer to the same one.
#[derive(Clone)]
pub(crate) struct ControlState(Arc<Shared>);

struct Shared {
    data: PathBuf,
    shutdown: Shutdown,
    orders: mpsc::Sender<SuiteOrder>,
    /// None while the services are temporarily stopped.
    nodes: Mutex<Option<Arc<NodeControl>>>,
    /// The wallets of the running wallet service.
    wallets: Mutex<Weak<Wallets>>,
    /// Whether the network's files are deleted when it has stopped.
    deletes_files: AtomicBool,
    /// Held while blocks are replaced.
    reorganizing: Arc<tokio::sync::Mutex<()>>,
}

impl ControlState {
    /// Creates the state for the network of a data directory, and the receiver of its commands.
    pub(crate) fn new(data: &Path, shutdown: &Shutdown) -> (Self, mpsc::Receiver<SuiteOrder>) {
        let (orders, ordered) = mpsc::channel(1);
        let shared = Shared {
            data: data.to_owned(),
            shutdown: shutdown.clone(),
            orders,
            nodes: Mutex::default(),
            wallets: Mutex::default(),
            deletes_files: AtomicBool::new(false),
            reorganizing: Arc::default(),
        };
        (Self(Arc::new(shared)), ordered)
    }

    /// Sets the current nodes.
    pub(crate) fn set_nodes(&self, nodes: Option<Arc<NodeControl>>) {
        let mut place = self.0.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        *place = nodes;
    }

    /// Returns the nodes.
    ///
    /// # Errors
    /// They are temporarily stopped.
    pub(super) fn nodes(&self) -> Result<Arc<NodeControl>, Failure> {
        let place = self.0.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        place.clone().ok_or_else(restarting)
    }

    /// Sets the current wallets.
    pub(crate) fn set_wallets(&self, wallets: &Arc<Wallets>) {
        let mut place = self
            .0
            .wallets
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        *place = Arc::downgrade(wallets);
    }

    /// Returns the wallets.
    ///
    /// # Errors
    /// The services are temporarily stopped.
    pub(super) fn wallets(&self) -> Result<Arc<Wallets>, Failure> {
        let place = self
            .0
            .wallets
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        place.upgrade().ok_or_else(restarting)
    }

    /// Has the network's files deleted when it has stopped.
    pub(super) fn delete_files_at_end(&self) {
        self.0.deletes_files.store(true, Ordering::Relaxed);
    }

    /// Returns whether the network's files are to be deleted.
    pub(crate) fn deletes_files(&self) -> bool {
        self.0.deletes_files.load(Ordering::Relaxed)
    }

    pub(super) fn data(&self) -> &Path {
        &self.0.data
    }

    pub(super) fn shutdown(&self) -> &Shutdown {
        &self.0.shutdown
    }

    /// Returns the arguments that select this network for a command.
    pub(super) fn network(&self) -> NetworkArgs {
        NetworkArgs::of(&self.0.data)
    }

    /// Runs a step that replaces blocks, after the one before it and to its end even if the client disconnects: two at
    /// once undo each other, and half of one leaves blocks invalid and payments held back.
    pub(super) async fn reorganize<T: Send + 'static>(
        &self,
        step: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        let turn = Arc::clone(&self.0.reorganizing).lock_owned().await;
        let task = tokio::spawn(async move {
            let _turn = turn;
            step.await
        });
        task.await.map_err(anyhow::Error::from)?
    }

    /// Sends a command and waits until it has been executed.
    pub(super) async fn order<T>(
        &self,
        order: impl FnOnce(Reply<T>) -> SuiteOrder,
    ) -> Result<T, Failure> {
        let ended = || Failure::new(Exit::NotRunning, "stopped", "the network is stopping");
        let (reply, done) = oneshot::channel();
        let sent = self.0.orders.send(order(reply)).await;
        sent.map_err(|_| ended())?;
        done.await.map_err(|_| ended())?
    }
}

fn restarting() -> Failure {
    let message = "the network's services are starting or stopping";
    Failure::new(Exit::NotRunning, "not-running", message)
}
