//! Runs services and fake servers inside a test's process, on loopback.
//!
//! Knows no particular service, and no product crate may depend on it.

pub mod openapi;

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use synod_api::node::ChainStatus;
use synod_harness::in_time;
use synod_service::{Limits, Shutdown};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// How long a service may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns an HTTP client with default settings.
pub fn http_client() -> reqwest::Client {
    synod_api::client::http_builder()
        .build()
        .expect("building a client loads nothing")
}

/// Sends a GET request with a new client.
///
/// # Errors
/// There is no response.
pub async fn http_get(url: impl reqwest::IntoUrl) -> reqwest::Result<reqwest::Response> {
    http_client().get(url).send().await
}

/// Binds a free port on loopback.
pub async fn listen() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.expect("a free port")
}

/// Serves a router without any limits until the runtime ends; returns its base URL.
pub async fn serve(router: Router) -> String {
    let service = Service::start(|listener, _| axum::serve(listener, router).into_future());
    service.await.url
}

/// Serves a router until it is stopped, which also ends its long polls.
pub fn serve_on(listener: TcpListener, router: Router) -> Service<io::Error> {
    let limits = Limits {
        grace: Duration::from_millis(50),
        ..Limits::default()
    };
    Service::start_on(listener, |listener, shutdown| {
        synod_service::serve(listener, router, shutdown, limits)
    })
}

/// Returns the `GET /v1/chain` response of an empty chain, for a fake node to adjust.
pub fn chain_status() -> ChainStatus {
    let zero = "00".repeat(32);
    let status = serde_json::json!({
        "network": "regtest", "chain_id": zero, "engine": "pow", "height": 0,
        "best_block_hash": zero, "chainwork": zero, "median_time": 0, "time": 0,
        "bits": "207fffff", "difficulty": 0.0, "finalized": null, "initial_sync": false,
        "mempool_count": 0, "peer_count": 0, "block_production": "mining",
    });
    serde_json::from_value(status).expect("all required fields are set")
}

/// A service in a task of its own. If it is dropped, it runs until the runtime ends.
pub struct Service<E> {
    /// The address that it listens on.
    pub address: SocketAddr,
    /// Its base URL.
    pub url: String,
    shutdown: Shutdown,
    task: JoinHandle<Result<(), E>>,
}

impl<E: Debug + Send + 'static> Service<E> {
    /// Spawns a service's `run` function on a free port.
    pub async fn start<F>(run: impl FnOnce(TcpListener, Shutdown) -> F) -> Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
    {
        Self::start_on(listen().await, run)
    }

    /// Spawns a service's `run` function on a listener.
    pub fn start_on<F>(listener: TcpListener, run: impl FnOnce(TcpListener, Shutdown) -> F) -> Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
    {
        let address = listener.local_addr().expect("the listener is bound");
        let shutdown = Shutdown::new();
        Self {
            address,
            url: format!("http://{address}"),
            task: tokio::spawn(run(listener, shutdown.clone())),
            shutdown,
        }
    }

    /// Shuts the service down, and expects it to end without an error.
    pub async fn stop(self) {
        self.try_stop().await.expect("the service stops cleanly");
    }

    /// Shuts the service down.
    ///
    /// # Errors
    /// The error that the service ends with.
    pub async fn try_stop(self) -> Result<(), E> {
        self.shutdown.begin();
        let stopped = tokio::time::timeout(STOP_TIMEOUT, self.ended()).await;
        stopped.expect("the service stops in time")
    }

    /// Waits for the service to end by itself.
    ///
    /// # Errors
    /// The error that the service ends with.
    pub async fn ended(self) -> Result<(), E> {
        let ended = in_time(self.task).await;
        ended.expect("the service does not panic")
    }
}
