//! The HTTP client of one peer.

mod error;
mod replies;
mod requests;
mod responses;
mod traffic;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::StreamExt;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Client, ClientBuilder, Method, RequestBuilder, redirect};
use serde::Serialize;
use serde::de::DeserializeOwned;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::{MAX_JSON_BYTES, MEMBER_HEADER, MemberHello, SESSION_HEADER};

use crate::member::{MemberId, Members, RemoteMember, ResponseVerifier, SignableRequest};
use crate::net::PeerUrl;
use crate::wire;

pub use error::ClientError;
pub use replies::{AnnouncementReply, TransactionsReply};
pub use responses::{AnnouncementStream, BlockStream, BlockStreamItem};
pub use traffic::Traffic;

use responses::{ResponseBody, unsigned, verified};

/// How long connecting may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a response may pause.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a whole response may take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// The most bytes that are read of an error response.
const MAX_PROBLEM_BYTES: usize = 16 << 10;
/// The content type of JSON bodies.
const JSON: &str = "application/json";
/// The content type of binary bodies.
const OCTETS: &str = "application/octet-stream";

/// A request that is ready to be sent, and what verifies its response among members.
struct PeerRequest {
    http: RequestBuilder,
    verifier: Option<ResponseVerifier>,
}

/// Sends requests to one peer.
#[derive(Clone, Debug)]
pub struct PeerClient {
    http: Client,
    url: PeerUrl,
    traffic: Arc<Traffic>,
    session: Option<NodeIdHex>,
    member: Option<(Arc<Members>, RemoteMember)>,
}

impl PeerClient {
    /// Makes the HTTP client for one peer; `host` leads only to `addresses`, which are tried until one
    /// accepts the connection.
    ///
    /// Security: redirects are not followed, or a peer could direct requests to other hosts (P18).
    ///
    /// # Panics
    /// When the system's resolver cannot be set up.
    #[must_use]
    pub fn http(host: &str, addresses: &[SocketAddr]) -> Client {
        Self::finish(synod_api::client::http_builder().resolve_to_addrs(host, addresses))
    }

    /// Makes an HTTP client whose connections all go through a Unix socket.
    ///
    /// # Panics
    /// As [`PeerClient::http`].
    #[must_use]
    pub fn http_over(socket: &Path) -> Client {
        Self::finish(synod_api::client::http_builder().unix_socket(socket))
    }

    fn finish(builder: ClientBuilder) -> Client {
        builder
            .redirect(redirect::Policy::none())
            .no_proxy()
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT)
            .timeout(RESPONSE_TIMEOUT)
            .tcp_nodelay(true)
            .build()
            .expect("building a client loads nothing")
    }

    /// Makes the client of the peer at `url`.
    #[must_use]
    pub fn new(http: Client, url: PeerUrl, traffic: Arc<Traffic>) -> Self {
        Self {
            http,
            url,
            traffic,
            session: None,
            member: None,
        }
    }

    /// Requests the peer's member identity; from now on requests and responses are signed.
    ///
    /// # Errors
    /// The peer does not respond or is not a member.
    pub async fn authenticate(mut self, members: &Arc<Members>) -> Result<Self, ClientError> {
        let nonce = members.nonce();
        let url = format!(
            "{}/p2p/v1/member?from={}&nonce={nonce}",
            self.url,
            members.id()
        );
        let request = PeerRequest {
            http: self.http.get(url),
            verifier: None,
        };
        let hello: MemberHello = parse_json(&self.send(request, JSON, MAX_JSON_BYTES).await?)?;
        let remote = members.verify_hello(&hello, nonce)?;
        self.member = Some((Arc::clone(members), remote));
        Ok(self)
    }

    /// Returns the secret that identifies this node to the peer.
    #[must_use]
    pub(crate) fn session(&self) -> Option<NodeIdHex> {
        self.session
    }

    /// Sets the secret, from the peer's handshake, that identifies this node to it.
    #[must_use]
    pub fn with_session(mut self, session: NodeIdHex) -> Self {
        self.session = Some(session);
        self
    }

    /// Returns which member the peer is, after [`PeerClient::authenticate`].
    #[must_use]
    pub fn member(&self) -> Option<MemberId> {
        self.member.as_ref().map(|(_, remote)| remote.id)
    }

    /// Posts JSON and reads JSON.
    async fn post_for_json<T: Serialize, A: DeserializeOwned>(
        &self,
        route: &str,
        body: &T,
    ) -> Result<A, ClientError> {
        let request = self.post_json(route, body)?;
        parse_json(&self.send(request, JSON, MAX_JSON_BYTES).await?)
    }

    /// Posts frames and reads JSON.
    async fn post_frames<A: DeserializeOwned>(
        &self,
        route: &str,
        items: &[Bytes],
    ) -> Result<A, ClientError> {
        let mut body = Vec::with_capacity(items.iter().map(|it| it.len() + 4).sum());
        for item in items {
            wire::write_frame(&mut body, item);
        }
        let request = self.post_bytes(route, OCTETS, body.into());
        parse_json(&self.send(request, JSON, MAX_JSON_BYTES).await?)
    }

    fn post_json<T: Serialize>(&self, route: &str, body: &T) -> Result<PeerRequest, ClientError> {
        let body =
            serde_json::to_vec(body).map_err(|error| ClientError::Malformed(error.to_string()))?;
        Ok(self.post_bytes(route, JSON, body.into()))
    }

    fn post_bytes(&self, route: &str, content_type: &'static str, body: Bytes) -> PeerRequest {
        self.traffic.send(body.len());
        self.request(&Method::POST, route, content_type, body)
    }

    /// Builds a request with the session of this node, signed in a permissioned network.
    fn request(
        &self,
        method: &Method,
        route: &str,
        content_type: &'static str,
        body: Bytes,
    ) -> PeerRequest {
        let target = format!("/p2p/v1/{route}");
        let session = self.session.map(|it| it.to_string()).unwrap_or_default();
        let url = format!("{}{target}", self.url);
        let mut http = self.http.request(method.clone(), url);
        let mut verifier = None;
        if let Some((members, remote)) = &self.member {
            let signable = SignableRequest {
                method: method.as_str(),
                target: &target,
                session: &session,
                content_type,
                body: &body,
            };
            let (header, digest) = members.sign(remote, &signable);
            http = http.header(MEMBER_HEADER, header);
            verifier = Some(members.verify_response(remote, digest));
        }
        if !session.is_empty() {
            http = http.header(SESSION_HEADER, session);
        }
        if !content_type.is_empty() {
            http = http.header(CONTENT_TYPE, content_type).body(body);
        }
        PeerRequest { http, verifier }
    }

    /// Sends a request and returns the body of the response as a stream.
    ///
    /// Security: a response of another content type is not read.
    async fn open_response(
        &self,
        request: PeerRequest,
        content_type: &str,
    ) -> Result<ResponseBody, ClientError> {
        let response = request.http.send().await?;
        if !response.status().is_success() {
            let status = response.status();
            let body = self
                .read_body(unsigned(response), MAX_PROBLEM_BYTES)
                .await
                .unwrap_or_default();
            return Err(ClientError::refused(status, &body));
        }
        let found = response.headers().get(CONTENT_TYPE);
        let found = found.and_then(|it| it.to_str().ok()).unwrap_or_default();
        let essence = found.split(';').next().unwrap_or_default().trim();
        if essence != content_type {
            let why = format!("its content type is not {content_type}");
            return Err(ClientError::Malformed(why));
        }
        Ok(match request.verifier {
            Some(verifier) => verified(unsigned(response), verifier),
            None => unsigned(response),
        })
    }

    /// Sends a request and reads the whole response.
    async fn send(
        &self,
        request: PeerRequest,
        content_type: &str,
        limit: usize,
    ) -> Result<Bytes, ClientError> {
        let body = self.open_response(request, content_type).await?;
        self.read_body(body, limit).await
    }

    async fn read_body(
        &self,
        mut stream: ResponseBody,
        limit: usize,
    ) -> Result<Bytes, ClientError> {
        let mut body = BytesMut::new();
        while let Some(chunk) = stream.next().await {
            let chunk = chunk?;
            self.traffic.receive(chunk.len());
            if body.len() + chunk.len() > limit {
                return Err(ClientError::TooLong);
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body.freeze())
    }
}

fn parse_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, ClientError> {
    serde_json::from_slice(body).map_err(|error| ClientError::Malformed(error.to_string()))
}
