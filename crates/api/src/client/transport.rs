//! Chooses the way of a request: in memory to a service of this process, otherwise over a socket (ADR 57).

use std::collections::HashMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock, PoisonError, RwLock, Weak};

use reqwest::header::{HeaderValue, USER_AGENT};
use reqwest::{Request, RequestBuilder, Response, Url};

use super::ClientError;
use super::http::user_agent;

/// The servers by their addresses; unset unless [`call_in_memory`] was called.
static SERVERS: OnceLock<RwLock<HashMap<SocketAddr, Weak<dyn LocalServer>>>> = OnceLock::new();

/// The pending response of a [`LocalServer`]. Dropping it acts like closing a connection.
pub type LocalResponse = Pin<Box<dyn Future<Output = Result<Response, ClientError>> + Send>>;

/// A server of this process.
pub trait LocalServer: Send + Sync {
    /// Takes a request, and reads its response no further than just past `max_bytes`. `None` leaves the request to the socket.
    fn call(&self, request: &Request, max_bytes: usize) -> Option<LocalResponse>;
}

/// Makes the servers that this process starts from now on take its own requests in memory.
pub fn call_in_memory() {
    SERVERS.get_or_init(RwLock::default);
}

/// Offers a server for the requests to an address, until the server is dropped.
pub fn register_server(address: SocketAddr, server: &Arc<dyn LocalServer>) {
    if let Some(servers) = SERVERS.get() {
        let mut servers = servers.write().unwrap_or_else(PoisonError::into_inner);
        servers.retain(|_, known| known.strong_count() > 0);
        servers.insert(address, Arc::downgrade(server));
    }
}

fn find_server(url: &Url) -> Option<Arc<dyn LocalServer>> {
    let servers = SERVERS.get().filter(|_| url.scheme() == "http")?;
    let host = url.host_str()?.trim_matches(['[', ']']).parse().ok()?;
    let servers = servers.read().unwrap_or_else(PoisonError::into_inner);
    servers.get(&SocketAddr::new(host, url.port()?))?.upgrade()
}

/// Sends a request whose response the caller reads whole, up to `max_bytes`. The request needs its own timeout, because
/// that of its client applies only to sockets.
///
/// # Errors
/// There is no response.
pub async fn send(request: RequestBuilder, max_bytes: usize) -> Result<Response, ClientError> {
    // A response from memory may be ready at once, and a loop of requests must still let other tasks run.
    tokio::task::coop::consume_budget().await;
    let (client, request) = request.build_split();
    let mut request = request?;
    let local = find_server(request.url()).and_then(|server| {
        let agent = request.headers_mut().entry(USER_AGENT);
        agent.or_insert(HeaderValue::from_static(user_agent()));
        server.call(&request, max_bytes)
    });
    match (local, request.timeout().copied()) {
        (None, _) => Ok(client.execute(request).await?),
        (Some(response), None) => response.await,
        (Some(response), Some(timeout)) => {
            let response = tokio::time::timeout(timeout, response).await;
            response.map_err(|_| ClientError::Timeout)?
        }
    }
}
