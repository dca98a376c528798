//! Host and Origin checks against DNS rebinding and cross-site request forgery, and CORS.
//!
//! CORS is not left to tower-http's `CorsLayer`: that responds 200 to every `OPTIONS` request,
//! whereas a refused preflight here gets 403 with a problem document, and it can send `*` only for
//! all routes or none.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::{
    HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Version, header,
};
use axum::response::Response;
use ipnet::IpNet;
use synod_api::problem::code;

use crate::server::LocalAddress;
use crate::{ApiError, WebOrigin};

/// How long a browser may cache a preflight response, in seconds.
const PREFLIGHT_MAX_AGE: &str = "600";
/// The headers that any origin may send to public routes. `authorization` is not among them, so no
/// other site can use a token.
const PUBLIC_HEADERS: &str =
    "accept, content-type, if-none-match, last-event-id, prefer, x-request-id";
/// The methods that an allowed origin may use.
const ALL_METHODS: &str = "GET, HEAD, POST, PUT, PATCH, DELETE";

/// Which hosts and origins a service accepts.
#[derive(Debug, Clone)]
pub struct AccessPolicy {
    /// Host names besides loopback ones and the connection's own address. `*` allows any, and a network such as
    /// `0.0.0.0/0` its addresses.
    pub allowed_hosts: Vec<String>,
    /// Origins besides the service's own whose pages may use every route, and send a token.
    pub allowed_origins: Vec<WebOrigin>,
    /// Whether any origin may read the routes that need no token.
    pub is_publicly_readable: bool,
    /// Paths that any origin may post to (they need no token and spend no coins).
    pub public_writes: Vec<String>,
    /// While set, no route is public. It is shared, because an explorer learns from its node that the network is closed.
    pub is_closed: Arc<AtomicBool>,
}

impl Default for AccessPolicy {
    fn default() -> Self {
        Self {
            allowed_hosts: Vec::new(),
            allowed_origins: Vec::new(),
            is_publicly_readable: true,
            public_writes: Vec::new(),
            is_closed: Arc::default(),
        }
    }
}

impl AccessPolicy {
    /// Checks the request's Host and Origin.
    ///
    /// # Errors
    /// 400 without exactly one host, 421 for the host of another service, 403 for a write by a
    /// page of another site, and for its WebSocket to a closed service.
    pub(crate) fn check<B>(&self, request: &Request<B>) -> Result<(), ApiError> {
        let host = host_of(request)?;
        if let Some(host) = &host {
            self.check_host(host, request.extensions().get::<LocalAddress>())?;
        }
        let is_read = matches!(
            *request.method(),
            Method::GET | Method::HEAD | Method::OPTIONS
        );
        // Security: browsers apply no CORS to a WebSocket.
        let is_guarded = self.is_closed() && request.headers().contains_key(header::UPGRADE);
        if (is_read && !is_guarded) || self.is_public_write(request.method(), request.uri().path())
        {
            return Ok(());
        }
        self.check_origin(request.headers(), host.as_deref())
    }

    /// Security: a page that makes its own DNS name point at this machine still sends that name
    /// as the host.
    fn check_host(&self, host: &str, local: Option<&LocalAddress>) -> Result<(), ApiError> {
        let name = host_name(host);
        let address = name.parse::<IpAddr>().ok();
        let is_listed = self.allowed_hosts.iter().any(|it| {
            let network = address.zip(it.parse::<IpNet>().ok());
            it == "*"
                || network.is_some_and(|(address, network)| network.contains(&address))
                || it.trim_matches(['[', ']']).eq_ignore_ascii_case(&name)
                || it.eq_ignore_ascii_case(host)
        });
        let is_local = name == "localhost"
            || name.ends_with(".localhost")
            || address.is_some_and(|it| {
                it.is_loopback()
                    || local.is_some_and(|local| {
                        local.0.ip() == it || local.0.ip().to_canonical() == it
                    })
            });
        if is_listed || is_local {
            return Ok(());
        }
        let detail =
            "The Host header does not match this service, or a name of its --allowed-host.";
        Err(
            ApiError::new(StatusCode::MISDIRECTED_REQUEST, code::MISDIRECTED, detail).with_hint(
                "Start the service, or `synod up`, with --allowed-host to allow this host.",
            ),
        )
    }

    /// Security: browsers send `Origin` with every write; other clients send none.
    fn check_origin(&self, headers: &HeaderMap, host: Option<&str>) -> Result<(), ApiError> {
        let Some(origin) = headers.get(header::ORIGIN) else {
            return Ok(());
        };
        let origin = origin.to_str().unwrap_or_default();
        let bare = origin
            .strip_prefix("http://")
            .or_else(|| origin.strip_prefix("https://"));
        let is_own = match (bare, host) {
            (Some(bare), Some(host)) => bare.eq_ignore_ascii_case(host),
            _ => false,
        };
        if is_own || self.allowed_origin(headers).is_some() {
            return Ok(());
        }
        Err(forbidden_origin())
    }

    /// Returns the request's `Origin` if it is one of the allowed origins.
    pub(crate) fn allowed_origin<'a>(&self, headers: &'a HeaderMap) -> Option<&'a HeaderValue> {
        let mut allowed = self.allowed_origins.iter();
        let origin = headers.get(header::ORIGIN);
        origin.filter(|origin| allowed.any(|it| *origin == it.as_str()))
    }

    fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    fn is_public_write(&self, method: &Method, path: &str) -> bool {
        *method == Method::POST
            && !self.is_closed()
            && self.public_writes.iter().any(|it| it == path)
    }

    fn is_public(&self, method: &Method, path: &str) -> bool {
        match *method {
            Method::GET | Method::HEAD => self.is_publicly_readable && !self.is_closed(),
            _ => self.is_public_write(method, path),
        }
    }

    /// Responds to a CORS preflight; `None` if the request is not one.
    pub(crate) fn preflight<B>(&self, request: &Request<B>) -> Option<Result<Response, ApiError>> {
        let headers = request.headers();
        let wanted = headers.get(header::ACCESS_CONTROL_REQUEST_METHOD)?;
        if *request.method() != Method::OPTIONS || !headers.contains_key(header::ORIGIN) {
            return None;
        }
        let method = Method::from_bytes(wanted.as_bytes()).unwrap_or(Method::CONNECT);
        let text = HeaderValue::from_static;
        let (origin, methods, names) = if let Some(origin) = self.allowed_origin(headers) {
            let names = headers.get(header::ACCESS_CONTROL_REQUEST_HEADERS).cloned();
            (
                origin.clone(),
                ALL_METHODS,
                names.unwrap_or(text(PUBLIC_HEADERS)),
            )
        } else if !self.is_public(&method, request.uri().path()) {
            return Some(Err(forbidden_origin()));
        } else if method == Method::POST {
            (text("*"), "POST", text(PUBLIC_HEADERS))
        } else {
            (text("*"), "GET, HEAD", text(PUBLIC_HEADERS))
        };
        let mut response = Response::default();
        *response.status_mut() = StatusCode::NO_CONTENT;
        response.headers_mut().extend([
            (header::ACCESS_CONTROL_ALLOW_ORIGIN, origin),
            (header::ACCESS_CONTROL_ALLOW_METHODS, text(methods)),
            (header::ACCESS_CONTROL_ALLOW_HEADERS, names),
            (header::ACCESS_CONTROL_MAX_AGE, text(PREFLIGHT_MAX_AGE)),
        ]);
        Some(Ok(response))
    }

    /// Adds the CORS headers to the response of a public route, or to one for an allowed origin.
    pub(crate) fn add_response_headers(
        &self,
        method: &Method,
        path: &str,
        allowed_origin: Option<HeaderValue>,
        headers: &mut HeaderMap,
    ) {
        let any = HeaderValue::from_static("*");
        let public = self.is_public(method, path).then(|| any.clone());
        if let Some(origin) = allowed_origin.or(public) {
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
            headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, any);
        }
        if !self.allowed_origins.is_empty() {
            headers.append(header::VARY, HeaderValue::from_static("origin"));
        }
        let nosniff = HeaderName::from_static("x-content-type-options");
        headers
            .entry(nosniff)
            .or_insert(HeaderValue::from_static("nosniff"));
    }
}

fn forbidden_origin() -> ApiError {
    let detail = "This cross-origin request is not allowed.";
    ApiError::new(StatusCode::FORBIDDEN, code::FORBIDDEN_ORIGIN, detail)
        .with_hint("Start the service, or `synod up`, with --allowed-origin to allow this origin.")
}

/// Returns the request's host; it may be absent only before HTTP/1.1.
fn host_of<B>(request: &Request<B>) -> Result<Option<String>, ApiError> {
    let mut named = request.headers().get_all(header::HOST).iter();
    let first = named.next();
    if named.next().is_some() {
        return Err(ApiError::bad_request(
            "The request has more than one Host header.",
        ));
    }
    let sent = first.and_then(|it| it.to_str().ok()).map(str::to_owned);
    match (request.uri().authority(), sent) {
        // RFC 9112, section 3.2.2: the target's authority takes precedence over the header.
        (Some(authority), _) => Ok(Some(authority.as_str().to_owned())),
        (None, Some(host)) if !host.is_empty() => Ok(Some(host)),
        (None, None) if first.is_none() && request.version() < Version::HTTP_11 => Ok(None),
        _ => Err(ApiError::bad_request(
            "The Host header is missing or invalid.",
        )),
    }
}

/// Strips the port, the brackets of an IPv6 address and a final dot.
fn host_name(host: &str) -> String {
    let name = match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => host.rsplit_once(':').map_or(host, |(name, _)| name),
    };
    name.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host_is_answered(policy: &AccessPolicy, host: &str) -> bool {
        let request = Request::builder()
            .uri("/")
            .header(header::HOST, host)
            .body(())
            .expect("ok");
        policy.check(&request).is_ok()
    }

    #[test]
    fn only_loopback_names_are_answered_by_default() {
        let policy = AccessPolicy::default();
        for host in [
            "localhost",
            "LOCALHOST:9330",
            "127.0.0.1:9330",
            "127.8.9.1",
            "[::1]:9330",
        ] {
            assert!(host_is_answered(&policy, host), "{host}");
        }
        for host in [
            "evil.com",
            "localhost.evil.com",
            "127.0.0.1.evil.com:9330",
            "0.0.0.0:9330",
            "169.254.169.254",
            "2130706433",
            "[::ffff:127.0.0.1]",
            "",
            ":9330",
        ] {
            assert!(!host_is_answered(&policy, host), "{host}");
        }
    }

    #[test]
    fn an_ipv4_client_of_a_dual_stack_listener_may_name_its_address() {
        let local = LocalAddress("[::ffff:192.0.2.1]:9330".parse().expect("an address"));
        let check = |host| AccessPolicy::default().check_host(host, Some(&local));
        assert!(check("192.0.2.1:9330").is_ok());
        assert!(check("192.0.2.2:9330").is_err());
    }

    #[test]
    fn a_named_host_is_answered_on_any_port() {
        let policy = AccessPolicy {
            allowed_hosts: vec!["node".to_owned()],
            ..AccessPolicy::default()
        };
        assert!(host_is_answered(&policy, "node"));
        assert!(host_is_answered(&policy, "Node:9330"));
        assert!(!host_is_answered(&policy, "node.evil.com"));
    }

    #[test]
    fn a_closed_service_has_no_public_route_or_websocket() {
        let policy = AccessPolicy {
            allowed_origins: vec!["http://app.example".parse().expect("an origin")],
            public_writes: vec!["/tx".to_owned()],
            ..AccessPolicy::default()
        };
        for is_closed in [false, true] {
            policy.is_closed.store(is_closed, Ordering::Relaxed);
            assert_eq!(policy.is_public(&Method::GET, "/"), !is_closed);
            for (origin, is_foreign) in [
                ("http://localhost:9332", false),
                ("http://app.example", false),
                ("http://news.example", true),
            ] {
                let socket = Request::get("/ws").header(header::UPGRADE, "websocket");
                for request in [Request::post("/tx"), socket] {
                    let request = request
                        .header(header::HOST, "localhost:9332")
                        .header(header::ORIGIN, origin);
                    let checked = policy.check(&request.body(()).expect("a request"));
                    assert_eq!(checked.is_err(), is_closed && is_foreign, "{origin}");
                }
            }
        }
    }

    #[test]
    fn writes_are_for_the_own_origin_and_named_paths() {
        let policy = AccessPolicy {
            public_writes: vec!["/tx".to_owned()],
            ..AccessPolicy::default()
        };
        let post = |path: &str, origin: &str| {
            let request = Request::post(path)
                .header(header::HOST, "localhost:9332")
                .header(header::ORIGIN, origin)
                .body(())
                .expect("a request");
            policy.check(&request).map_err(|it| it.status())
        };
        assert_eq!(post("/faucet", "http://localhost:9332"), Ok(()));
        assert_eq!(
            post("/faucet", "http://localhost:1"),
            Err(StatusCode::FORBIDDEN)
        );
        assert_eq!(
            post("/faucet", "http://evil.com"),
            Err(StatusCode::FORBIDDEN)
        );
        assert_eq!(post("/faucet", "null"), Err(StatusCode::FORBIDDEN));
        assert_eq!(post("/tx", "http://evil.com"), Ok(()));
    }
}
