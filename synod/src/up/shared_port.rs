//! `synod up --listen`: one port that forwards to all HTTP services, which stay on loopback (ADR 42).

mod directions;
mod forward;
mod links;
mod routes;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use serde_json::{Value, json};
use synod_api::endpoints::AllEndpoints;
use synod_api::{ExplorerClient, SHARED_PORT, WalletClient};
use synod_service::{
    ApiError, Json, Limits, Shutdown, Token, TrustedProxy, bind_option, cancel_on_disconnect, serve,
};
use tokio::net::TcpListener;
use tokio::sync::watch;

pub(super) use self::directions::{WARNING, directions};
use self::links::{Links, Origin};
use self::routes::Route;
use super::network::Network;
use super::options::args::UpArgs;
use super::services::ready;
use crate::data_dir::token;
use crate::defaults::FAUCET_WALLET;

/// The time that open requests have to end when the network stops.
const GRACE: Duration = Duration::from_secs(1);

/// Reads the value of `--listen`: an IP address, with or without a port.
pub(super) fn parse_listen(text: &str) -> Result<SocketAddr, String> {
    let bare = text.trim_start_matches('[').trim_end_matches(']');
    let without_port = bare.parse().map(|ip| SocketAddr::new(ip, SHARED_PORT));
    text.parse().or(without_port).map_err(|_| {
        format!("expected an IP address of this machine, such as 0.0.0.0 for all, or 0.0.0.0:{SHARED_PORT}")
    })
}

/// Refuses options that contradict each other, including remembered ones.
///
/// # Errors
/// `--accept-peers` or `--trusted-proxy` lacks `--listen`, or `--listen` meets `--compat nigiri`.
pub(super) fn check(args: &UpArgs) -> Result<()> {
    ensure!(
        args.listen.is_some() || !args.accept_peers,
        "--accept-peers needs --listen, as in --listen 0.0.0.0"
    );
    ensure!(
        args.listen.is_some() || args.trusted_proxy.is_empty(),
        "--trusted-proxy needs --listen, as in --listen 127.0.0.1; without it, no limit applies to a proxy on this machine"
    );
    ensure!(
        args.listen.is_none() || !args.is_nigiri(),
        "--listen cannot be used with --compat nigiri, whose JSON-RPC password is public and whose routes need no token; \
         start with --compat none"
    );
    Ok(())
}

/// Refuses outside peers where the first of them would end all blocks.
///
/// # Errors
/// Blocks have slots and come on request. Each request moves the clock, which is refused while such a peer is connected.
pub(super) fn check_clock(args: &UpArgs, network: &Network) -> Result<()> {
    let engine = &network.spec.consensus.engine;
    ensure!(
        !(args.accept_peers && network.is_manual && engine.slot_s().is_some()),
        "under {}, --accept-peers needs --mine auto: blocks on request move the network's clock, which an outside node \
         does not follow",
        engine.name()
    );
    Ok(())
}

/// Returns where this machine reaches one of its own listeners.
pub(super) fn from_here(mut address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
}

/// The port before it serves.
pub(super) struct SharedPort {
    listener: TcpListener,
    address: SocketAddr,
    accepts_peers: bool,
    trusted_proxies: Vec<TrustedProxy>,
}

/// What the handlers share.
struct Shared {
    /// `None` until the network is ready.
    endpoints: watch::Receiver<Option<AllEndpoints>>,
    /// `None` unless outside peers are accepted.
    peer_key: Option<Token>,
}

impl SharedPort {
    /// Binds the address of `--listen`, if there is one.
    ///
    /// # Errors
    /// It is taken, or is not an address of this machine.
    pub(super) async fn bind(args: &UpArgs) -> Result<Option<Self>> {
        let Some(address) = args.listen else {
            return Ok(None);
        };
        let listener = bind_option("--listen", address).await?;
        Ok(Some(Self {
            address: listener.local_addr()?,
            listener,
            accepts_peers: args.accept_peers,
            trusted_proxies: args.trusted_proxy.clone(),
        }))
    }

    /// Returns its URL on this machine.
    pub(super) fn url(&self) -> String {
        format!("http://{}", from_here(self.address))
    }

    /// Returns the server, which ends after `shutdown`.
    ///
    /// # Errors
    /// The network's token cannot be read.
    pub(super) fn serve(
        self,
        data: &Path,
        endpoints: watch::Receiver<Option<AllEndpoints>>,
        shutdown: Shutdown,
    ) -> Result<impl Future<Output = Result<()>> + use<>> {
        let peer_key = self.accepts_peers.then(|| token::peer_key(data));
        let shared = Shared {
            endpoints,
            peer_key: peer_key.transpose()?,
        };
        let router = Router::new()
            .route("/health/live", get(async || healthy("live")))
            .route("/health/ready", get(can_pay))
            .fallback(handle)
            .with_state(Arc::new(shared));
        let limits = Limits {
            grace: GRACE,
            counts_loopback: true,
            trusted_proxies: self.trusted_proxies,
            ..Limits::default()
        };
        Ok(async move { Ok(serve(self.listener, router, shutdown, limits).await?) })
    }
}

/// Forwards a request. While the network starts, the request waits, as it does at a service's own port.
async fn handle(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(caller): ConnectInfo<SocketAddr>,
    request: Request,
) -> Result<Response, ApiError> {
    // The service then sees the disconnect, and decides whether to finish the request.
    cancel_on_disconnect(async {
        let mut endpoints = shared.endpoints.clone();
        let _ = endpoints.wait_for(Option::is_some).await;
        let route = match &*endpoints.borrow() {
            Some(endpoints) => Route::of(&request, endpoints, shared.peer_key.as_ref())?,
            None => return Err(not_ready("The network has not started.")),
        };
        let origin = route
            .lists_services
            .then(|| Origin::of(request.headers()))
            .transpose()?;
        let response = forward::forward(request, caller.ip(), route).await?;
        // The request may have added a node, so the endpoints are read again.
        let links = endpoints
            .borrow()
            .as_ref()
            .zip(origin)
            .map(|(it, origin)| Links::new(it, &origin));
        Ok(match links {
            Some(links) => links.replace_in(response).await,
            None => response,
        })
    })
    .await
}

/// Responds to a health check, with 200 if the faucet can pay.
async fn can_pay(State(shared): State<Arc<Shared>>) -> Result<Json<Value>, ApiError> {
    let endpoints = shared.endpoints.borrow().clone();
    let services = endpoints
        .ok_or_else(|| not_ready("The network is starting."))?
        .services;
    let spendable = async {
        ready::started(ExplorerClient::new(&services.explorer.url)?.ready().await)?;
        let wallets = WalletClient::new(&services.wallet.url)?;
        let wallets = wallets.with_token(&services.wallet.token)?;
        wallets
            .balance(FAUCET_WALLET)
            .await
            .map(|it| it.spendable_sat.to_sat())
    };
    match spendable.await {
        Ok(0) => Err(not_ready("The faucet has no coins to spend.")),
        Ok(_) => Ok(healthy("ready")),
        Err(error) => Err(not_ready(format!("The faucet cannot pay: {error}"))),
    }
}

/// Returns the body that the health checks of every service have.
fn healthy(status: &str) -> Json<Value> {
    Json(json!({"status": status, "checks": {}}))
}

fn not_ready(detail: impl Into<String>) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail)
}
