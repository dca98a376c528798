//! The connection, size, rate and time limits of a listener.

use std::time::Duration;

use crate::{Rate, TrustedProxy, connection_budget};

/// Limits of one listener and the routes behind it.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Concurrent connections; further ones wait in the kernel's queue.
    pub max_connections: usize,
    /// Concurrent connections per address (per /64 for IPv6); further ones are closed.
    pub max_connections_per_address: usize,
    /// Whether per-address limits apply to loopback, which proxies and local services connect from.
    pub counts_loopback: bool,
    /// Proxies that may open any number of connections, and whose requests count for the clients that they name.
    pub trusted_proxies: Vec<TrustedProxy>,
    /// The timeout for a request's header, and for an idle connection.
    pub header_timeout: Duration,
    /// The maximum size of a request's header, in bytes.
    pub max_header_bytes: usize,
    /// The timeout for a whole request body.
    pub body_timeout: Duration,
    /// The maximum size of a request body in bytes, unless the route overrides it.
    pub max_body_bytes: usize,
    /// How long a client may stall without reading.
    pub write_timeout: Duration,
    /// Requests handled at once; further ones are refused with 503.
    pub max_requests: usize,
    /// The request rate per address, above which requests get 429; `None` for no limit.
    pub rate: Option<Rate>,
    /// The timeout for handling a request.
    pub request_timeout: Duration,
    /// Event streams and long polls at once; further ones are refused with 503.
    pub max_streams: usize,
    /// Streams and long polls of one address at once; further ones are refused with 429.
    pub max_streams_per_address: usize,
    /// The grace period for open requests at shutdown.
    pub grace: Duration,
    /// How old a connection without a request must be for a shutdown to close it. Connection pools open spare ones,
    /// so a longer time delays every restart.
    pub first_request_grace: Duration,
}

/// Routes that cost about the same and have a limit of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RouteClass {
    /// The name shown in error responses.
    pub name: &'static str,
    /// Requests handled at once; further ones are refused with 503.
    pub max_requests: usize,
}

impl Limits {
    /// Returns how many pages may be open. Each takes a connection for events and one for requests, which leaves a
    /// third of the connections to other clients.
    #[must_use]
    pub fn max_visitors(&self) -> usize {
        self.max_connections.min(connection_budget()).div_ceil(3)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_connections: 1024,
            max_connections_per_address: 256,
            counts_loopback: false,
            trusted_proxies: Vec::new(),
            header_timeout: Duration::from_secs(5),
            max_header_bytes: 32 * 1024,
            body_timeout: Duration::from_secs(30),
            max_body_bytes: 1024 * 1024,
            write_timeout: Duration::from_secs(30),
            max_requests: 256,
            rate: None,
            request_timeout: Duration::from_secs(60),
            max_streams: 512,
            max_streams_per_address: 64,
            grace: Duration::from_secs(10),
            first_request_grace: Duration::from_millis(25),
        }
    }
}
