//! The HTTP listeners: the main one, and one for peers only where it is configured.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::Result;
use futures_util::TryFutureExt as _;
use synod_service::{AccessPolicy, Health, Limits, Shutdown, serve};
use tokio::net::TcpListener;

use super::metrics;
use crate::chain::ChainHandle;
use crate::config::NodeConfig;
use crate::http::{self, Wiring};
use crate::state::AppState;
use crate::tls::{self, Certificates};

/// Routes that accept cross-origin POST requests.
const PUBLIC_WRITES: [&str; 3] = ["/v1/transactions", "/v1/transactions/test", "/v1/evidence"];

/// Serves until shutdown begins and open requests have ended.
///
/// # Errors
/// A listener cannot be served, which begins the shutdown.
pub(super) async fn serve_all(
    config: &NodeConfig,
    state: &AppState,
    health: &Health,
    (listener, peer_listener): (TcpListener, Option<TcpListener>),
    shutdown: &Shutdown,
) -> Result<()> {
    let main = serve(
        listener,
        http::router(state, wiring(config, state, health)),
        shutdown.clone(),
        config.http.limits(Limits::default()),
    );
    let peers = serve_peers(config, state, health, peer_listener, shutdown);
    let watch = stop_with_chain_thread(&state.chain, shutdown);
    let (main, peers, ()) = tokio::join!(
        main.inspect_err(|_| shutdown.begin()),
        peers.inspect_err(|_| shutdown.begin()),
        watch,
    );
    main?;
    peers
}

async fn serve_peers(
    config: &NodeConfig,
    state: &AppState,
    health: &Health,
    listener: Option<TcpListener>,
    shutdown: &Shutdown,
) -> Result<()> {
    let Some(listener) = listener else {
        return Ok(());
    };
    let mut wiring = wiring(config, state, health);
    let Some(files) = config.tls()? else {
        let router = http::peer_router(state, wiring);
        let limits = config.http.limits(Limits::default());
        return Ok(serve(listener, router, shutdown.clone(), limits).await?);
    };
    // A peer with a certificate has already verified this node's name.
    wiring.access.allowed_hosts = vec!["*".to_owned()];
    let router = http::peer_router(state, wiring);
    let inside = synod_service::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).await?;
    let own = inside.local_addr()?;
    let certificates = Certificates::load(files)?;
    // Security: every peer reaches the inner listener from loopback, with headers of its own choice.
    let mut limits = config.http.limits(Limits::default());
    limits.trusted_proxies.clear();
    let (served, accepted) = tokio::join!(
        serve(inside, router, shutdown.clone(), limits),
        tls::accept(listener, &certificates, own, shutdown),
    );
    served?;
    accepted
}

fn wiring(config: &NodeConfig, state: &AppState, health: &Health) -> Wiring {
    Wiring {
        limits: config.http.limits(Limits::default()),
        classes: config.limits,
        access: AccessPolicy {
            allowed_hosts: config.hosts(),
            allowed_origins: config.http.allowed_origins.clone(),
            public_writes: PUBLIC_WRITES.map(str::to_owned).to_vec(),
            is_closed: Arc::new(state.spec.is_closed().into()),
            ..AccessPolicy::default()
        },
        health: health.clone(),
        metrics: metrics::register(state),
        has_dev: config.dev,
        idempotency_keys: config.idempotency_keys.clone(),
    }
}

/// Stops the service when the chain thread ends by itself, which only failing storage causes.
async fn stop_with_chain_thread(chain: &ChainHandle, shutdown: &Shutdown) {
    tokio::select! {
        () = shutdown.stopping() => {}
        () = chain.ended() => {
            tracing::error!("storage failed; the node stops");
            shutdown.begin();
        }
    }
}
