//! The composition root of the validator and the signer.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use synod_api::validator::{ValidatorNode, ValidatorStatus};
use synod_api::{ClientError, HashHex, Payout};
use synod_service::config::HttpSettings;
use synod_service::upstreams::{Nodes, PROBE_INTERVAL};
use synod_service::{
    AccessPolicy, App, Health, Limits, Metrics, ServiceFuture, Shutdown, Token, serve,
};
use tokio::net::TcpListener;

use crate::clock::Clock;
use crate::key_states::KeyStates;
use crate::metrics::ValidatorMetrics;
use crate::nodes::NodeEndpoint;
use crate::signer::{LocalSigner, SignError, Signer};
use crate::state::State;
use crate::unsent::UnsentBlocks;
use crate::watch::Doppelganger;
use crate::worker::{Worker, WorkerState};
use crate::{http, status_line};

/// The configuration of [`run`].
#[derive(Debug)]
pub struct ValidatorConfig {
    /// The nodes in the order of preference.
    pub nodes: Vec<NodeEndpoint>,
    /// While this is set, only the first node receives requests. Used to partition a network on
    /// purpose.
    pub first_node_only: Arc<AtomicBool>,
    /// The time between two probes of the nodes.
    pub probe_interval: Duration,
    /// The local or remote signer that holds the keys.
    pub signer: Signer,
    /// The data directory, where a `dpos` block is stored until a node has accepted it. Without
    /// one, a restart loses that block.
    pub data: Option<PathBuf>,
    /// The address that receives block rewards. Without one, no blocks are sealed.
    pub payout: Option<Payout>,
    /// The number of slots to watch for doppelgangers before the first signature. `None` means two
    /// epochs or rounds, or fewer once a `dpos` key has skipped two of its own slots.
    pub watch_slots: Option<u64>,
    /// Whether the slashing protection may lack signatures from before this start. If so, finding
    /// such a signature on the chain does not indicate a doppelganger.
    pub accepts_protection_loss: bool,
    /// The status of an earlier run to continue from: whether it was paused, and its counts of duties.
    pub resumes: Option<ValidatorStatus>,
    /// The time source.
    pub clock: Clock,
    /// The bearer token that mutating routes require.
    pub token: Token,
    /// Whether to show a live status line on standard error.
    pub has_status_line: bool,
    /// The HTTP settings common to all services.
    pub http: HttpSettings,
}

impl ValidatorConfig {
    /// Creates a configuration with the system clock and the default doppelganger watch.
    #[must_use]
    pub fn new(nodes: Vec<NodeEndpoint>, signer: Signer, token: Token) -> Self {
        Self {
            nodes,
            first_node_only: Arc::default(),
            probe_interval: PROBE_INTERVAL,
            signer,
            data: None,
            payout: None,
            watch_slots: None,
            accepts_protection_loss: false,
            resumes: None,
            clock: Clock::system(),
            token,
            http: HttpSettings::default(),
            has_status_line: false,
        }
    }
}

/// The error that stopped a validator.
#[derive(Debug, thiserror::Error)]
pub enum ValidatorError {
    /// A node's URL or token cannot be used.
    #[error("a node: {0}")]
    Node(#[from] ClientError),
    /// The signer does not respond.
    #[error("the signer: {0}")]
    Signer(#[from] SignError),
    /// Another process signs with our keys.
    #[error(transparent)]
    Doppelganger(#[from] Doppelganger),
    /// The listener failed.
    #[error("the listener: {0}")]
    Listener(#[from] std::io::Error),
    /// A task panicked.
    #[error("a task of the validator panicked: {0}")]
    Task(#[from] tokio::task::JoinError),
}

/// Performs duties and serves requests until shutdown.
///
/// Tasks: the worker that fetches and performs duties, the HTTP server, and the optional status
/// line. A task that ends early stops the others.
///
/// # Errors
/// A URL or token cannot be used, the signer refuses at startup, another process signs with our
/// keys, the listener fails, or a task panics. An unreachable node or signer is not an error: the
/// validator waits for it.
pub fn run(
    config: ValidatorConfig,
    listener: TcpListener,
    shutdown: Shutdown,
) -> ServiceFuture<'static, Result<(), ValidatorError>> {
    Box::pin(sign_and_serve(config, listener, shutdown))
}

/// Returns the HTTP app that is served while the validator waits for a token file or its signer.
pub(crate) fn waiting_app(settings: &HttpSettings) -> App {
    App::new(http::document(), &Limits::default()).access(settings.access(AccessPolicy::default()))
}

async fn sign_and_serve(
    config: ValidatorConfig,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<(), ValidatorError> {
    let shutdown = shutdown.child();
    let nodes = config.nodes.iter().map(NodeEndpoint::client);
    let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
    let app = || waiting_app(&config.http);
    let read_chain_id = || async { Ok(config.signer.chain_id().await?) };
    let is_down = |error: &_| match error {
        ValidatorError::Signer(SignError::Remote(error)) => error.is_transient(),
        _ => false,
    };
    let waited = synod_service::wait_for_dependency(
        "signer",
        (&listener, app),
        &shutdown,
        read_chain_id,
        is_down,
    );
    let Some(chain_id) = waited.await? else {
        return Ok(());
    };
    let pool = Nodes::new(nodes.clone(), config.probe_interval);
    pool.expect_chain(HashHex::from_bytes(chain_id).to_string());
    let shown = Vec::from_iter(nodes.iter().map(|node| ValidatorNode {
        url: node.root().to_owned(),
        healthy: false,
        ahead_ms: None,
        problem: Some("not contacted yet".to_owned()),
    }));
    let state = State::new(chain_id, config.signer.location(), shown);
    if let Some(earlier) = &config.resumes {
        state.resume(earlier);
    }
    let (health, metrics) = (Health::default(), Metrics::default());
    let keys_check = health.check("consensus");
    keys_check.pass();
    pool.register(&metrics);
    let own_metrics = ValidatorMetrics::register(&metrics);
    let worker = Worker {
        key_states: KeyStates {
            nodes: nodes.clone(),
            state: state.clone(),
            metrics: own_metrics.clone(),
            check: keys_check,
        },
        nodes,
        pool,
        first_node_only: config.first_node_only,
        signer: config.signer,
        chain_id,
        payout: config.payout,
        watch_slots: config.watch_slots,
        clock: config.clock,
        state: state.clone(),
        metrics: own_metrics,
        check: health.check("duties"),
        shutdown: shutdown.clone(),
        unsent: UnsentBlocks::open(config.data),
        memory: WorkerState::new(config.accepts_protection_loss),
    };
    let access = config.http.access(AccessPolicy::default());
    let (token, served) = (config.token, state.clone());
    let limits = config.http.limits(Limits::default());
    let route_limits = limits.clone();
    let router = App::deferred(move || {
        App::new(http::document(), &route_limits)
            .routes(http::routes(&token).with_state(served.clone()))
            .access(access.clone())
            .health(&health)
            .metrics(&metrics)
    });
    let server = tokio::spawn(stop_on_exit(
        serve(listener, router, shutdown.clone(), limits),
        shutdown.clone(),
    ));
    let worker = tokio::spawn(stop_on_exit(work(worker), shutdown.clone()));
    if config.has_status_line {
        tokio::spawn(status_line::show(state, shutdown.clone())).await?;
    }
    let worked = worker.await?;
    server.await??;
    Ok(worked?)
}

/// Runs the worker, and polls the keys' states concurrently so that this delays no duty but the first.
async fn work(worker: Worker) -> Result<(), Doppelganger> {
    let key_states = worker.key_states.clone();
    tokio::select! {
        result = worker.run() => result,
        never = key_states.run() => match never {},
    }
}

/// The configuration of [`run_signer`].
#[derive(Debug)]
pub struct SignerConfig {
    /// The keys and their protection.
    pub signer: LocalSigner,
    /// The bearer token that every route requires.
    pub token: Token,
    /// The HTTP settings common to all services.
    pub http: HttpSettings,
}

/// Serves signatures to validators on other machines until shutdown.
///
/// # Errors
/// The listener fails.
pub async fn run_signer(
    config: SignerConfig,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<(), ValidatorError> {
    let limits = config.http.limits(Limits::default());
    let mut access = config.http.access(AccessPolicy::default());
    // Security: no web application has a reason to request signatures.
    access.allowed_origins.clear();
    let router = App::new(http::document(), &limits)
        .routes(http::signer_routes(&config.token).with_state(config.signer))
        .access(access)
        .health(&Health::default())
        .metrics(&Metrics::default())
        .build();
    Ok(serve(listener, router, shutdown, limits).await?)
}

/// Begins the shutdown when dropped, so that a task that ends or panics stops the others.
struct StopOnDrop(Shutdown);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.begin();
    }
}

async fn stop_on_exit<T>(task: impl Future<Output = T>, shutdown: Shutdown) -> T {
    let _stop = StopOnDrop(shutdown);
    task.await
}
