//! The composition root: opens the node's storage, starts its tasks, and stops them in order.
//!
//! | part | what it does | ends |
//! |---|---|---|
//! | chain thread | all changes of the chain and the mempool | last, when all others have ended |
//! | peer sessions | one task per peer | after the listeners |
//! | listeners | HTTP | when shutdown begins, after open requests |
//! | tasks | see `crate::tasks` | when shutdown begins |
//!
//! The mempool is restored before any of them starts, and saved once more when the chain thread has ended.

pub(crate) mod checkpoints;
mod listeners;
mod metrics;
mod open;
pub(crate) mod peer_sessions;

use std::thread::JoinHandle;

use anyhow::{Context, Result, anyhow};
use synod_node_core::StorageError;
use synod_service::{Health, ServiceFuture, Shutdown};
use synod_sqlite::{Maintenance, Reader};
use tokio::net::TcpListener;

use crate::coin_stats::CoinStatsIndex;
use crate::config::NodeConfig;
use crate::http::response_cache::ResponseCaches;
use crate::mempool_store::MempoolStore;
use crate::mining::Templates;
use crate::monitor::Monitor;
use crate::read_barrier::ReadBarrier;
use crate::state::{AppState, Parts};
use crate::tasks::{TaskInputs, Tasks, validate_snapshot};
use crate::tls::Certificates;
pub use open::{OpenedNode, TOKEN_FILE, identity_of, open, open_node};
use peer_sessions::PeerSessions;

/// Serves an opened node until shutdown begins, then stops all of it in order.
///
/// # Errors
/// A listener cannot be served, the URL of a peer is malformed, or storage failed meanwhile.
pub fn run(
    config: NodeConfig,
    opened: OpenedNode,
    listener: TcpListener,
    shutdown: Shutdown,
) -> ServiceFuture<'static, Result<()>> {
    Box::pin(run_until_stopped(config, opened, listener, shutdown))
}

async fn run_until_stopped(
    config: NodeConfig,
    mut opened: OpenedNode,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<()> {
    for (_, notice) in crate::stake::rules_notices(&opened.spec) {
        tracing::warn!("{notice}");
    }
    let for_peers = opened.peer_listener.as_ref().unwrap_or(&listener);
    let peers = PeerSessions::start(&config, &opened, for_peers.local_addr()?)?;
    let listeners = (listener, opened.peer_listener.take());
    let node = share_state(&config, opened, &peers, &shutdown).await?;
    let state = node.state;
    let health = readiness(&state);
    let tasks = Tasks::spawn(&config, &state, node.task_inputs, &health, &shutdown);
    let served = listeners::serve_all(&config, &state, &health, listeners, &shutdown).await;
    peers.stop().await;
    let finished = tasks.finish(&state.chain).await?;
    let chain_ended = join_thread(node.chain_thread).await?;
    node.mempool_store.save(&state.chain).await;
    chain_ended?;
    let maintenance = finished
        .maintenance
        .context("syncing the database failed")?;
    close_database(maintenance, &state.reader).await;
    finished.snapshot.and(served)
}

/// A node whose state is shared, before its tasks run.
struct SharedNode {
    state: AppState,
    task_inputs: TaskInputs,
    mempool_store: MempoolStore,
    chain_thread: JoinHandle<Result<(), StorageError>>,
}

/// Puts what routes and tasks share into one state; the rest goes to the one task that owns it.
async fn share_state(
    config: &NodeConfig,
    opened: OpenedNode,
    peers: &PeerSessions,
    shutdown: &Shutdown,
) -> Result<SharedNode> {
    let certificates = config.tls()?.map(Certificates::load).transpose()?;
    let known = peers.network().addresses().save().addresses;
    let had_peer = known.iter().any(|it| it.last_success.is_some());
    let payout_warning = crate::stake::payout_warning(config, &opened.spec);
    if let Some(warning) = payout_warning {
        tracing::warn!("{warning}");
    }
    let max_data_bytes = match &config.policy {
        Some(policy) => policy.max_data_carrier_bytes.unwrap_or(0),
        None => opened.spec.max_data_bytes as usize,
    };
    let state = AppState::new(Parts {
        payout_warning,
        stays_closed: opened.stays_closed,
        reorganizations: opened.reorganizations,
        max_data_bytes: u32::try_from(max_data_bytes).unwrap_or(u32::MAX),
        member_history: Default::default(),
        monitor: Monitor::new(&opened.spec, certificates, had_peer),
        coin_stats: CoinStatsIndex::new(opened.reader.clone(), &config.data),
        snapshot: validate_snapshot::load(&opened.reader).await?,
        reader: opened.reader,
        database: config.data.join(synod_sqlite::DATABASE_FILE),
        chain_id: opened.spec.chain_id(),
        rules: (&opened.spec).into(),
        spec: opened.spec,
        chain: opened.chain,
        peers: peers.network(),
        events: opened.event_log,
        templates: Templates::default(),
        extra_nonce: config.extra_nonce,
        dev: config.dev.then(Default::default),
        stake: opened.stake.state,
        caches: ResponseCaches::default(),
        long_reads: Default::default(),
        token: opened.token,
        peer_key: config.peer_key.clone(),
        read_barrier: ReadBarrier::default(),
        shutdown: shutdown.clone(),
    });
    let mempool_store = opened.mempool_store;
    let task_inputs = TaskInputs {
        maintenance: opened.maintenance,
        address_file: peers.address_file(),
        next_timer: opened.stake.next_timer,
        peer_messages: opened.stake.peer_messages,
        chain_events: opened.chain_events,
        announced_mempool: opened.announced_mempool,
        mempool_store: mempool_store.clone(),
    };
    Ok(SharedNode {
        state,
        task_inputs,
        mempool_store,
        chain_thread: opened.chain_thread,
    })
}

/// Makes the readiness checks that are decided when the node starts.
fn readiness(state: &AppState) -> Health {
    let health = Health::default();
    health.check("chain").pass();
    let trust = health.check("trust");
    trust.pass();
    if let Some(needs) = state.chain.view().needs_trust {
        trust.fail(needs.to_string());
    }
    health
}

/// Waits for the chain thread; the inner result is how it ended.
async fn join_thread(thread: JoinHandle<Result<(), StorageError>>) -> Result<Result<()>> {
    let ended = tokio::task::spawn_blocking(move || thread.join()).await?;
    let ended = ended.map_err(|_| anyhow!("the chain thread panicked"));
    Ok(ended.and_then(|it| it.map_err(Into::into)))
}

/// Moves the write-ahead log into the database after everything else has ended, so that the
/// database file is complete without it.
async fn close_database(mut maintenance: Maintenance, reader: &Reader) {
    reader.close().await;
    let checkpoint = maintenance.checkpoint().await.map(drop);
    if let Err(error) = checkpoint.and(maintenance.close().await) {
        tracing::warn!(%error, "the database was not closed cleanly");
    }
}
