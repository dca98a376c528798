//! The composition root: builds and starts the service.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use axum::Router;
use axum::middleware::map_response_with_state;
use synod_service::{
    AccessPolicy, App, DataDir, EventLog, Health, Limits, Metrics, Shutdown, Token, serve,
};
use tokio::net::TcpListener;
use tokio::sync::broadcast;
use tokio::time::sleep;

use crate::chain::Chain;
use crate::config::Settings;
use crate::confirmed::Confirmed;
use crate::events::take_events;
use crate::follow::follow;
use crate::http;
use crate::invoices::Invoices;
use crate::keys::Seed;
use crate::metrics::LightningMetrics;
use crate::outbox::Outbox;
use crate::publish::Publisher;
use crate::reconnect::reconnect;
use crate::relay::watch::watch;
use crate::relay::{Relay, listen_on_loopback};
use crate::saved::Saved;
use crate::start::{build, start, take_peer_port};
use crate::state::State;
use crate::store::WitnessedStore;

/// Events that are kept for readers to resume.
const KEPT_EVENTS: usize = 10_000;
/// Events that a waiting request may lag behind.
const WAITING_EVENTS: usize = 4096;
/// How often the node's channels are looked at.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);

/// Runs the node and serves until a stop is asked for.
///
/// Tasks: the library's own, those that stand around it ([`open`]), one that follows the chain, one that connects to other
/// nodes again, one that takes events, one that looks at the channels, the server.
///
/// # Errors
/// The data directory cannot be used or is an old copy, a port is taken, or a task panicked. An explorer that is away is no
/// error: the service waits for it.
pub(crate) async fn run(
    settings: Settings,
    data: DataDir,
    trusts_state: bool,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<()> {
    synod_api::client::identify_as_service();
    let token = Token::load_or_create(&data.join("token"))?;
    let (health, metrics) = (Health::default(), Metrics::default());
    let own = LightningMetrics::register(&metrics);
    let outer = take_peer_port(settings.peer_listen)?;
    let (state, reserved) = open(&settings, &data, trusts_state, &own, &shutdown)?;
    let (node, store) = (Arc::clone(&state.node), Arc::clone(&state.store));
    if !start(&node, &state.relay, outer, reserved, &shutdown).await? {
        return Ok(());
    }
    let recovered = state.invoices.recover();
    recovered.map_err(|error| anyhow!("the invoices cannot be saved: {error}"))?;
    let router = router(&state, &settings, &token, &health, &metrics);
    let (check, chain) = (health.check("chain"), state.chain.clone());
    let tasks = [
        tokio::spawn(follow(chain.clone(), check, shutdown.clone())),
        tokio::spawn(reconnect(
            Arc::clone(&node),
            state.relay.clone(),
            shutdown.clone(),
        )),
        tokio::spawn(look(state.clone(), own.clone())),
        tokio::spawn(take_events(state, own)),
    ];
    serve(listener, router, shutdown.clone(), Limits::default()).await?;
    shutdown.begin();
    for task in tasks {
        task.await?;
    }
    // Correctness: the node must not stop in the middle of a sync that a request has begun.
    let _paused = chain.pause().await;
    let stopped = tokio::task::spawn_blocking(move || node.stop()).await?;
    stopped.map_err(|error| anyhow!("the node did not shut down cleanly: {error}"))?;
    // The library has written its last record.
    store.save();
    Ok(())
}

/// Opens the node, which does not do anything yet, and starts what stands around it until the process ends. Returns the port
/// that is kept free for it as well.
fn open(
    settings: &Settings,
    data: &DataDir,
    trusts_state: bool,
    metrics: &LightningMetrics,
    shutdown: &Shutdown,
) -> Result<(State, TcpListener)> {
    let (events, _) = EventLog::open(data.path(), KEPT_EVENTS).context("the journal of events")?;
    let (relay, witness) = (Relay::new(Saved::new()), settings.witness_path());
    let store = WitnessedStore::open(
        &data.join("channels"),
        &witness,
        trusts_state,
        relay.clone(),
    );
    let store = Arc::new(store?);
    let (reserved, publisher) = (listen_on_loopback()?, listen_on_loopback()?);
    let (inner, explorer) = (reserved.local_addr()?, publisher.local_addr()?);
    let node = Arc::new(build(settings, data, Arc::clone(&store), inner, explorer)?);
    let node_key = Seed::load_or_create(data.path())?.node_key()?;
    let outbox = Outbox(Arc::clone(&store));
    let state = State {
        confirmed: Confirmed::at_start(Arc::clone(&store), &node.list_channels())?,
        chain: Chain::new(Arc::clone(&node), outbox, settings).context("the explorer")?,
        invoices: Invoices::new(Arc::clone(&node), Arc::clone(&store), node_key),
        peer_address: settings.peer_listen.to_string(),
        saved: relay.saved().clone(),
        happened: broadcast::Sender::new(WAITING_EVENTS),
        shutdown: shutdown.clone(),
        node,
        store,
        relay,
        events,
    };
    surround(&state, settings, trusts_state, metrics, publisher);
    Ok((state, reserved))
}

/// Starts the tasks that the library needs from its start to its stop.
fn surround(
    state: &State,
    settings: &Settings,
    trusts_state: bool,
    metrics: &LightningMetrics,
    listener: TcpListener,
) {
    let publisher = Publisher {
        esplora: settings.esplora(),
        saved: state.saved.clone(),
        confirmed: state.confirmed.clone(),
        outbox: Outbox(Arc::clone(&state.store)),
        trusts_states: trusts_state || settings.trust_witness,
        metrics: metrics.clone(),
    };
    tokio::spawn(axum::serve(listener, publisher.routes()).into_future());
    let State {
        node,
        store,
        relay,
        confirmed,
        ..
    } = state.clone();
    tokio::spawn(confirmed.watch(Arc::clone(&node)));
    tokio::spawn(watch(node, Arc::clone(&store), relay, metrics.clone()));
    tokio::spawn(async move { store.save_overdue().await });
}

fn router(
    state: &State,
    settings: &Settings,
    token: &Token,
    health: &Health,
    metrics: &Metrics,
) -> Router {
    let access = AccessPolicy {
        allowed_hosts: settings.allowed_hosts.clone(),
        allowed_origins: settings.allowed_origins.clone(),
        ..AccessPolicy::default()
    };
    App::new(http::document(), &Limits::default())
        .route_words(&[
            ("pay", "payments"),
            ("send", "payments"),
            ("open", "channels"),
            ("connect", "peers"),
        ])
        .routes(http::routes(token).with_state(state.clone()))
        .streams(http::streams(token).with_state(state.clone()))
        .access(access)
        .health(health)
        .metrics(metrics)
        .build()
        .layer(map_response_with_state(
            state.saved.clone(),
            http::when_saved,
        ))
}

/// Looks at what the channels hold until a stop is asked for.
async fn look(state: State, metrics: LightningMetrics) {
    loop {
        metrics.observe(&state.node, &state.node.list_channels());
        tokio::select! {
            () = sleep(LOOK_INTERVAL) => {}
            () = state.shutdown.stopping() => return,
        }
    }
}
