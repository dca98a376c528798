//! The HTTP/1.1 server: accept loop, connection limits and graceful shutdown.

mod in_memory;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::Request;
use axum::response::Response;
use futures_util::future::BoxFuture;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt;

use self::in_memory::InMemory;
use crate::descriptors::CONNECTIONS;
use crate::disconnect::run_to_completion;
use crate::faults::Injected;
use crate::per_address::AddressSlots;
use crate::slots::Slots;
use crate::stream::GuardedStream;
use crate::{Limits, Shutdown, proxy};

/// The wait after the operating system refused a connection (no file descriptor is left).
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// The most header lines of a request.
const MAX_HEADER_LINES: usize = 100;

/// The address of this end of the connection that a request came over.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LocalAddress(pub(crate) SocketAddr);

/// Why a listener could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    /// Another process listens there.
    #[error("{0} is already in use by another process; choose another port")]
    InUse(SocketAddr),
    /// Another process listens at the address that an option sets.
    #[error("{address} is already in use by another process; choose another port with {option} {host}:PORT", host = host_of(address))]
    OptionInUse {
        /// The address.
        address: SocketAddr,
        /// The option, such as `--listen`.
        option: &'static str,
    },
    /// The operating system refuses for another reason.
    #[error("cannot listen on {address}: {error}")]
    Other {
        /// The address.
        address: SocketAddr,
        /// The system's reason.
        error: io::Error,
    },
}

/// Opens a listener.
///
/// # Errors
/// The address is taken, is not one of this machine, or may not be used.
pub async fn bind(address: SocketAddr) -> Result<TcpListener, BindError> {
    TcpListener::bind(address)
        .await
        .map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => BindError::InUse(address),
            _ => BindError::Other { address, error },
        })
}

/// As [`bind`], for an address that a command-line option sets.
///
/// # Errors
/// As [`bind`]; if the address is taken, the error names the option.
pub async fn bind_option(
    option: &'static str,
    address: SocketAddr,
) -> Result<TcpListener, BindError> {
    bind(address).await.map_err(|error| match error {
        BindError::InUse(address) => BindError::OptionInUse { address, option },
        other => other,
    })
}

fn host_of(address: &SocketAddr) -> String {
    match address {
        SocketAddr::V4(it) => it.ip().to_string(),
        SocketAddr::V6(it) => format!("[{}]", it.ip()),
    }
}

/// Serves a router until shutdown is requested and open requests have ended.
///
/// At the soft step it accepts no further connection and lets open requests end within
/// [`Limits::grace`]; at the hard step, or after that time, it drops what is left.
///
/// # Errors
/// The listener has no local address; nothing else ends it.
pub fn serve(
    listener: TcpListener,
    router: Router,
    shutdown: Shutdown,
    limits: Limits,
) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(async move {
        let address = listener.local_addr()?;
        let limits = Arc::new(limits);
        let slots = Arc::new(Semaphore::new(limits.max_connections));
        let descriptors: &Semaphore = &CONNECTIONS;
        let address_slots =
            AddressSlots::new(limits.max_connections_per_address, limits.counts_loopback);
        let connections = TaskTracker::new();
        let hard = Shutdown::new();
        let server = Connection {
            router,
            limits: Arc::clone(&limits),
            soft: shutdown.clone(),
            hard: hard.clone(),
        };
        let in_memory =
            InMemory::register(address, &server, (&slots, &address_slots), &connections);
        loop {
            let Some((stream, peer, slot)) = accept(&listener, &slots, &shutdown).await else {
                break;
            };
            let address_slot = address_slots.take(peer.ip());
            // Security: sending a response would cost what the limit is meant to save.
            if address_slot.is_none() && !proxy::is_trusted(&limits.trusted_proxies, peer.ip()) {
                tracing::debug!(%peer, "an address has too many connections");
                continue;
            }
            // Taken after the accept, so that idle listeners hold none.
            let descriptor = tokio::select! {
                biased;
                Ok(permit) = descriptors.acquire() => permit,
                () = shutdown.stopping() => break,
            };
            let slots = Slots::of((slot, descriptor, address_slot, connections.token()));
            connections.spawn(server.clone().run(stream, peer, slots));
        }
        drop((listener, in_memory));
        connections.close();
        tokio::select! {
            () = connections.wait() => return Ok(()),
            () = shutdown.forced() => {}
            () = tokio::time::sleep(limits.grace) => {}
        }
        hard.force();
        connections.wait().await;
        Ok(())
    })
}

/// Waits for a free slot and a connection; `None` at shutdown.
async fn accept(
    listener: &TcpListener,
    slots: &Arc<Semaphore>,
    shutdown: &Shutdown,
) -> Option<(TcpStream, SocketAddr, OwnedSemaphorePermit)> {
    let next = async {
        let slot = Arc::clone(slots).acquire_owned().await.ok()?;
        loop {
            match listener.accept().await {
                Ok((stream, peer)) => return Some((stream, peer, slot)),
                Err(error) => {
                    // Correctness: the loop must outlive a shortage of descriptors and
                    // connections that broke before they were accepted.
                    tracing::warn!(%error, "could not accept a connection");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    };
    tokio::select! {
        biased;
        () = shutdown.stopping() => None,
        found = next => found,
    }
}

#[derive(Clone)]
struct Connection {
    router: Router,
    limits: Arc<Limits>,
    soft: Shutdown,
    hard: Shutdown,
}

impl Connection {
    /// Handles a request that has come from `peer` to `local`. It fails where the connection is to be closed.
    fn handle(
        &self,
        mut request: Request<Body>,
        (peer, local): (SocketAddr, SocketAddr),
        slots: Slots,
    ) -> impl Future<Output = io::Result<Response>> + use<> {
        let client =
            proxy::client_address(&self.limits.trusted_proxies, peer.ip(), request.headers());
        let extensions = request.extensions_mut();
        extensions.insert(ConnectInfo(SocketAddr::new(client, peer.port())));
        extensions.insert(LocalAddress(local));
        extensions.insert(slots.clone());
        call(self.router.clone(), request, slots, self.hard.clone())
    }

    async fn run(self, stream: TcpStream, peer: SocketAddr, slots: Slots) {
        let Ok(local) = stream.local_addr() else {
            return;
        };
        // Small responses must not wait for more bytes; a failure only costs latency.
        let _ = stream.set_nodelay(true);
        let io = TokioIo::new(GuardedStream::new(stream, self.limits.write_timeout));
        let server = self.clone();
        let (accepted_at, first_request) = (Instant::now(), CancellationToken::new());
        let has_request = first_request.clone().cancelled_owned();
        let service = service_fn(move |request: Request<Incoming>| {
            first_request.cancel();
            server.handle(request.map(Body::new), (peer, local), slots.clone())
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(self.limits.header_timeout)
            .max_headers(MAX_HEADER_LINES)
            .max_buf_size(self.limits.max_header_bytes.max(8192))
            .serve_connection(io, service)
            .with_upgrades();
        let may_close = async {
            self.soft.stopping().await;
            // Correctness: clients expect an idle connection to be closed, but report an error for a new one.
            let _ = timeout_at(accepted_at + self.limits.first_request_grace, has_request).await;
        };
        tokio::pin!(connection, may_close);
        let mut is_ending = false;
        loop {
            tokio::select! {
                result = connection.as_mut() => {
                    if let Err(error) = result {
                        tracing::debug!(%peer, %error, "connection ended");
                    }
                    return;
                }
                () = may_close.as_mut(), if !is_ending => {
                    is_ending = true;
                    connection.as_mut().graceful_shutdown();
                }
                () = self.hard.forced() => return,
            }
        }
    }
}

async fn call(
    router: Router,
    request: Request<Body>,
    slots: Slots,
    hard: Shutdown,
) -> io::Result<Response> {
    let is_read = request.method().is_safe();
    let handler = async move {
        let Ok(response) = router.oneshot(request).await;
        response
    };
    let response = if is_read {
        handler.await
    } else {
        run_to_completion(handler, slots, hard).await?
    };
    if response.extensions().get::<Injected>() == Some(&Injected::Loss) {
        return Err(io::ErrorKind::ConnectionAborted.into());
    }
    Ok(response)
}
