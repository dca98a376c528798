//! HTTP transport to one explorer: proxies, redirects, response limits, and locating the API root.

use std::{
    error::Error,
    str::FromStr,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::FutureExt as _;
use reqwest::{
    Client, StatusCode, Url,
    header::{CONTENT_TYPE, LOCATION},
    redirect::Policy,
};
use serde::de::DeserializeOwned;
use synod_api::client::{ClientError, RequestContext, send};
use synod_wallet_core::text::displayable;
use tokio::sync::OnceCell;

use super::{
    ExplorerError,
    identity::{BACKEND_INFO, ExpectedNetwork, NetworkIdentity},
    pool::{Base, retrying},
};

/// The largest response body, in bytes. The explorer ends a sync response after 4 MiB of transactions and the rest of the
/// current block, in hex.
const MAX_BODY_BYTES: usize = 64 * 1024 * 1024;
/// How long an unused connection is kept; the explorer closes it after 5 seconds.
const POOL_IDLE: Duration = Duration::from_secs(4);
const MAX_REDIRECTS: usize = 10;
pub(super) const TIP_HEIGHT: &str = "/blocks/tip/height";

/// The content type and the body of a POST request.
pub(super) type Post = (&'static str, String);

/// An HTTP client for one explorer.
#[derive(Debug, Clone)]
pub(super) struct Http {
    client: Client,
    timeout: Duration,
    /// The URL as the user gave it.
    pub(super) url: String,
    /// The API root once it is known: `url`, or `url/api`.
    root: Arc<OnceLock<String>>,
    /// Whether it has the batch sync routes, once that is known.
    pub(super) has_batch_sync: Arc<OnceLock<bool>>,
    /// The network that it must serve, and whether that was verified.
    pub(super) expected: Option<Arc<(ExpectedNetwork, OnceCell<()>)>>,
}

/// A complete response.
pub(super) struct Response {
    pub(super) status: u16,
    /// Whether the request was sent twice; the explorer may have processed both.
    pub(super) is_resent: bool,
    pub(super) body: Vec<u8>,
    /// Why the explorer is not ready, on the routes that report it.
    pub(super) degraded: Option<String>,
    /// The explorer that sent it.
    pub(super) source: Http,
}

impl Http {
    pub(super) fn new(url: &str, timeout: Duration) -> Result<Self, ExplorerError> {
        let invalid = || ExplorerError::Url(displayable(&synod_service::redact_passwords(url)));
        let is_http = (url.starts_with("http://") || url.starts_with("https://"))
            && !url.contains(char::is_whitespace);
        let parsed = Url::parse(url).ok().filter(|_| is_http);
        let parsed = parsed.ok_or_else(invalid)?;
        let client = synod_api::client::http_builder_for(&parsed)
            .map_err(|error| unreachable(url, &error))?
            .redirect(Policy::none())
            .pool_idle_timeout(POOL_IDLE);
        let root = match parsed.path() {
            "/" => OnceLock::new(),
            _ => OnceLock::from(url.to_owned()),
        };
        Ok(Self {
            client: client.build().map_err(|error| unreachable(url, &error))?,
            timeout,
            url: url.to_owned(),
            root: Arc::new(root),
            has_batch_sync: Arc::default(),
            expected: None,
        })
    }

    /// Returns the API root. Users leave out `/api`, so a URL without a path is probed until one of the two responds.
    async fn root(&self) -> &str {
        if let Some(root) = self.root.get() {
            return root;
        }
        for root in [self.url.clone(), format!("{}/api", self.url)] {
            let url = format!("{root}{TIP_HEIGHT}");
            match retrying(|| self.send_url(&url, None).boxed()).await {
                Ok(response) if response.parse::<u32>().is_ok() => {
                    return self.root.get_or_init(|| root);
                }
                Ok(_) => {}
                // The caller's own request reports what is wrong.
                Err(_) => break,
            }
        }
        &self.url
    }

    /// Sends a POST with a body, else a GET. It is repeated only if the connection is lost, once.
    pub(super) async fn send(
        &self,
        base: Base,
        path: &str,
        post: Option<Post>,
    ) -> Result<Response, ExplorerError> {
        let base = match base {
            Base::Api => self.root().await,
            Base::Origin => self.url.strip_suffix("/api").unwrap_or(&self.url),
        };
        self.send_url(&format!("{base}{path}"), post).await
    }

    async fn send_url(&self, url: &str, post: Option<Post>) -> Result<Response, ExplorerError> {
        if let Some((network, verified)) = self.expected.as_deref() {
            verified
                .get_or_try_init(|| self.verify(network).boxed())
                .await?;
        }
        self.exchange(url, post).await
    }

    async fn verify(&self, network: &ExpectedNetwork) -> Result<(), ExplorerError> {
        let url = self.url.clone();
        let reason = if let ExpectedNetwork::Missing(reason) = network {
            reason.clone()
        } else {
            let response = self.exchange(&format!("{url}{BACKEND_INFO}"), None).await?;
            if network.matches(NetworkIdentity::read(&response)?.as_ref()) {
                return Ok(());
            }
            "the selected network is not running, and another one has its port".to_owned()
        };
        Err(ExplorerError::Unreachable {
            url,
            reason,
            status: None,
        })
    }

    /// Correctness: redirects are followed here because reqwest repeats a POST as a GET after 301 and 302, and the success of
    /// that would be taken for a broadcast.
    async fn exchange(&self, url: &str, post: Option<Post>) -> Result<Response, ExplorerError> {
        let (mut url, mut is_resent) = (url.to_owned(), false);
        for _ in 0..=MAX_REDIRECTS {
            let mut request = match post.clone() {
                Some((kind, body)) => self.client.post(&url).header(CONTENT_TYPE, kind).body(body),
                None => self.client.get(&url),
            };
            let context = RequestContext::current().into_iter();
            for (name, value) in context.flat_map(RequestContext::into_headers) {
                request = request.header(name, value);
            }
            let response = match send(request.timeout(self.timeout), MAX_BODY_BYTES).await {
                Ok(response) => response,
                // The explorer may just have closed a pooled connection.
                Err(ClientError::Transport(_)) if !is_resent => {
                    is_resent = true;
                    continue;
                }
                Err(error) => return Err(self.failed(error)),
            };
            match redirect_of(&response) {
                Some(target) => url = target.into(),
                None => return self.read(response, is_resent).await,
            }
        }
        Err(ExplorerError::Unreachable {
            url: self.url.clone(),
            reason: format!("more than {MAX_REDIRECTS} redirects"),
            status: None,
        })
    }

    async fn read(
        &self,
        mut response: reqwest::Response,
        is_resent: bool,
    ) -> Result<Response, ExplorerError> {
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|e| self.failed(e.into()))? {
            if body.len() + chunk.len() > MAX_BODY_BYTES {
                let message = format!("it is larger than {MAX_BODY_BYTES} bytes");
                return Err(ExplorerError::Invalid(message));
            }
            body.extend_from_slice(&chunk);
        }
        let degraded = response
            .headers()
            .get(synod_service::health::DEGRADED_HEADER);
        Ok(Response {
            degraded: degraded.and_then(|it| it.to_str().ok()).map(displayable),
            status: response.status().as_u16(),
            is_resent,
            body,
            source: self.clone(),
        })
    }

    fn failed(&self, error: ClientError) -> ExplorerError {
        match error {
            ClientError::Timeout => ExplorerError::Timeout(self.url.clone()),
            ClientError::Connect(cause) | ClientError::Transport(cause) => {
                unreachable(&self.url, &std::io::Error::other(cause))
            }
            other => unreachable(&self.url, &other),
        }
    }
}

impl Response {
    /// Returns the body of a successful response.
    pub(super) fn success(&self) -> Result<&[u8], ExplorerError> {
        if self.status == StatusCode::OK {
            return Ok(&self.body);
        }
        let message = String::from_utf8_lossy(&self.body);
        Err(status_error(&self.source.url, self.status, &message))
    }

    pub(super) fn json<T: DeserializeOwned>(&self) -> Result<T, ExplorerError> {
        serde_json::from_slice(self.success()?).map_err(|error| invalid(&error))
    }

    /// Parses a plain text body, such as a height or a hash.
    pub(super) fn parse<T: FromStr<Err: Error>>(&self) -> Result<T, ExplorerError> {
        let text = String::from_utf8_lossy(self.success()?);
        text.trim().parse().map_err(|error| invalid(&error))
    }
}

fn redirect_of(response: &reqwest::Response) -> Option<Url> {
    let location = response.headers().get(LOCATION)?.to_str().ok()?;
    let target = response.url().join(location).ok();
    // Security: a redirect never leaves TLS.
    target.filter(|target| {
        response.status().is_redirection()
            && (target.scheme() == "https" || response.url().scheme() == "http")
    })
}

/// Maps an error status: 400 and 422 are how Esplora rejects a transaction.
fn status_error(url: &str, status: u16, body: &str) -> ExplorerError {
    match status {
        400 | 422 => ExplorerError::Rejected(displayable(body)),
        // The error page of a proxy.
        _ if body.starts_with('<') => status_error(url, status, ""),
        _ => ExplorerError::Unreachable {
            url: url.to_owned(),
            reason: displayable(format!("status {status} {body}").trim_end()),
            status: Some(status),
        },
    }
}

/// Reports a transport error by its root cause.
pub(super) fn unreachable(url: &str, error: &(dyn Error + 'static)) -> ExplorerError {
    let causes = std::iter::successors(Some(error), |&error| error.source());
    ExplorerError::Unreachable {
        url: url.to_owned(),
        reason: displayable(&causes.last().unwrap_or(error).to_string()),
        status: None,
    }
}

pub(super) fn invalid(error: &impl Error) -> ExplorerError {
    ExplorerError::Invalid(displayable(&error.to_string()))
}
