//! The wallet service: wallets over REST.
//!
//! Routes:
//! `/v1/wallets[/{name}[/unlock|/lock|/rename|/addresses|/balance|/coins|/history|/labels|/events|/webhooks|/psbts|/payments|/payouts|/stake|/stores|/reserves|/contracts|/signers]]`,
//! `/v1/psbts`, `/v1/messages`, `/v1/reserves`, `/v1/contracts` and `/v1/signers`, all with the bearer token, and the kit's
//! health, metrics and documentation. Files: the wallet directory (see `synod-wallet-hot`), and `wallet.token` (0600) in the data
//! directory. Tasks: one syncs every open wallet in turn, another immediately syncs those with an event stream. None waits
//! long for one wallet (`jobs`). At shutdown, payments that are signed and not yet sent are durable and sent at the next start.
//!
//! Tests: `wallet/cli/tests/wallet` runs this service against a mock explorer (`cargo test-crate synod-wallet service`), and
//! `testing/acceptance` runs it on real networks.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod auth;
mod block_wait;
mod bodies;
mod coins;
mod contracts;
mod download;
mod dry_run;
pub mod error;
mod examples;
mod feed;
mod follow;
mod http;
mod idempotency;
mod jobs;
mod listings;
mod payouts;
mod problems;
mod reconciliation;
mod records;
mod settings;
mod signers;
mod spend;
mod stake;
mod sweep;
mod ticker;
mod wallets;
mod webhooks;

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use axum::{
    Router,
    middleware::{from_fn, from_fn_with_state},
};
use synod_api::wallet::journal::HandoverRequest;
use synod_service::{
    AccessPolicy, App, Health, Limits, Metrics, RequestFaults, ServiceFuture, Shutdown, Token,
    serve,
};
use synod_wallet_hot::explorer::{DEFAULT_URL, Explorer, ExplorerError, identity::ExpectedNetwork};
use tokio::net::TcpListener;
use utoipa::OpenApi as _;

pub use synod_wallet_hot::clock::{Clock, NetworkClock};

pub use self::auth::scopes::SCOPED_ROUTES;
pub use self::bodies::fee_rate;
pub use self::settings::Settings;
pub use self::wallets::{
    CreatedWallet, KEEP_OPEN, MAX_UNLOCKED, NewKeys, OpenWallet, SYNC_AGE, StepGuard, Wallets,
    WalletsError,
    attempts::PASSPHRASE_ATTEMPTS,
    files::is_wallet_file,
    restart::{SuspendedWallets, UnlockedWallets},
    tokens::{token_names, valid_tokens_if_unheld},
};

/// Name of the token's file in the data directory.
pub const TOKEN_FILE: &str = "wallet.token";

/// Settings of the service.
#[derive(Debug, Clone)]
pub struct Config {
    /// Directory of the wallets.
    pub wallet_dir: PathBuf,
    /// Directory of the token's file.
    pub data_dir: PathBuf,
    /// Esplora API of the explorer.
    pub explorer: String,
    /// The network that the explorer must serve, if its URL was read from a network's files.
    pub expected_network: Option<ExpectedNetwork>,
    /// Timeout of each request to the explorer.
    pub explorer_timeout: Duration,
    /// Pause after each round of syncing; a round begins when the explorer shows something new.
    pub sync_interval: Duration,
    /// Wallets that are unlocked at the start: name and password file.
    pub unlock: Vec<(String, PathBuf)>,
    /// The number of open wallets beyond which idle ones are closed.
    pub keep_open: usize,
    /// Whether wallets use the database of the explorer's network; not for a directory that belongs to one network.
    pub follows_network: bool,
    /// What the service knows about a network that `synod up` runs.
    pub local_network: LocalNetwork,
    /// The accepted hosts and origins.
    pub access: AccessPolicy,
    /// Limits of the listener.
    pub limits: Limits,
    /// The clock of the wallets.
    pub clock: Clock,
    /// The requests that a test makes fail; only under `synod up --test`.
    pub faults: Option<RequestFaults>,
    /// The JSON-RPC service of this process. With it, a new test wallet gets its account when REST first asks for that.
    pub handovers: Option<tokio::sync::mpsc::Sender<HandoverRequest>>,
}

/// The options of a local network that concern its wallets.
#[derive(Debug, Clone, Copy, Default)]
pub struct LocalNetwork {
    /// Whether it runs under `--test`. The key of the clients' test passphrase is then not derived for each new wallet.
    pub is_test: bool,
    /// Whether it makes blocks only on request.
    pub is_manual: bool,
}

impl Config {
    /// Takes the directories; everything else as usual.
    pub fn new(wallet_dir: PathBuf, data_dir: PathBuf) -> Self {
        Self {
            wallet_dir,
            data_dir,
            explorer: DEFAULT_URL.to_owned(),
            expected_network: None,
            explorer_timeout: Duration::from_secs(20),
            sync_interval: Duration::from_secs(5),
            unlock: Vec::new(),
            keep_open: KEEP_OPEN,
            follows_network: false,
            local_network: LocalNetwork::default(),
            access: AccessPolicy {
                is_publicly_readable: false,
                ..AccessPolicy::default()
            },
            limits: Limits::default(),
            clock: Clock::system(),
            faults: None,
            handovers: None,
        }
    }
}

/// Why the service could not start or go on.
#[derive(Debug, thiserror::Error)]
pub enum ServiceError {
    /// The explorer's address is wrong.
    #[error(transparent)]
    Explorer(#[from] ExplorerError),
    /// A wallet could not be unlocked.
    #[error("cannot unlock wallet '{name}': {reason}")]
    Unlock {
        /// The wallet.
        name: String,
        /// Why.
        reason: String,
    },
    /// A test wallet could not be opened.
    #[error(transparent)]
    TestWallet(#[from] WalletsError),
    /// The token's file is broken.
    #[error(transparent)]
    Token(#[from] synod_service::auth::TokenError),
    /// A directory or the listener failed.
    #[error("wallet service: {0}")]
    Io(#[from] std::io::Error),
}

/// What the handlers share.
#[derive(Debug, Clone)]
pub(crate) struct AppState {
    pub(crate) wallets: Arc<Wallets>,
    pub(crate) shutdown: Shutdown,
    pub(crate) request_timeout: Duration,
    /// Limits the payments that wait for a block, so that they leave request slots to others.
    pub(crate) waiting_payments: Arc<tokio::sync::Semaphore>,
    pub(crate) payouts: Arc<payouts::Scheduler>,
    /// Held while a hardware signer is in use.
    pub(crate) device: Arc<tokio::sync::Mutex<()>>,
}

#[derive(utoipa::OpenApi)]
#[openapi(
    modifiers(&GUIDE),
    info(
        title = "Synod wallet service",
        description = "Wallets for applications. All routes under `/v1` require the operator's bearer token or, where they name a scope, \
            a token of that wallet. The examples use the \
            wallet `faucet` of `synod up`, and the wallet `shop` that the example of `POST /v1/wallets` creates from public seed words.",
        license(name = "MIT OR Apache-2.0", identifier = "MIT OR Apache-2.0")
    ),
    tags(
        (name = "wallets", description = "Wallets, addresses, coins and payments"),
        (name = "accounts", description = "Deposits, withdrawals and a durable list of events, to keep customers' accounts from"),
        (name = "payouts", description = "A queue that pays many recipients per transaction"),
        (name = "webhooks", description = "Signed messages about the events of a wallet"),
        (name = "records", description = "Writes to key-value stores; the explorer serves the reads"),
        (name = "stake", description = "Bonds, delegations and votes under the engines `pos` and `dpos`"),
        (name = "contracts", description = "Contracts of keys, hash locks and timelocks"),
        (name = "signers", description = "Hardware signers connected to the service's machine"),
        (name = "service", description = "Health and metrics, the same in every service"),
        (name = "test-wallets", description = "Unencrypted wallets and raw transactions, behind Bitcoin Core's JSON-RPC methods"),
    )
)]
struct Document;

const GUIDE: synod_service::docs::Guide = synod_service::docs::Guide::new(
    include_str!("../../../openapi/guides/wallet.toml"),
    include_str!("../../../openapi/examples/wallet.json"),
);

/// Opens the wallets of a configuration and unlocks those that it names.
///
/// `synod up` adds its faucet's wallet to them with [`Wallets::open_from_seed`].
///
/// # Errors
/// When the explorer's address is wrong or a named wallet cannot be unlocked.
pub fn open_wallets(config: &Config) -> ServiceFuture<'_, Result<Arc<Wallets>, ServiceError>> {
    Box::pin(open_and_unlock(config))
}

async fn open_and_unlock(config: &Config) -> Result<Arc<Wallets>, ServiceError> {
    let explorer = Explorer::new(&config.explorer, config.explorer_timeout)?
        .expecting(config.expected_network.clone());
    let mut wallets = Wallets::new(
        config.wallet_dir.clone(),
        explorer,
        config.keep_open,
        config.clock.clone(),
    );
    wallets.follows_network = config.follows_network;
    wallets.local_network = config.local_network;
    wallets.handovers.clone_from(&config.handovers);
    let wallets = Arc::new(wallets);
    wallets.finish_moves();
    wallets.open_test_wallets().await?;
    for (name, file) in &config.unlock {
        let unlock_error = |reason: String| ServiceError::Unlock {
            name: name.clone(),
            reason,
        };
        let password = synod_wallet_offline::password::from_file(file)
            .map_err(|e| unlock_error(e.to_string()))?;
        wallets
            .unlock_at_start(name, password)
            .await
            .map_err(|e| unlock_error(e.to_string()))?;
    }
    Ok(wallets)
}

/// Serves the wallets until shutdown.
///
/// # Errors
/// When the token's file is broken or the listener fails.
pub fn run(
    config: &Config,
    wallets: Arc<Wallets>,
    listener: TcpListener,
    shutdown: Shutdown,
) -> ServiceFuture<'_, Result<(), ServiceError>> {
    Box::pin(sync_and_serve(config, wallets, listener, shutdown))
}

async fn sync_and_serve(
    config: &Config,
    wallets: Arc<Wallets>,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<(), ServiceError> {
    synod_service::atomic_file::data_directory::create(&config.data_dir)?;
    let token = Token::load_or_create(&config.data_dir.join(TOKEN_FILE))?;
    let (health, metrics) = (Health::default(), Metrics::default());
    let checks = [health.check("explorer"), health.check("sync")];
    wallets.explorer().register(&metrics);
    let state = AppState {
        wallets: Arc::clone(&wallets),
        shutdown: shutdown.clone(),
        request_timeout: config.limits.request_timeout,
        waiting_payments: Arc::new(tokio::sync::Semaphore::new(config.limits.max_requests / 2)),
        device: Arc::default(),
        payouts: Arc::clone(&wallets.payouts),
    };
    let supervisor = payouts::Supervisor::new(&metrics, config.sync_interval);
    let payouts = tokio::spawn(payouts::pay_when_due(state.clone(), supervisor));
    let blocked = webhooks::register_gauge(&metrics);
    let app = router(config.clone(), state, token, (health, metrics));
    let maintenance =
        tokio::spawn(Arc::clone(&wallets).maintain(config.sync_interval, shutdown.clone()));
    let webhooks = tokio::spawn(webhooks::deliver(
        Arc::clone(&wallets),
        blocked,
        shutdown.clone(),
    ));
    let commits = tokio::spawn(webhooks::announce(Arc::clone(&wallets), shutdown.clone()));
    let follow = tokio::spawn(follow::follow(
        Arc::clone(&wallets),
        config.sync_interval,
        shutdown.clone(),
    ));
    let sync = tokio::spawn(follow::sync_all(
        wallets,
        config.sync_interval,
        checks,
        shutdown.clone(),
    ));
    let served = serve(listener, app, shutdown, config.limits.clone()).await;
    // The tasks end with the shutdown that ended the listener; their panic would be a bug to show.
    sync.await.map_err(std::io::Error::other)?;
    webhooks.await.map_err(std::io::Error::other)?;
    commits.await.map_err(std::io::Error::other)?;
    follow.await.map_err(std::io::Error::other)?;
    maintenance.await.map_err(std::io::Error::other)?;
    payouts.await.map_err(std::io::Error::other)?;
    Ok(served?)
}

/// The address that the service listens on unless another is given.
pub fn default_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], synod_api::WALLET_PORT))
}

fn router(
    config: Config,
    state: AppState,
    token: Token,
    (health, metrics): (Health, Metrics),
) -> Router {
    App::deferred(move || {
        let with_ticker = from_fn_with_state(Arc::clone(&state.wallets), ticker::scope_request);
        let [routes, long_reads] = [http::routes(), http::long_reads()].map(|routes| {
            let routes = examples::add(routes).route_layer(with_ticker.clone());
            let routes = routes.route_layer(from_fn(wallets::held::scope_read));
            routes.with_state(state.clone())
        });
        let streams = examples::add(http::streams()).with_state(state.clone());
        let transfers = examples::add(http::transfers()).with_state(state.clone());
        App::new(Document::openapi(), &config.limits)
            .route_words(http::ROUTE_WORDS)
            .route_hints(http::route_hint)
            .routes(auth::protect(routes, &token, &state.wallets))
            .transfers(auth::protect(transfers, &token, &state.wallets))
            .transfers(auth::protect(long_reads, &token, &state.wallets))
            .streams(auth::protect(streams, &token, &state.wallets))
            .access(config.access.clone())
            .faults(config.faults.as_ref())
            .health(&health)
            .metrics(&metrics)
    })
}

/// Returns the service's OpenAPI document.
pub fn openapi() -> utoipa::openapi::OpenApi {
    let routes = examples::add(
        http::routes()
            .merge(http::transfers())
            .merge(http::long_reads())
            .merge(http::streams()),
    );
    let (_, routes) = auth::scopes::document(routes).split_for_parts();
    let mut document = Document::openapi();
    document.merge(routes);
    synod_service::docs::complete(document)
}
