//! Builds the service and runs its tasks.
//!
//! Tasks: the follower, which owns the index's writer and a reader of the node's events; a
//! watcher that updates the health checks and gauges; one that polls the health of consensus; one
//! that refreshes fee estimates; one for webhooks, and one for each webhook with pending messages;
//! one that watches a database server; one server for each listener, and one task for each Electrum session.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use axum::routing::any;
use futures_util::future::join_all;
use synod_api::NodeClient;
use synod_explorer_index::clock::Clock;
use synod_explorer_index::explore::Scanner;
use synod_explorer_index::follow::Follower;
use synod_explorer_index::index::Indexer;
use synod_explorer_index::lightning::Lightning;
use synod_explorer_index::node::Node;
use synod_explorer_index::offload;
use synod_explorer_index::snapshot::Snapshots;
use synod_explorer_index::store::{Store, Writer};
use synod_service::{
    AccessPolicy, App, DataDir, Health, Metrics, ServiceFuture, Shutdown, ignore_trailing_slash,
    serve,
};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::document::Document;
use crate::error::ExplorerError;
use crate::esplora::{self, mempool_space};
use crate::site::Site;
use crate::state::access::Editors;
use crate::state::config::ExplorerConfig;
use crate::state::fees::{self, FeeCache};
use crate::state::{Explorer, consensus_health, readiness, shared_database, webhook_positions};
use crate::{electrum, index_file, proxy, v1, visitors, webhooks};

/// Routes that any page may post to: they need no token and spend nothing without a signature.
const PUBLIC_WRITES: [&str; 12] = [
    "/tx",
    "/txs/package",
    "/api/tx",
    "/api/txs/package",
    "/api/v1/tx",
    "/api/v1/txs/package",
    "/txs/test",
    "/api/txs/test",
    "/api/v1/txs/test",
    "/scripthashes/sync",
    "/api/scripthashes/sync",
    "/api/v1/prevouts",
];

/// The listeners of an explorer.
#[derive(Debug)]
pub struct Listeners {
    /// Pages, `/api` and everything else.
    pub main: TcpListener,
    /// The Esplora API at the bare root; `None` to leave it out.
    pub esplora_root: Option<TcpListener>,
    /// The Electrum protocol; `None` to leave it out.
    pub electrum: Option<TcpListener>,
}

/// Runs an explorer until shutdown.
///
/// # Errors
/// The data directory cannot be used, or the node belongs to another network than the index.
pub fn run(
    config: ExplorerConfig,
    listeners: Listeners,
    shutdown: Shutdown,
) -> ServiceFuture<'static, Result<(), ExplorerError>> {
    Box::pin(follow_and_serve(config, listeners, shutdown))
}

async fn follow_and_serve(
    mut config: ExplorerConfig,
    listeners: Listeners,
    shutdown: Shutdown,
) -> Result<(), ExplorerError> {
    let data = DataDir::open(&config.data)?;
    let token = config.token()?;
    let node = Node::from_pool(config.nodes()?);
    let Some((store, writer)) = open_index(&config, &data, &listeners.main, &shutdown).await?
    else {
        return Ok(());
    };
    let live = config.handle.live.clone();
    let snapshots = Snapshots::new(store.clone());
    let mut indexer = Indexer::new(writer, snapshots.clone()).await?;
    let records = indexer.records();
    if config.reindex {
        indexer.clear().await?;
    }
    indexer.apply_backlog().await?;
    let (clock, catch_up_timeout) = (Clock::new(config.process_clock), config.catch_up_timeout);
    let (follower, handle) = Follower::new(
        indexer,
        node.clone(),
        live.clone(),
        clock.clone(),
        catch_up_timeout,
    );
    config.access.is_closed = handle.closed_flag();
    let explorer = Explorer {
        snapshots,
        store: store.for_tasks(),
        node,
        follower: handle,
        live,
        clock,
        faucet: config.faucet.clone(),
        fees: FeeCache::new(config.caches_fees),
        polled_health: tokio::sync::watch::Sender::default(),
        configured_retarget: config.retarget,
        instance: config.instance.clone().map(Arc::new),
        names: config.names.clone(),
        scanner: Scanner::new(config.max_scan_keys),
        editors: Editors::new(&config, &listeners.main),
        token,
        sessions: config.handle.sessions.clone(),
        other_nodes: other_nodes(&config)?,
        peers_source: config.peers_source.clone().map(Arc::new),
        console: config.console.clone(),
        monitor: config.handle.monitor.clone(),
        lightning: Arc::new(Lightning::new(Arc::clone(&config.lightning))?),
        shutdown: shutdown.child(),
        records,
        webhook_positions: webhook_positions::FeedPositions::default(),
        may_gain_webhooks: Arc::new(config.database.is_some().into()),
    };
    explorer.names.set_given(explorer.records.names().await?);
    let stop = explorer.shutdown.clone();
    let (health, metrics) = (Health::default(), Metrics::default());
    let mut tasks = spawn_tasks(&explorer, &config, &health, &metrics);
    if let Some(listener) = listeners.electrum {
        let server = electrum::serve(listener, explorer.clone(), config.electrum.clone());
        tasks.push(tokio::spawn(server));
    }
    let awaited = config.esplora_waits_for_index.then(|| explorer.clone());
    let context = Arc::new(ServerContext {
        config,
        health,
        metrics,
    });
    let main = context.spawn_main(listeners.main, explorer.clone());
    let root = listeners.esplora_root.map(|listener| {
        let server = context.serve(listener, ServerContext::root, &explorer);
        tokio::spawn(async move {
            if let Some(explorer) = awaited {
                explorer.first_catch_up().await;
            }
            server.await
        })
    });
    // The follower closes the index, which open requests still need.
    let stop_follower = Shutdown::new();
    let following = async {
        let followed = follower.run(stop_follower.clone()).await;
        // It ends by itself if the node is the wrong one.
        stop.begin();
        followed
    };
    let serving = async {
        stop.stopping().await;
        let served = join_all([main].into_iter().chain(root)).await;
        stop_follower.begin();
        served
    };
    let (followed, served) = tokio::join!(following, serving);
    for server in served {
        server??;
    }
    for task in tasks {
        task.await?;
    }
    explorer.snapshots.close().await;
    followed?;
    Ok(())
}

/// Opens the index, and waits for a database server that is down; `None` at shutdown.
async fn open_index(
    config: &ExplorerConfig,
    data: &DataDir,
    listener: &TcpListener,
    shutdown: &Shutdown,
) -> Result<Option<(Store, Writer)>, ExplorerError> {
    let open = || index_file::open(config, data);
    if config.database.is_none() {
        return open().await.map(Some);
    }
    let app = || App::new(Document::openapi(), &config.limits).access(config.access.clone());
    let is_down = |error: &ExplorerError| matches!(error, ExplorerError::DatabaseDown(_));
    synod_service::wait_for_dependency("database", (listener, app), shutdown, open, is_down).await
}

/// Starts the tasks that end with the shutdown.
fn spawn_tasks(
    explorer: &Explorer,
    config: &ExplorerConfig,
    health: &Health,
    metrics: &Metrics,
) -> Vec<JoinHandle<()>> {
    let mut tasks = vec![
        tokio::spawn(readiness::watch(
            explorer.clone(),
            health.clone(),
            metrics.clone(),
        )),
        tokio::spawn(consensus_health::watch(explorer.clone())),
        tokio::spawn(fees::refresh(explorer.clone())),
        tokio::spawn(crate::state::wallet_names::restore_wallet_names(
            explorer.clone(),
        )),
        tokio::spawn(crate::state::missed_slots::record_missed_slots(
            explorer.clone(),
        )),
        tokio::spawn(webhooks::run(
            explorer.clone(),
            config.handle.clone(),
            webhooks::register_gauge(metrics),
        )),
    ];
    if config.database.is_some() {
        let check = health.check("database");
        tasks.push(tokio::spawn(shared_database::watch(
            explorer.clone(),
            check,
        )));
    }
    tasks
}

fn other_nodes(config: &ExplorerConfig) -> Result<Arc<[Node]>, ExplorerError> {
    let clients = config.other_nodes.iter().map(|url| NodeClient::new(url));
    let nodes: Result<_, _> = clients.map(|it| it.map(Node::new)).collect();
    Ok(nodes?)
}

/// What both listeners share.
struct ServerContext {
    config: ExplorerConfig,
    health: Health,
    metrics: Metrics,
}

impl ServerContext {
    /// Starts to build a router, and returns the server of it.
    ///
    /// Speed: the routers take as long as a short chain takes to index, so all are made side by side.
    fn serve(
        self: &Arc<Self>,
        listener: TcpListener,
        build: fn(Arc<Self>, Explorer) -> Router,
        explorer: &Explorer,
    ) -> impl Future<Output = std::io::Result<()>> + use<> {
        let (stop, limits) = (explorer.shutdown.clone(), self.config.limits.clone());
        let (context, explorer) = (Arc::clone(self), explorer.clone());
        let router = tokio::task::spawn_blocking(move || build(context, explorer));
        async move { serve(listener, ignore_trailing_slash(router.await?), stop, limits).await }
    }

    /// Serves the main listener, which the handle can stop before all else.
    fn spawn_main(
        self: &Arc<Self>,
        listener: TcpListener,
        mut explorer: Explorer,
    ) -> JoinHandle<std::io::Result<()>> {
        explorer.shutdown = explorer.shutdown.child();
        let stop = &self.config.handle.main_listener;
        stop.send_replace(explorer.shutdown.clone());
        let serving = stop.subscribe();
        let attached = self.config.handle.attach(&explorer);
        let server = self.serve(listener, Self::main, &explorer);
        let awaited = self.config.main_waits_for_index.then_some(explorer);
        tokio::spawn(async move {
            if let Some(explorer) = awaited {
                explorer.first_catch_up().await;
            }
            let served = server.await;
            drop((attached, serving));
            served
        })
    }

    fn access(&self) -> AccessPolicy {
        let mut access = self.config.access.clone();
        access
            .public_writes
            .extend(PUBLIC_WRITES.map(str::to_owned));
        access
    }

    fn app(&self, document: utoipa::openapi::OpenApi) -> App {
        App::new(document, &self.config.limits)
            .access(self.access())
            .faults(self.config.faults.as_ref())
            .health(&self.health)
            .metrics(&self.metrics)
    }

    /// Pages, `/api`, `/api/v1` and the explorer's own API.
    fn main(self: Arc<Self>, explorer: Explorer) -> Router {
        let router = App::deferred(move || self.main_app(&explorer))
            .layer(axum::middleware::from_fn(offload_long_reads))
            .layer(axum::middleware::from_fn(v1::webhooks::keep_private))
            .layer(axum::middleware::from_fn(
                proxy::prefix_redirects_and_reference,
            ));
        synod_service::compress_json(visitors::conceal_secrets(router))
    }

    fn main_app(&self, explorer: &Explorer) -> App {
        let site = Site::new(explorer);
        let routes = esplora_routes()
            .with_state(explorer.clone())
            .merge(v1::routes().with_state(site.clone()));
        // Documented under `/api` already.
        let (shared, _) = esplora::shared_routes().split_for_parts();
        let undocumented = Router::new()
            .nest("/api/v1", shared)
            .with_state(explorer.clone())
            .layer(axum::middleware::from_fn(
                crate::esplora::reply::not_modified,
            ))
            .route(
                "/api/v1/services/{*rest}",
                any(mempool_space::nothing_is_sold),
            )
            .route("/api/{*rest}", any(esplora::no_such_endpoint));
        self.app(Document::openapi())
            .idempotency_keys(&self.config.handle.idempotency_keys)
            .route_words(&[
                ("tx", "transactions"),
                ("send", "tx"),
                ("broadcast", "tx"),
                ("balance", "addresses"),
                ("status", "network"),
                ("record", "stores"),
            ])
            .route_hints(route_hint)
            .routes(routes)
            .long_polls(main_long_polls().with_state(explorer.clone()))
            .streams(v1::records::streams().with_state(site.clone()))
            .pages(undocumented)
            .visitor_streams(
                visitors::websocket()
                    .with_state(explorer.clone())
                    .merge(v1::streams().with_state(site.clone())),
            )
            .routes_of(
                visitors::class(&self.config.limits),
                visitors::pages(explorer).with_state(site),
            )
    }

    /// The Esplora API, and the chain id, records and validators, because wallets that are given this port read them too.
    fn root(self: Arc<Self>, explorer: Explorer) -> Router {
        let router = App::deferred(move || self.root_app(&explorer));
        let router = router.layer(axum::middleware::from_fn(offload_long_reads));
        synod_service::compress_json(visitors::conceal_secrets(router))
    }

    fn root_app(&self, explorer: &Explorer) -> App {
        let site = Site::new(explorer);
        let routes = esplora::routes()
            .nest("/v1", mempool_space::wallet_routes())
            .with_state(explorer.clone());
        let fallback = Router::new().route("/{*rest}", any(esplora::no_such_endpoint));
        self.app(Document::openapi())
            .routes(routes.merge(v1::wallet_routes().with_state(site.clone())))
            .long_polls(esplora::streams().with_state(explorer.clone()))
            .streams(v1::records::streams().with_state(site))
            .pages(fallback)
    }
}

async fn offload_long_reads(request: Request, next: Next) -> Response {
    offload::scope(next.run(request)).await
}

/// Returns the hint for a path whose job no route with a similar name does.
fn route_hint(path: &str) -> Option<&'static str> {
    Some(match path.strip_prefix("/v1").unwrap_or(path) {
        "/transactions" if path.starts_with("/v1") => {
            "POST /api/tx broadcasts a transaction; its body is the bare hex."
        }
        "/supply" => "The node's GET /v1/state has the sum of all coins.",
        "/rich" | "/richlist" => {
            "No route lists the largest balances. `synod-explorer export` writes all outputs to files, which SQL can add up."
        }
        _ => return None,
    })
}

fn esplora_routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .nest("/api", esplora::routes())
        .nest("/api/v1", mempool_space::routes())
}

fn main_long_polls() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new().nest("/api", esplora::streams())
}

/// Returns the OpenAPI document of the main listener.
#[must_use]
pub fn openapi() -> utoipa::openapi::OpenApi {
    let mut document = Document::openapi();
    document.merge(
        esplora_routes()
            .merge(main_long_polls())
            .merge(visitors::websocket())
            .into_openapi(),
    );
    document.merge(
        v1::routes()
            .merge(v1::records::streams())
            .merge(v1::streams())
            .into_openapi(),
    );
    synod_service::docs::complete(document)
}
