//! Background tasks, which run as long as the node does.
//!
//! | task | what it does |
//! |---|---|
//! | [`maintenance`] | syncing deferred commits, pruning, expiry of the mempool, saving peer addresses |
//! | [`save_mempool`] | saves the mempool at intervals |
//! | [`publish_events`] | passes events of the chain on to `/v1/events` and to peers |
//! | [`announce_again`] | on a network without fees, offers waiting transactions to peers again |
//! | [`engine_timers`] | wakes the chain thread for the timers of the consensus engine |
//! | [`send_peer_messages`] | hands votes and evidence to the peer sessions |
//! | [`admit_peers`] | admits the current members and the listed followers, and disconnects other keys |
//! | [`update_coin_stats`] | keeps number, sum and hash of all coins up to date |
//! | [`validate_snapshot`] | checks the blocks below the snapshot that the node started from |
//! | [`disk_space`] | fails readiness while the disk is full, and resumes when it is not |
//! | [`missing_blocks`] | fails readiness while no peer has the blocks that the node needs |
//! | [`repair_blocks`] | downloads damaged blocks again |
//! | [`report_warnings`] | logs halts, forks and the like, and shows them in readiness |
//! | [`stop_at_height`] | stops the node at a configured height |
//!
//! All end when shutdown begins but `publish_events`, which ends with the chain thread.

mod admit_peers;
mod announce_again;
mod disk_space;
mod download;
mod engine_timers;
mod maintenance;
pub(crate) mod missing_blocks;
mod pruning;
mod publish_events;
mod repair_blocks;
mod report_warnings;
mod save_mempool;
mod send_peer_messages;
mod stop_at_height;
mod update_coin_stats;
pub(crate) mod validate_snapshot;

pub(crate) use maintenance::expire_mempool;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use synod_api::HashHex;
use synod_engine::Timer;
use synod_service::{Check, Health, Shutdown};
use synod_sqlite::{Maintenance, StoreError};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use crate::chain::{ChainHandle, EventReceiver};
use crate::config::NodeConfig;
use crate::mempool_store::MempoolStore;
use crate::peers::AddressFile;
use crate::stake::Outgoing;
use crate::state::AppState;
use maintenance::MaintenanceTask;
use pruning::Pruning;

/// What a single task owns.
pub(crate) struct TaskInputs {
    pub(crate) maintenance: Maintenance,
    pub(crate) address_file: AddressFile,
    /// When the next timer of the engine is due.
    pub(crate) next_timer: watch::Receiver<Option<Timer>>,
    pub(crate) peer_messages: mpsc::Receiver<Outgoing>,
    pub(crate) chain_events: EventReceiver,
    /// Transactions that were announced to clients and that the restored mempool may still hold.
    pub(crate) announced_mempool: BTreeSet<HashHex>,
    pub(crate) mempool_store: MempoolStore,
}

/// A task without a result, and its name for errors.
type PlainTask = (&'static str, JoinHandle<()>);

/// The running tasks.
pub(crate) struct Tasks {
    plain: Vec<PlainTask>,
    maintenance: JoinHandle<Result<Maintenance, StoreError>>,
    snapshot: JoinHandle<Result<()>>,
    events: JoinHandle<()>,
}

/// What the tasks came to.
pub(crate) struct FinishedTasks {
    pub(crate) maintenance: Result<Maintenance, StoreError>,
    pub(crate) snapshot: Result<()>,
}

impl Tasks {
    /// Starts all tasks.
    pub(crate) fn spawn(
        config: &NodeConfig,
        state: &AppState,
        inputs: TaskInputs,
        health: &Health,
        shutdown: &Shutdown,
    ) -> Self {
        let chain = || state.chain.clone();
        let stop = || shutdown.clone();
        let timers = engine_timers::run(chain(), inputs.next_timer, stop());
        let messages = send_peer_messages::run(inputs.peer_messages, state.peers.clone(), stop());
        let repairs = repair_blocks::run(state.clone(), config.data.clone());
        let mut plain = Self::spawn_checks(state, health, shutdown);
        let admission = admit_peers::run(config.clone(), state.clone());
        plain.extend([
            ("admitting peers", tokio::spawn(admission)),
            ("engine timers", tokio::spawn(timers)),
            ("messages to peers", tokio::spawn(messages)),
            ("repairing blocks", tokio::spawn(repairs)),
            (
                "announcing transactions again",
                tokio::spawn(announce_again::run(state.clone(), stop())),
            ),
            (
                "coin statistics",
                tokio::spawn(update_coin_stats::run(state.clone())),
            ),
            (
                "stop at height",
                tokio::spawn(stop_at_height::run(chain(), config.stop_at_height, stop())),
            ),
        ]);
        let pruning = Pruning::new(config, &state.spec);
        let maintenance = MaintenanceTask::new(
            state.clone(),
            inputs.maintenance,
            inputs.address_file,
            pruning,
        );
        let interval = Duration::from_secs(config.mempool_save_s.max(1));
        let mempool = save_mempool::run(chain(), inputs.mempool_store, interval, stop());
        plain.push(("saving the mempool", tokio::spawn(mempool)));
        let snapshot = validate_snapshot::run(config.clone(), state.clone(), stop());
        let events =
            publish_events::run(inputs.chain_events, state.clone(), inputs.announced_mempool);
        Self {
            plain,
            maintenance: tokio::spawn(maintenance.run(stop())),
            snapshot: tokio::spawn(snapshot),
            events: tokio::spawn(events),
        }
    }

    /// Starts the tasks that keep readiness checks up to date.
    fn spawn_checks(state: &AppState, health: &Health, shutdown: &Shutdown) -> Vec<PlainTask> {
        let storage = passing(health, "storage");
        let blocks = passing(health, "blocks");
        let disk_space = disk_space::run(state.chain.clone(), storage, shutdown.clone());
        let missing_blocks = missing_blocks::run(state.clone(), blocks, shutdown.clone());
        let consensus = passing(health, "consensus");
        let warnings = report_warnings::run(state.clone(), consensus, shutdown.clone());
        let finality = crate::monitor::finality::run(state.clone(), shutdown.clone());
        vec![
            ("comparing finality", tokio::spawn(finality)),
            ("warnings", tokio::spawn(warnings)),
            ("disk space", tokio::spawn(disk_space)),
            ("missing blocks", tokio::spawn(missing_blocks)),
        ]
    }

    /// Waits for all tasks after shutdown has begun, and ends the chain thread between.
    ///
    /// # Errors
    /// A task panicked.
    pub(crate) async fn finish(self, chain: &ChainHandle) -> Result<FinishedTasks> {
        for (name, task) in self.plain {
            task.await.context(name)?;
        }
        let finished = FinishedTasks {
            maintenance: self.maintenance.await.context("maintenance")?,
            snapshot: self.snapshot.await.context("validating the snapshot")?,
        };
        chain.stop().await;
        self.events.await.context("publishing events")?;
        Ok(finished)
    }
}

/// Adds a readiness check that passes until its task finds something wrong.
fn passing(health: &Health, name: &'static str) -> Check {
    let check = health.check(name);
    check.pass();
    check
}
