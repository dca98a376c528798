//! The proxy variables of the environment, read as curl reads them.

use std::net::IpAddr;

use reqwest::{ClientBuilder, NoProxy, Proxy, Url};

use super::http_builder;

/// reqwest ignores a proxy with any other scheme.
const SCHEMES: [&str; 6] = ["http", "https", "socks4", "socks4a", "socks5", "socks5h"];

/// A proxy variable that cannot be used. Its value is left out, because it may contain a password.
#[derive(Debug, thiserror::Error)]
#[error(
    "{variable} is not a proxy URL such as http://HOST:PORT or socks5h://HOST:PORT; correct or unset it"
)]
#[non_exhaustive]
pub struct InvalidProxy {
    /// The name of the variable.
    pub variable: &'static str,
}

/// As [`http_builder`], with the proxy that the environment names for a server.
///
/// Loopback and the hosts in `no_proxy` are reached directly.
///
/// # Errors
/// The variable that applies is not the URL of an HTTP or SOCKS proxy.
pub fn http_builder_for(server: &Url) -> Result<ClientBuilder, InvalidProxy> {
    let direct = http_builder().no_proxy();
    // Security: CGI sets `HTTP_PROXY` from a request header, so only its lowercase form is read.
    let names: &[&str] = match server.scheme() {
        "https" => &["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"],
        _ => &["http_proxy", "all_proxy", "ALL_PROXY"],
    };
    let Some((variable, mut url)) = first_set(names).filter(|_| !is_loopback(server)) else {
        return Ok(direct);
    };
    let exempt = first_set(&["no_proxy", "NO_PROXY"]).unwrap_or_default().1;
    if exempt == "*" {
        return Ok(direct);
    }
    if !url.contains("://") {
        url.insert_str(0, "http://");
    }
    let proxy = Url::parse(&url)
        .ok()
        .filter(|url| SCHEMES.contains(&url.scheme()) && url.has_host())
        .and_then(|url| Proxy::all(url).ok())
        .ok_or(InvalidProxy { variable })?;
    Ok(direct.proxy(proxy.no_proxy(NoProxy::from_string(&exempt))))
}

/// Returns the name and value of the first variable that is not empty.
fn first_set(names: &[&'static str]) -> Option<(&'static str, String)> {
    names
        .iter()
        .filter_map(|&name| Some((name, std::env::var(name).ok()?)))
        .find(|(_, value)| !value.is_empty())
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}
