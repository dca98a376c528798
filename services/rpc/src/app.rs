//! Starts the service's tasks and waits for them.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use synod_api::NodeClient;
use synod_service::{
    AccessPolicy, App, Check, Health, Limits, Metrics, ServiceFuture, Shutdown, serve,
};
use tokio::net::TcpListener;
use utoipa::openapi::{Info, OpenApi, Paths};

use crate::auth::CookieFile;
use crate::context::Context;
use crate::{Config, ServiceError, http};

/// The timeout for a request, which may be a long poll or mine thousands of blocks. It is `bitcoin-cli`'s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(900);
/// The time between two checks of the node while it is ready.
const READY_INTERVAL: Duration = Duration::from_secs(2);
/// The time between two checks of the node while it is not.
const WAITING_INTERVAL: Duration = Duration::from_millis(100);

/// Serves JSON-RPC and publishes by ZMQ until shutdown. The cookie file exists meanwhile.
///
/// # Errors
/// The cookie file cannot be written, or a listener fails. An unreachable node is not an error: calls fail
/// with code -28 until it responds.
pub fn run(
    config: Config,
    listener: TcpListener,
    shutdown: Shutdown,
) -> ServiceFuture<'static, Result<(), ServiceError>> {
    Box::pin(serve_and_publish(config, listener, shutdown))
}

async fn serve_and_publish(
    config: Config,
    listener: TcpListener,
    shutdown: Shutdown,
) -> Result<(), ServiceError> {
    let shutdown = shutdown.child();
    let context = Arc::new(Context::new(&config, &shutdown)?);
    let mut publisher = config.zmq_state.publisher(&config.node, config.zmq).await?;
    let (stop, position) = (shutdown.clone(), context.zmq_position.clone());
    let publishing = async move {
        tokio::select! {
            never = publisher.run(&position) => match never {},
            () = stop.stopping() => {}
        }
        // The next run may start before this one has answered its last call.
        drop(publisher);
        std::future::pending::<Infallible>().await
    };
    let cookie = config.cookie_file.as_deref().map(CookieFile::create);
    let (_cookie_file, cookie) = cookie.transpose()?.unzip();
    let credentials = config.credentials.into_iter().chain(cookie).collect();
    let (health, metrics) = (Health::default(), Metrics::default());
    let limits = config.http.limits(Limits {
        header_timeout: config.idle_timeout,
        request_timeout: REQUEST_TIMEOUT,
        ..Limits::default()
    });
    let access = config.http.access(AccessPolicy::default());
    // Security: Core's REST interface serves the ledger without a login.
    let is_closed = Arc::clone(&access.is_closed);
    is_closed.store(true, Ordering::Relaxed);
    let about = Info::new("Synod JSON-RPC", env!("CARGO_PKG_VERSION"));
    let rest = config
        .serves_rest
        .then(|| crate::rest::routes(Arc::clone(&context)));
    let router = App::new(OpenApi::new(about, Paths::new()), &limits)
        .pages(
            http::routes(Arc::clone(&context), credentials, &metrics)
                .merge(rest.unwrap_or_default()),
        )
        .access(access)
        .health(&health)
        .metrics(&metrics)
        .build();
    tokio::select! {
        served = serve(listener, router, shutdown, limits) => Ok(served?),
        never = publishing => match never {},
        never = crate::wallet::follow_node(&context, config.may_have_wallets) => match never {},
        never = crate::wallet::hand_over(&context, config.handovers) => match never {},
        never = check_node(&config.node, health.check("node"), &is_closed) => match never {},
    }
}

/// The service is ready while its node is, and closed to foreign web origins if that is.
async fn check_node(node: &NodeClient, check: Check, is_closed: &AtomicBool) -> Infallible {
    loop {
        let interval = match node.ready().await {
            Ok(()) => {
                if let Ok(parameters) = node.chain_parameters().await {
                    is_closed.store(parameters.is_closed, Ordering::Relaxed);
                }
                check.pass();
                READY_INTERVAL
            }
            Err(error) => {
                check.fail(error.to_string());
                WAITING_INTERVAL
            }
        };
        tokio::time::sleep(interval).await;
    }
}
