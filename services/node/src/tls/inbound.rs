//! Connections of peers: decrypted and handed to a listener for peers on loopback.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use synod_service::{Reloadable, Shutdown, connection_budget};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use super::relay::relay;
use super::{Certificates, HANDSHAKE_TIMEOUT};

/// The most connections at a time.
const MAX_CONNECTIONS: usize = 512;
/// How long to wait after a failure to accept.
const PAUSE: Duration = Duration::from_millis(100);

/// Accepts peers until shutdown begins; `node` is where the node serves them.
///
/// # Errors
/// The listener has failed.
pub(crate) async fn accept(
    listener: TcpListener,
    certificates: &Reloadable<Certificates>,
    node: SocketAddr,
    shutdown: &Shutdown,
) -> Result<()> {
    // Each takes two descriptors here, besides the one that the budget counts.
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS.min(connection_budget() / 4)));
    loop {
        let slot = Arc::clone(&slots).acquire_owned().await?;
        let (stream, peer) = tokio::select! {
            () = shutdown.stopping() => return Ok(()),
            accepted = listener.accept() => match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "could not accept a connection");
                    // Open files that are all in use come free again.
                    sleep(PAUSE).await;
                    continue;
                }
            },
        };
        let (acceptor, shutdown) = (
            TlsAcceptor::from(certificates.get().server),
            shutdown.clone(),
        );
        tokio::spawn(async move {
            let _slot = slot;
            tokio::select! {
                () = shutdown.forced() => {}
                () = forward(stream, peer, &acceptor, node) => {}
            }
        });
    }
}

async fn forward(stream: TcpStream, peer: SocketAddr, acceptor: &TlsAcceptor, node: SocketAddr) {
    // Small messages must not wait for the next one's bytes; a failure only costs latency.
    let _ = stream.set_nodelay(true);
    let outside = match timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await {
        Ok(Ok(outside)) => outside,
        Ok(Err(error)) => {
            tracing::warn!(address = %peer.ip(), why = %error, "refused a TLS connection of a peer");
            return;
        }
        Err(_) => return,
    };
    let Ok(inside) = TcpStream::connect(node).await else {
        return;
    };
    let _ = inside.set_nodelay(true);
    relay(inside, outside).await;
}
