//! The state that handlers share.

pub(crate) mod access;
pub(crate) mod config;
pub(crate) mod consensus_health;
pub(crate) mod console;
pub(crate) mod faucet;
pub(crate) mod fees;
pub(crate) mod handle;
pub(crate) mod missed_slots;
pub(crate) mod monitor;
pub(crate) mod readiness;
pub(crate) mod refusal;
pub(crate) mod sessions;
pub(crate) mod shared_database;
pub(crate) mod wallet_names;
pub(crate) mod webhook_positions;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use futures_util::future::BoxFuture;
use synod_api::NodeClient;
use synod_api::node::Retarget;
use synod_api::records::Consistency;
use synod_explorer_index::clock::Clock;
use synod_explorer_index::explore::Scanner;
use synod_explorer_index::follow::{FollowerHandle, Live};
use synod_explorer_index::index::Records;
use synod_explorer_index::lightning::Lightning;
use synod_explorer_index::names::Names;
use synod_explorer_index::node::Node;
use synod_explorer_index::snapshot::{Snapshot, SnapshotError, Snapshots};
use synod_explorer_index::store::{NamedRef, Store, StoreError};
use synod_service::Shutdown;
use tokio::sync::watch;

use self::access::Editors;
use self::consensus_health::ConsensusHealth;
use self::console::Console;
use self::faucet::Faucet;
use self::fees::FeeCache;
use self::monitor::Monitor;
use self::sessions::Sessions;
use self::webhook_positions::FeedPositions;

/// The service as its handlers see it.
#[derive(Clone)]
pub(crate) struct Explorer {
    pub(crate) snapshots: Snapshots,
    /// Reads what is stored beside the chain, on the connections of the explorer's own tasks.
    pub(crate) store: Store,
    pub(crate) node: Node,
    pub(crate) follower: FollowerHandle,
    pub(crate) live: Live,
    pub(crate) clock: Clock,
    pub(crate) faucet: Option<Arc<dyn Faucet>>,
    pub(crate) fees: FeeCache,
    /// Read it with [`Self::consensus_health`].
    pub(crate) polled_health: watch::Sender<ConsensusHealth>,
    /// Overrides the difficulty adjustment schedule of the node.
    pub(crate) configured_retarget: Option<Retarget>,
    /// Set under `synod up`.
    pub(crate) instance: Option<Arc<crate::instance::NetworkInstance>>,
    /// Names of addresses, transactions and keys.
    pub(crate) names: Arc<Names>,
    pub(crate) scanner: Scanner,
    /// Writes what visitors ask for.
    pub(crate) records: Records,
    pub(crate) webhook_positions: FeedPositions,
    /// Whether the database is shared, or a webhook was requested in this run. Until then one query shows that there is none.
    pub(crate) may_gain_webhooks: Arc<AtomicBool>,
    pub(crate) editors: Editors,
    /// The token that webhooks need. It also makes a request an editor.
    pub(crate) token: synod_service::Token,
    pub(crate) sessions: Sessions,

    /// Further nodes whose tips are shown.
    pub(crate) other_nodes: Arc<[Node]>,
    /// The followed node with its token.
    pub(crate) peers_source: Option<Arc<NodeClient>>,
    pub(crate) console: Option<Arc<Console>>,
    /// Empty without a console.
    pub(crate) monitor: Monitor,
    /// The announced payment channels.
    pub(crate) lightning: Arc<Lightning>,
    pub(crate) shutdown: Shutdown,
}

impl Explorer {
    /// Returns which writes a read of records includes unless it says so. Members decide a block as soon as there is a write, so one
    /// that stays pending may be on a member that is cut off, and never take effect.
    pub(crate) fn record_consistency(&self) -> Consistency {
        let has_members = self.follower.network().is_some_and(|it| it.has_members());
        if has_members && !self.follower.is_manual() {
            Consistency::Confirmed
        } else {
            Consistency::Latest
        }
    }

    /// Returns the difficulty adjustment schedule; `None` where the difficulty is constant.
    pub(crate) fn retarget(&self) -> Option<Retarget> {
        self.configured_retarget
            .or_else(|| self.follower.retarget())
    }

    /// Takes a snapshot that reflects everything that the node has acknowledged so far.
    ///
    /// # Errors
    /// The index is empty, or failed.
    pub(crate) fn snapshot(&self) -> BoxFuture<'_, Result<Snapshot, SnapshotError>> {
        Box::pin(async move {
            self.follower.catch_up().await;
            self.snapshots.take().await
        })
    }

    /// Waits until the index has reached the node's tip once, or until shutdown.
    pub(crate) async fn first_catch_up(&self) {
        let mut progress = self.follower.progress();
        tokio::select! {
            _ = progress.wait_for(|it| it.has_caught_up) => {}
            () = self.shutdown.stopping() => {}
        }
    }

    /// Stores names; an empty one removes the name.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) async fn give_names(&self, names: Vec<NamedRef>) -> Result<(), StoreError> {
        self.records.give_names(names).await?;
        self.names.set_given(self.records.names().await?);
        Ok(())
    }
}
