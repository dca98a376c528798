//! The state that the routes share with the process that runs the network.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use synod_api::control::{NetworkNodes, NetworkSnapshot};
use synod_explorer::ExplorerHandle;
use synod_miner::MinerHandle;
use synod_service::Shutdown;
use synod_wallet_service::Wallets;
use tokio::sync::{OwnedMutexGuard, mpsc, oneshot};

use super::faults::ServiceFaults;
use super::lease::Leases;
use crate::control::{LocalNetwork, NetworkArgs};
use crate::data_dir::directory_watch::MoveCheck;
use crate::failure::{Exit, Failure};
use crate::up::{NodeControl, WrittenOptions};

/// The channel for the result of a command.
pub(crate) type Reply<T> = oneshot::Sender<Result<T, Failure>>;

/// A command that starts or stops services.
pub(crate) enum SuiteCommand {
    /// Start one more node.
    AddNode(Reply<NetworkNodes>),
    /// Stop all services for a moment.
    Snapshot(SnapshotOperation, Reply<NetworkSnapshot>),
}

/// What happens while all services are stopped.
pub(crate) enum SnapshotOperation {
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
    moves: MoveCheck,
    shutdown: Shutdown,
    orders: mpsc::Sender<SuiteCommand>,
    local: LocalNetwork,
    /// None until the network is ready.
    nodes: Mutex<Option<Arc<NodeControl>>>,
    /// The wallets of the running wallet service.
    wallets: Mutex<Weak<Wallets>>,
    /// Whether the network's files are deleted when it has stopped.
    deletes_files: AtomicBool,
    explorer: ExplorerHandle,
    miner: MinerHandle,
    /// Held during a step.
    turn: Arc<tokio::sync::Mutex<()>>,
    leases: Leases,
    /// Only under `--test`.
    faults: Option<ServiceFaults>,
}

impl ControlState {
    /// Creates the state for the network of a data directory, and the receiver of its commands.
    pub(crate) fn new(
        data: &Path,
        moves: MoveCheck,
        shutdown: &Shutdown,
        (explorer, miner): (&ExplorerHandle, &MinerHandle),
        (options, faults): (WrittenOptions, Option<ServiceFaults>),
    ) -> (Self, mpsc::Receiver<SuiteCommand>) {
        let (orders, ordered) = mpsc::channel(1);
        let shared = Shared {
            data: data.to_owned(),
            moves,
            shutdown: shutdown.clone(),
            orders,
            local: LocalNetwork::new(explorer.clone()),
            nodes: Mutex::default(),
            wallets: Mutex::default(),
            deletes_files: AtomicBool::new(false),
            explorer: explorer.clone(),
            miner: miner.clone(),
            turn: Arc::default(),
            leases: Leases::new(options),
            faults,
        };
        (Self(Arc::new(shared)), ordered)
    }

    /// Refuses a request if the data directory was moved.
    pub(super) fn check_directory(&self) -> Result<(), Failure> {
        self.0.moves.check()
    }

    /// Sets the current nodes.
    pub(crate) fn set_nodes(&self, nodes: Arc<NodeControl>) {
        let mut place = self.0.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        self.0.local.set_nodes(nodes.clone());
        *place = Some(nodes);
    }

    /// Returns the nodes.
    ///
    /// # Errors
    /// They have not started yet.
    pub(super) fn nodes(&self) -> Result<Arc<NodeControl>, Failure> {
        let nodes = self.0.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        nodes.clone().ok_or_else(restarting)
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
        NetworkArgs::in_process(&self.0.data, self.0.local.clone())
    }

    pub(super) fn explorer(&self) -> &ExplorerHandle {
        &self.0.explorer
    }

    pub(super) fn miner(&self) -> &MinerHandle {
        &self.0.miner
    }

    pub(super) fn leases(&self) -> &Leases {
        &self.0.leases
    }

    pub(super) fn faults(&self) -> Option<&ServiceFaults> {
        self.0.faults.as_ref()
    }

    /// Waits for the steps that were requested earlier.
    pub(super) async fn take_turn(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.0.turn).lock_owned().await
    }

    /// Sends a command and waits until it has been executed.
    pub(super) async fn order<T>(
        &self,
        order: impl FnOnce(Reply<T>) -> SuiteCommand,
    ) -> Result<T, Failure> {
        let ended = || Failure::new(Exit::NotFound, "stopped", "the network is stopping");
        self.0.local.disconnect();
        let (reply, done) = oneshot::channel();
        let sent = self.0.orders.send(order(reply)).await;
        sent.map_err(|_| ended())?;
        done.await.map_err(|_| ended())?
    }
}

fn restarting() -> Failure {
    let message = "the network's services are starting or stopping";
    Failure::new(Exit::NotFound, "not-running", message)
}
