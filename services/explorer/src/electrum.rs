//! The Electrum protocol, versions 1.4 to 1.6, over TCP: JSON-RPC with one message per line.
//!
//! Each connection is a task that handles its requests in order. Reads wait for the index as those of the Esplora API
//! do. Every snapshot that a session reads also updates its subscriptions, so a client is notified of every state that
//! it can see in a response.

mod blocks;
mod connection;
mod fees;
pub(crate) mod message;
mod scripts;
pub(crate) mod session;
mod subscriptions;
mod transactions;
mod version;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use synod_service::SessionPermit;
use tokio::net::TcpListener;
use tokio::time::sleep;
use tokio_util::task::TaskTracker;

use self::message::RpcError;
use self::session::Session;
use crate::state::Explorer;
use crate::state::config::ElectrumConfig;

/// The wait after the operating system refused a connection.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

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
