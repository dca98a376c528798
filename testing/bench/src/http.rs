//! The HTTP client and the load generator.
//!
//! Both use hyper's connection API directly. The generator shares the machine with the server, so
//! a connection pool and its work per request would lower the measured rates.

use std::cell::Cell;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use futures_util::future::try_join_all;
use http_body_util::{BodyExt as _, Collected, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderValue};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use synod_harness::TIMEOUT;
use synod_primitives::Transaction;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};

use crate::stats::{Samples, elapsed_ms};

/// The pause between two polls, which bounds the resolution of measured waits.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A request that is prepared before the measurement.
pub(crate) struct Call {
    method: Method,
    path: Uri,
    /// The media type and the body of a POST or PUT.
    body: Option<(&'static str, Bytes)>,
    authorization: Option<HeaderValue>,
}

impl Call {
    pub(crate) fn get(path: &str) -> Self {
        let path = path.parse().expect("paths are ASCII without spaces");
        Self {
            method: Method::GET,
            path,
            body: None,
            authorization: None,
        }
    }

    pub(crate) fn post(path: &str, media_type: &'static str, body: Bytes) -> Self {
        let body = Some((media_type, body));
        Self {
            method: Method::POST,
            body,
            ..Self::get(path)
        }
    }

    pub(crate) fn json(path: &str, body: &Value) -> Self {
        Self::post(path, "application/json", body.to_string().into())
    }

    pub(crate) fn into_put(self) -> Self {
        Self {
            method: Method::PUT,
            ..self
        }
    }

    /// Sets the header `Authorization`.
    pub(crate) fn authorized(mut self, value: &str) -> Result<Self> {
        self.authorization = Some(value.parse()?);
        Ok(self)
    }

    /// Submits a transaction to a node.
    pub(crate) fn payment(transaction: &Transaction) -> Self {
        let raw = transaction.raw().clone();
        Self::post("/v1/transactions", "application/octet-stream", raw)
    }
}

/// A keep-alive connection.
struct Connection {
    sender: SendRequest<Full<Bytes>>,
    host: HeaderValue,
}

impl Connection {
    async fn open(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address).await;
        let stream = stream.with_context(|| format!("cannot connect to {address}"))?;
        stream.set_nodelay(true)?;
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let host = address.to_string().parse()?;
        Ok(Self { sender, host })
    }

    async fn send(&mut self, call: &Call) -> Result<(StatusCode, Collected<Bytes>)> {
        let mut request = match &call.body {
            None => Request::get(&call.path)
                .header(HOST, &self.host)
                .body(Full::default()),
            Some((media_type, body)) => Request::builder()
                .method(&call.method)
                .uri(&call.path)
                .header(HOST, &self.host)
                .header(CONTENT_TYPE, *media_type)
                .body(Full::new(body.clone())),
        }?;
        if let Some(value) = &call.authorization {
            request.headers_mut().insert(AUTHORIZATION, value.clone());
        }
        let exchange = async {
            self.sender.ready().await?;
            let response = self.sender.send_request(request).await?;
            anyhow::Ok((response.status(), response.collect().await?))
        };
        let response = tokio::time::timeout(TIMEOUT, exchange).await;
        response.with_context(|| format!("{} timed out", call.path))?
    }
}

/// Fails unless the status is a success or a redirect.
fn check(call: &Call, status: StatusCode, body: Collected<Bytes>) -> Result<Collected<Bytes>> {
    ensure!(
        status.is_success() || status.is_redirection(),
        "{} returned {status}: {}",
        call.path,
        String::from_utf8_lossy(&body.to_bytes())
    );
    Ok(body)
}

/// Returns a runtime for the calling thread.
pub(crate) fn runtime() -> Result<Runtime> {
    Ok(Builder::new_current_thread().enable_all().build()?)
}

/// A blocking client on one connection. Servers close idle connections, so do not keep it.
pub(crate) struct Client {
    connection: Connection,
    runtime: Runtime,
}

impl Client {
    pub(crate) fn connect(address: SocketAddr) -> Result<Self> {
        let runtime = runtime()?;
        let connection = runtime.block_on(Connection::open(address))?;
        Ok(Self {
            connection,
            runtime,
        })
    }

    pub(crate) fn send(&mut self, call: &Call) -> Result<Bytes> {
        let (status, body) = self.runtime.block_on(self.connection.send(call))?;
        Ok(check(call, status, body)?.to_bytes())
    }

    pub(crate) fn get_json(&mut self, path: &str) -> Result<Value> {
        Ok(serde_json::from_slice(&self.send(&Call::get(path))?)?)
    }

    /// Turns the connection into a stream of server-sent events.
    pub(crate) fn subscribe(mut self, path: &str) -> Result<Events> {
        let request = Request::get(path)
            .header(HOST, &self.connection.host)
            .body(Full::default())?;
        let response = self.runtime.block_on(async {
            self.connection.sender.ready().await?;
            self.connection.sender.send_request(request).await
        })?;
        ensure!(
            response.status().is_success(),
            "{path} returned {}",
            response.status()
        );
        Ok(Events {
            body: response.into_body(),
            buffer: Vec::new(),
            client: self,
        })
    }

    /// Calls a method of JSON-RPC, and returns its result.
    pub(crate) fn rpc(
        &mut self,
        authorization: Option<&str>,
        method: &str,
        params: &Value,
    ) -> Result<Value> {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let mut call = Call::json("/", &body);
        if let Some(value) = authorization {
            call = call.authorized(value)?;
        }
        let mut response: Value = serde_json::from_slice(&self.send(&call)?)?;
        ensure!(response["error"].is_null(), "{method} failed: {response}");
        Ok(response["result"].take())
    }

    /// Polls a route until it succeeds with a JSON body that satisfies `condition`.
    pub(crate) fn wait_for(
        &mut self,
        path: &str,
        condition: impl Fn(&Value) -> bool,
    ) -> Result<()> {
        let call = Call::get(path);
        poll(path, || {
            let (status, body) = self.runtime.block_on(self.connection.send(&call))?;
            Ok(status.is_success() && condition(&serde_json::from_slice(&body.to_bytes())?))
        })
    }
}

/// A stream of server-sent events with JSON data.
pub(crate) struct Events {
    body: Incoming,
    buffer: Vec<u8>,
    client: Client,
}

impl Events {
    /// Reads events until one satisfies `condition`.
    pub(crate) fn wait_for(&mut self, condition: impl Fn(&Value) -> bool) -> Result<()> {
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        loop {
            while let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.buffer.drain(..=end).collect();
                if let Some(data) = line.strip_prefix(b"data:")
                    && condition(&serde_json::from_slice(data)?)
                {
                    return Ok(());
                }
            }
            let next = async { tokio::time::timeout_at(deadline, self.body.frame()).await };
            let frame = self
                .client
                .runtime
                .block_on(next)
                .context("timed out waiting for an event")?
                .context("the event stream ended")??;
            self.buffer.extend(frame.into_data().unwrap_or_default());
        }
    }
}

/// Polls until `condition` holds.
pub(crate) fn poll(what: &str, mut condition: impl FnMut() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    while !condition()? {
        ensure!(start.elapsed() < TIMEOUT, "timed out waiting for {what}");
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// A closed-loop load: each connection sends its next request when it has read a response.
pub(crate) struct Load {
    /// The server of each connection.
    pub(crate) connections: Vec<SocketAddr>,
    /// The pause after each response.
    pub(crate) pause: Duration,
    /// Whether status 503 counts as a response rather than as a failure.
    pub(crate) allows_shedding: bool,
}

/// The outcome of a [`Load`].
pub(crate) struct Throughput {
    pub(crate) per_second: f64,
    pub(crate) latencies_ms: Samples,
}

impl Load {
    pub(crate) fn new(address: SocketAddr, connections: usize) -> Self {
        Self {
            connections: vec![address; connections],
            pause: Duration::ZERO,
            allows_shedding: false,
        }
    }

    /// Sends each call once.
    pub(crate) fn once(&self, calls: &[Call]) -> Result<Throughput> {
        self.run(|index| calls.get(index))
    }

    /// Sends the calls in rotation for some time, and at least one.
    pub(crate) fn repeat(&self, calls: &[Call], time: Duration) -> Result<Throughput> {
        let end = Instant::now() + time;
        self.run(|index| (index == 0 || Instant::now() < end).then(|| &calls[index % calls.len()]))
    }

    /// Sends `next(0)`, `next(1)` and so on, until that is `None`.
    pub(crate) fn run<'c>(&self, next: impl Fn(usize) -> Option<&'c Call>) -> Result<Throughput> {
        let runtime = runtime()?;
        let opened = try_join_all(self.connections.iter().map(|it| Connection::open(*it)));
        let connections = runtime.block_on(opened)?;
        let (sent, start) = (Cell::new(0), Instant::now());
        let drive = async |mut connection: Connection| {
            let mut latencies_ms = Vec::new();
            while let Some(call) = next(sent.replace(sent.get() + 1)) {
                let start = Instant::now();
                let (status, body) = connection.send(call).await?;
                latencies_ms.push(elapsed_ms(start));
                if !(self.allows_shedding && status == StatusCode::SERVICE_UNAVAILABLE) {
                    check(call, status, body)?;
                }
                if !self.pause.is_zero() {
                    tokio::time::sleep(self.pause).await;
                }
            }
            anyhow::Ok(latencies_ms)
        };
        let driven = try_join_all(connections.into_iter().map(&drive));
        let latencies_ms = runtime.block_on(driven)?.concat();
        Ok(Throughput {
            per_second: latencies_ms.len() as f64 / start.elapsed().as_secs_f64(),
            latencies_ms: Samples(latencies_ms),
        })
    }
}
