//! What the interfaces show, by topic. Each fact is worked out here, once.

pub(crate) mod addresses;
pub(crate) mod blocks;
pub(crate) mod bodies;
pub(crate) mod certificates;
pub(crate) mod coins;
pub(crate) mod consensus;
pub(crate) mod filter;
pub(crate) mod home;
pub(crate) mod members;
pub(crate) mod mempool;
pub(crate) mod names;
pub(crate) mod network;
pub(crate) mod paging;
pub(crate) mod parse;
pub(crate) mod paths;
pub(crate) mod period;
pub(crate) mod records;
pub(crate) mod reorgs;
pub(crate) mod scripts;
pub(crate) mod search;
pub(crate) mod secrets;
pub(crate) mod stake;
pub(crate) mod statements;
pub(crate) mod transactions;
pub(crate) mod wallet_scan;
pub(crate) mod wallets;

use std::sync::Arc;

use axum::http::request::Parts;
use axum::response::Response;
use futures_util::future::BoxFuture;
use synod_api::AmountSat;
use synod_api::node::Retarget;
use synod_explorer_index::clock::Clock;
use synod_explorer_index::follow::Network;
use synod_explorer_index::names::Names;
use synod_explorer_index::snapshot::{Snapshot, SnapshotError};
use synod_service::EventRequest;

use self::names::NamesAge;
use crate::state::Explorer;
use crate::state::access::Role;
use crate::state::consensus_health::ConsensusHealth;

/// What the pages and `/v1` read from.
///
/// Only this module and those below it see `state`, which has the index and the node. So nothing here may hand out the
/// [`Explorer`], a [`Snapshot`], the mempool or a client of a node.
#[derive(Clone)]
pub(crate) struct Views {
    state: Arc<Explorer>,
    names_age: NamesAge,
    pub(crate) names: Arc<Names>,
    pub(crate) clock: Clock,
}

impl Views {
    pub(crate) fn new(state: Arc<Explorer>) -> Self {
        Self {
            names: Arc::clone(&state.names),
            clock: state.clock.clone(),
            names_age: NamesAge::default(),
            state,
        }
    }

    /// Takes a snapshot that reflects everything that the node has acknowledged so far, as the names then do.
    fn snapshot(&self) -> BoxFuture<'_, Result<Snapshot, SnapshotError>> {
        Box::pin(async move {
            self.catch_up().await;
            self.state.snapshots.take().await
        })
    }

    /// Waits a while for the index to reach the node.
    pub(crate) async fn catch_up(&self) {
        self.state.follower.catch_up().await;
        names::refresh(self).await;
    }

    /// Returns whether the index has reached the node's tip since the start.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.state.follower.has_caught_up()
    }

    /// Sets [`Self::clock`] to the network's time.
    pub(crate) async fn sync_clock(&self) {
        if self.state.follower.is_connected() {
            Box::pin(self.clock.sync(&self.state.node)).await;
        }
    }

    /// Returns `None` until the node has been reached.
    pub(crate) fn network(&self) -> Option<Arc<Network>> {
        self.state.follower.network()
    }

    pub(crate) fn final_height(&self) -> Option<u32> {
        self.state.follower.final_height()
    }

    pub(crate) fn consensus_health(&self) -> ConsensusHealth {
        self.state.consensus_health()
    }

    pub(crate) fn retarget(&self) -> Option<Retarget> {
        self.state.retarget()
    }

    /// Returns whether the node mines blocks on request.
    pub(crate) fn can_mine(&self) -> bool {
        self.state.follower.can_mine()
    }

    /// Returns the most that the faucet pays; `None` without a faucet.
    pub(crate) fn faucet_limit(&self) -> Option<AmountSat> {
        Some(self.state.faucet.as_ref()?.max_amount())
    }

    /// Returns whether the network is one of `synod up`.
    pub(crate) fn has_controls(&self) -> bool {
        self.state.console.is_some()
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.state.shutdown.is_stopping()
    }

    /// Returns the role of a request, and whether it has a session or the explorer's token.
    pub(crate) fn visitor(&self, request: &Parts) -> (Role, bool) {
        (
            Role::new(&self.state, request),
            self.state.proven_role(&request.headers).is_some(),
        )
    }

    /// Streams the changes of what pages show.
    pub(crate) fn events(&self, request: EventRequest) -> Response {
        self.state.live.log().respond(request, &self.state.shutdown)
    }
}
