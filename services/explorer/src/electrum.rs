//! The Electrum protocol, versions 1.4 to 1.6, over TCP: JSON-RPC with one message per line.
//!
//! Each connection is a task that handles its requests in order. Reads wait for the index as those of the Esplora API
//! do. Every snapshot that a session reads also updates its subscriptions, so a client is notified of every state that
//! it can see in a response.

mod blocks;
mod connection;
mod fees;
mod message;
mod scripts;
mod session;
mod subscriptions;
mod transactions;
mod version;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use synod_service::SessionPermit;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::task::TaskTracker;

use self::message::RpcError;
use self::session::Session;
use crate::http::state::Explorer;

/// The wait after the operating system refused a connection.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The settings of the Electrum listener.
#[derive(Clone, Debug)]
pub struct ElectrumConfig {
    /// Open connections; a further one gets an error and is closed.
    pub max_sessions: usize,
    /// Script subscriptions of one session; a further one is refused.
    pub max_subscriptions: usize,
    /// Requests in one batch; a larger batch is refused as a whole.
    pub max_batch: usize,
    /// Bytes of one line; a longer one ends the session.
    pub max_line_bytes: usize,
    /// Bytes of a batch's response after which its remaining requests are refused.
    pub max_batch_response_bytes: usize,
    /// Confirmed transactions of one script; a longer history is refused.
    pub max_history: usize,
    /// How long a session may send nothing before it is closed.
    pub idle_timeout: Duration,
    /// Each change makes the sessions that subscribed to headers send the tip again.
    pub repeat_tip: watch::Sender<()>,
}

impl Default for ElectrumConfig {
    fn default() -> Self {
        Self {
            max_sessions: 256,
            max_subscriptions: 20_000,
            max_batch: 1000,
            max_line_bytes: 2 * 1024 * 1024,
            max_batch_response_bytes: 16 * 1024 * 1024,
            max_history: 100_000,
            idle_timeout: Duration::from_secs(3600),
            repeat_tip: watch::Sender::default(),
        }
    }
}

/// Serves until shutdown, which closes all sessions.
///
/// Connections wait until the index has reached the node's tip: a wallet would take an incomplete history for the truth.
pub(crate) fn serve(
    listener: TcpListener,
    explorer: Explorer,
    config: ElectrumConfig,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        explorer.first_catch_up().await;
        let sessions = TaskTracker::new();
        tokio::select! {
            biased;
            () = explorer.shutdown.stopping() => {}
            () = accept(listener, &explorer, Arc::new(config), &sessions) => {}
        }
        sessions.close();
        sessions.wait().await;
    })
}

async fn accept(
    listener: TcpListener,
    explorer: &Explorer,
    config: Arc<ElectrumConfig>,
    sessions: &TaskTracker,
) {
    loop {
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "could not accept an Electrum connection");
                sleep(ACCEPT_BACKOFF).await;
                continue;
            }
        };
        let open = sessions.len();
        let Some(permit) = SessionPermit::try_acquire(1).filter(|_| open < config.max_sessions)
        else {
            connection::refuse(stream, &RpcError::limit("sessions", open));
            continue;
        };
        let session = Session::new(explorer.clone(), Arc::clone(&config));
        let stopping = explorer.shutdown.stopping_owned();
        sessions.spawn(async move {
            let _permit = permit;
            tokio::select! {
                () = stopping => {}
                result = connection::run(stream, session) => {
                    tracing::debug!(%peer, ?result, "Electrum session ended");
                }
            }
        });
    }
}
