//! One service over HTTP: URLs, the token, limits on responses.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderValue};
use reqwest::{Method, RequestBuilder, Response, Url};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{ClientError, RequestContext, SLOW_TIMEOUT, Unparsed, send};
use crate::problem::{self, Problem};

/// The most bytes of a problem document that are read.
const MAX_PROBLEM_BYTES: usize = 64 * 1024;

/// How long an unused connection is kept: shorter than the services' own limit of 5 seconds, so
/// that no request goes out on a connection that is being closed.
const POOL_IDLE: Duration = Duration::from_secs(4);

/// The media type of raw blocks and transactions.
pub(super) const OCTETS: &str = "application/octet-stream";

/// The `User-Agent` of the requests that the services of a test network make to each other. The faults that a test asks for
/// spare them.
pub const SERVICE_USER_AGENT: &str = concat!("synod-service/", env!("CARGO_PKG_VERSION"));

/// See [`identify_as_service`].
static IS_SERVICE: AtomicBool = AtomicBool::new(false);

/// Makes all clients that this process creates from now on send [`SERVICE_USER_AGENT`], unless they set their own.
pub fn identify_as_service() {
    IS_SERVICE.store(true, Ordering::Relaxed);
}

fn service_user_agent() -> Option<&'static str> {
    IS_SERVICE
        .load(Ordering::Relaxed)
        .then_some(SERVICE_USER_AGENT)
}

pub(super) fn user_agent() -> &'static str {
    service_user_agent().unwrap_or(concat!("synod/", env!("CARGO_PKG_VERSION")))
}

/// Limits of a client.
#[derive(Debug, Clone)]
pub struct ClientOptions {
    /// The longest time to connect.
    pub connect_timeout: Duration,
    /// The longest time of a request until its last byte; streams and long polls have their own.
    pub timeout: Duration,
    /// The most bytes of a response.
    pub max_response_bytes: usize,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            timeout: Duration::from_secs(30),
            max_response_bytes: 64 * 1024 * 1024,
        }
    }
}

/// Starts an HTTP client.
///
/// With the feature `tls` it accepts `https://`, and trusts the system's root certificates and those in the PEM file that
/// `SYNOD_CA_FILE` names. They are read at the first TLS connection of the process.
#[expect(clippy::disallowed_methods, reason = "this is the replacement")]
pub fn http_builder() -> reqwest::ClientBuilder {
    let builder = reqwest::Client::builder();
    #[cfg(feature = "tls")]
    let builder = builder.tls_backend_preconfigured(super::tls::config());
    match service_user_agent() {
        Some(agent) => builder.user_agent(agent),
        None => builder,
    }
}

/// Reads the root certificates of [`http_builder`] again, if they are in use.
///
/// # Errors
/// They cannot be read; the previous ones stay in use.
pub fn reload_root_certificates() -> std::io::Result<()> {
    #[cfg(feature = "tls")]
    super::tls::reload().map_err(std::io::Error::other)?;
    Ok(())
}

/// A pending response. Speed: boxed, so that it is compiled once and not in every caller.
pub(super) type Reading = Pin<Box<dyn Future<Output = Result<Bytes, ClientError>> + Send>>;

/// A service: its root, its token, and the limits on its responses.
#[derive(Clone)]
pub(super) struct Http {
    client: reqwest::Client,
    root: Url,
    /// The root with a user and password. Security: it is kept apart, because `root` is shown in messages.
    login: Option<Arc<Url>>,
    token: Option<Arc<dyn Fn() -> String + Send + Sync>>,
    options: ClientOptions,
}

impl Http {
    pub(super) fn new(root: &str, options: ClientOptions) -> Result<Self, ClientError> {
        let bad = || ClientError::Url {
            url: root.to_owned(),
        };
        let url = Url::parse(root).map_err(|_| bad())?;
        let is_root = matches!(url.scheme(), "http" | "https")
            && url.has_host()
            && url.username().is_empty()
            && url.password().is_none()
            && url.query().is_none()
            && url.fragment().is_none();
        if !is_root {
            return Err(bad());
        }
        let client = http_builder()
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .http1_only()
            .connect_timeout(options.connect_timeout)
            .pool_idle_timeout(POOL_IDLE)
            .user_agent(user_agent())
            .build()
            .map_err(ClientError::from)?;
        Ok(Self {
            client,
            root: url,
            login: None,
            token: None,
            options,
        })
    }

    /// Like [`Self::new`], but the root may have a user and password.
    pub(super) fn with_login(root: &str, options: ClientOptions) -> Result<Self, ClientError> {
        let login = Url::parse(root).map_err(|_| ClientError::Url {
            url: root.to_owned(),
        })?;
        let mut plain = login.clone();
        set_login(&mut plain, "", None);
        Ok(Self {
            login: Some(Arc::new(login)),
            ..Self::new(plain.as_str(), options)?
        })
    }

    pub(super) fn with_token(
        mut self,
        source: impl Fn() -> String + Send + Sync + 'static,
    ) -> Result<Self, ClientError> {
        HeaderValue::from_str(source().trim()).map_err(|_| ClientError::Token)?;
        self.token = Some(Arc::new(source));
        Ok(self)
    }

    pub(super) fn root(&self) -> &str {
        self.root.as_str().trim_end_matches('/')
    }

    /// Starts a request; each part of the path is percent-encoded.
    pub(super) fn request(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> RequestBuilder {
        let mut url = self.root.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        self.request_to(method, url)
    }

    /// Calls a route by its encoded path and query. A response that is not JSON is a string, and an empty one is null.
    pub(super) async fn call(
        &self,
        method: Method,
        target: &str,
        body: Option<&Value>,
        idempotency_key: Option<&str>,
    ) -> Result<Value, ClientError> {
        // Security: after the slash no target can change the host, which gets the token.
        let url = format!("{}/{}", self.root(), target.trim_start_matches('/'));
        let url = Url::parse(&url).map_err(|_| ClientError::Url { url })?;
        let request = self
            .request_to(method, url)
            .timeout(self.options.timeout.max(SLOW_TIMEOUT));
        let mut request = match body {
            Some(Value::String(text)) => request
                .header(CONTENT_TYPE, "text/plain")
                .body(text.clone()),
            Some(body) => request.json(body),
            None => request,
        };
        if let Some(key) = idempotency_key {
            request = request.header("idempotency-key", key);
        }
        let response = self.exchange(request).await?;
        let kind = response
            .headers()
            .get(CONTENT_TYPE)
            .and_then(|it| it.to_str().ok()?.split(';').next());
        let is_json = kind == Some("application/json");
        match &*collect(response, self.options.max_response_bytes).await? {
            [] => Ok(Value::Null),
            bytes if is_json => serde_json::from_slice(bytes).map_err(|error| error.to_string()),
            bytes => str::from_utf8(bytes)
                .map(Value::from)
                .map_err(|error| error.to_string()),
        }
        .map_err(ClientError::Body)
    }

    fn request_to(&self, method: Method, mut url: Url) -> RequestBuilder {
        if let Some(login) = &self.login {
            // reqwest decodes them, and moves them into the header `Authorization`.
            set_login(&mut url, login.username(), login.password());
        }
        let mut request = self
            .client
            .request(method, url)
            .timeout(self.options.timeout);
        if let Some(token) = &self.token {
            request = request.bearer_auth(token().trim());
        }
        if let Some(context) = RequestContext::current() {
            for (name, value) in context.into_headers() {
                request = request.header(name, value);
            }
        }
        request
    }

    pub(super) fn get(&self, path: &[&str], query: &[(&str, &str)]) -> RequestBuilder {
        self.request(Method::GET, path, query)
    }

    pub(super) fn post<B: Serialize>(&self, path: &[&str], body: &B) -> RequestBuilder {
        self.request(Method::POST, path, &[]).json(body)
    }

    pub(super) fn post_bytes(&self, path: &[&str], body: impl Into<Bytes>) -> RequestBuilder {
        let body: Bytes = body.into();
        self.request(Method::POST, path, &[])
            .header(CONTENT_TYPE, OCTETS)
            .body(body)
    }

    pub(super) async fn json<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
    ) -> Result<T, ClientError> {
        Unparsed::new(self.read_json(request).await?).parse()
    }

    pub(super) fn read_json(&self, request: RequestBuilder) -> Reading {
        self.read(request.header(ACCEPT, "application/json"))
    }

    pub(super) async fn bytes(&self, request: RequestBuilder) -> Result<Bytes, ClientError> {
        self.read(request.header(ACCEPT, OCTETS)).await
    }

    pub(super) async fn empty(&self, request: RequestBuilder) -> Result<(), ClientError> {
        self.read(request).await.map(drop)
    }

    fn read(&self, request: RequestBuilder) -> Reading {
        let limit = self.options.max_response_bytes;
        let response = self.exchange(request);
        Box::pin(async move { collect(response.await?, limit).await })
    }

    fn exchange(
        &self,
        request: RequestBuilder,
    ) -> impl Future<Output = Result<Response, ClientError>> + use<> {
        let limit = self.options.max_response_bytes.max(MAX_PROBLEM_BYTES);
        async move { check(send(request, limit).await?).await }
    }
}

fn set_login(url: &mut Url, user: &str, password: Option<&str>) {
    // These fail only for a URL without a host, which `Http::new` refuses.
    let _ = (url.set_username(user), url.set_password(password));
}

/// Passes a success on and turns everything else into an error.
pub(super) async fn check(response: Response) -> Result<Response, ClientError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let is_problem = response
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|it| it.to_str().ok())
        .is_some_and(|it| it.starts_with(problem::MEDIA_TYPE));
    let plain = ClientError::Status {
        status: status.as_u16(),
    };
    if !is_problem {
        return Err(plain);
    }
    let bytes = collect(response, MAX_PROBLEM_BYTES).await?;
    let Ok(mut problem) = serde_json::from_slice::<Problem>(&bytes) else {
        return Err(plain);
    };
    // The HTTP status takes precedence over the one in the document.
    problem.status = status.as_u16();
    Err(ClientError::Problem(Box::new(problem)))
}

/// Reads a body to its end, or to one byte past the limit.
async fn collect(mut response: Response, limit: usize) -> Result<Bytes, ClientError> {
    let claimed = response.content_length().unwrap_or(0);
    if claimed > limit as u64 {
        return Err(ClientError::TooLarge { limit });
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > limit {
            return Err(ClientError::TooLarge { limit });
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body.into())
}

/// Gives a client its constructors.
macro_rules! constructors {
    ($name:ident, $what:literal) => {
        impl $name {
            #[doc = concat!("Makes a client of the ", $what, " at a root such as `http://127.0.0.1:9330`.")]
            ///
            /// # Errors
            /// The text is not the root of an http service.
            pub fn new(root: &str) -> Result<Self, crate::ClientError> {
                Self::with_options(root, crate::client::ClientOptions::default())
            }

            /// Makes a client with limits of its own.
            ///
            /// # Errors
            /// The text is not the root of an http service.
            pub fn with_options(
                root: &str,
                options: crate::client::ClientOptions,
            ) -> Result<Self, crate::ClientError> {
                Ok(Self { http: crate::client::http::Http::new(root, options)? })
            }

            /// Sends a bearer token with each request.
            ///
            /// # Errors
            /// The token has characters that a header cannot carry.
            pub fn with_token(self, token: &str) -> Result<Self, crate::ClientError> {
                let token = token.to_owned();
                self.with_token_source(move || token.clone())
            }

            /// Sends a token that can change: `source` is called for each request.
            ///
            /// # Errors
            /// The current token is not a valid header value.
            pub fn with_token_source(
                self,
                source: impl Fn() -> String + Send + Sync + 'static,
            ) -> Result<Self, crate::ClientError> {
                Ok(Self { http: self.http.with_token(source)? })
            }

            /// Calls any route by its percent-encoded path and query, such as `/v1/wallets?limit=1`, and returns its JSON.
            /// A JSON string is sent as a text body. A text response is returned as a string, and an empty one as null.
            ///
            /// # Errors
            /// The service's problem document, a transport error, or a binary response.
            pub async fn call(
                &self,
                method: crate::client::Method,
                target: &str,
                body: Option<&serde_json::Value>,
                idempotency_key: Option<&str>,
            ) -> Result<serde_json::Value, crate::ClientError> {
                self.http.call(method, target, body, idempotency_key).await
            }

            /// Returns the service's root without a trailing slash.
            #[must_use]
            pub fn root(&self) -> &str {
                self.http.root()
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($name)).field("root", &self.root()).finish()
            }
        }
    };
}
pub(super) use constructors;
