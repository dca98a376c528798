//! Takes the requests of this process's own clients without a socket (ADR 57). Each counts as a connection.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use axum::body::Body;
use axum::http::{HeaderValue, Request, Response, header};
use bytes::Bytes;
use futures_util::StreamExt as _;
use reqwest::{ResponseBuilderExt as _, Url};
use synod_api::ClientError;
use synod_api::client::{LocalResponse, LocalServer, register_server};
use tokio::sync::Semaphore;
use tokio_util::task::TaskTracker;

use super::{Connection, MAX_HEADER_LINES};
use crate::disconnect::run_until_dropped;
use crate::per_address::AddressSlots;
use crate::slots::Slots;

pub(super) struct InMemory {
    address: SocketAddr,
    server: Connection,
    slots: Arc<Semaphore>,
    address_slots: Arc<AddressSlots>,
    connections: TaskTracker,
}

impl InMemory {
    /// Takes requests until the result is dropped.
    pub(super) fn register(
        mut address: SocketAddr,
        server: &Connection,
        (slots, address_slots): (&Arc<Semaphore>, &Arc<AddressSlots>),
        connections: &TaskTracker,
    ) -> Arc<dyn LocalServer> {
        match address.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
            _ => {}
        }
        let registered: Arc<dyn LocalServer> = Arc::new(Self {
            address,
            server: server.clone(),
            slots: Arc::clone(slots),
            address_slots: Arc::clone(address_slots),
            connections: connections.clone(),
        });
        register_server(address, &registered);
        registered
    }

    /// Returns a request as it would arrive; `None` if its body is a stream, or its header is near a limit.
    fn convert(&self, request: &reqwest::Request) -> Option<Request<Body>> {
        let (url, mut headers) = (request.url(), request.headers().clone());
        headers.insert(header::HOST, HeaderValue::from_str(url.authority()).ok()?);
        let mut body = Body::empty();
        if let Some(given) = request.body() {
            let bytes = Bytes::copy_from_slice(given.as_bytes()?);
            headers.insert(header::CONTENT_LENGTH, bytes.len().into());
            body = bytes.into();
        }
        let lines = headers
            .iter()
            .map(|(name, value)| name.as_str().len() + value.len());
        let header_bytes = url.as_str().len() + lines.sum::<usize>();
        if 2 * header_bytes > self.server.limits.max_header_bytes
            || 2 * headers.len() > MAX_HEADER_LINES
        {
            return None;
        }
        let target = match url.query() {
            Some(query) => format!("{}?{query}", url.path()),
            None => url.path().to_owned(),
        };
        let builder = Request::builder().method(request.method()).uri(target);
        let mut converted = builder.body(body).ok()?;
        *converted.headers_mut() = headers;
        Some(converted)
    }
}

impl LocalServer for InMemory {
    /// What the server would refuse or keep waiting is left to the socket, so that it is treated in the same way.
    fn call(&self, request: &reqwest::Request, max_bytes: usize) -> Option<LocalResponse> {
        // Correctness: the token comes first, so a shutdown either waits for this request or is seen by it.
        let token = self.connections.token();
        if self.server.soft.is_stopping() {
            return None;
        }
        let slot = Arc::clone(&self.slots).try_acquire_owned().ok()?;
        let slots = Slots::of((slot, self.address_slots.take(self.address.ip())?, token));
        let ends = (SocketAddr::new(self.address.ip(), 0), self.address);
        let handling = self
            .server
            .handle(self.convert(request)?, ends, slots.clone());
        let (url, hard) = (request.url().clone(), self.server.hard.clone());
        let responding = Box::pin(async move {
            let _slots = slots;
            tokio::select! {
                biased;
                () = hard.forced() => Err(interrupted("the service has stopped")),
                read = async { read(handling.await.map_err(interrupted)?, url, max_bytes).await } => read,
            }
        });
        if !request.method().is_safe() {
            return Some(responding);
        }
        Some(Box::pin(async {
            run_until_dropped(responding).await.map_err(interrupted)?
        }))
    }
}

async fn read(
    response: Response<Body>,
    url: Url,
    max_bytes: usize,
) -> Result<reqwest::Response, ClientError> {
    let (parts, body) = response.into_parts();
    let (mut chunks, mut bytes) = (body.into_data_stream(), Vec::new());
    while bytes.len() <= max_bytes
        && let Some(chunk) = chunks.next().await
    {
        bytes.extend_from_slice(&chunk.map_err(interrupted)?);
    }
    let builder = Response::builder().status(parts.status).url(url);
    let mut converted = builder.body(bytes).map_err(interrupted)?;
    *converted.headers_mut() = parts.headers;
    Ok(converted.into())
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "it is an argument of `map_err`"
)]
fn interrupted(cause: impl ToString) -> ClientError {
    ClientError::Transport(cause.to_string())
}

#[cfg(test)]
mod tests;
