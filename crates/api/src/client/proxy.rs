//! The proxy variables of the environment, read as curl reads them.

use std::net::IpAddr;

use reqwest::{ClientBuilder, NoProxy, Proxy, Url};

use super::http_builder;

/// reqwest ignores a proxy with any other scheme.
const SCHEMES: [&str; 6] = ["http", "https", "socks4", "socks4a", "socks5", "socks5h"];
/// curl's port for all proxies but `https` ones.
const DEFAULT_PORT: u16 = 1080;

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
    let Some((variable, url)) = first_set(names).filter(|_| !is_loopback(server)) else {
        return Ok(direct);
    };
    let exempt = first_set(&["no_proxy", "NO_PROXY"]).unwrap_or_default().1;
    if exempt == "*" {
        return Ok(direct);
    }
    let proxy = parse_proxy(&url)
        .and_then(|url| Proxy::all(url).ok())
        .ok_or(InvalidProxy { variable })?;
    Ok(direct.proxy(proxy.no_proxy(NoProxy::from_string(&exempt))))
}

fn parse_proxy(value: &str) -> Option<Url> {
    let (scheme, rest) = value.split_once("://").unwrap_or(("http", value));
    let mut url = Url::parse(&format!("{scheme}://{rest}")).ok()?;
    // With the scheme `http`, the parser does not distinguish port 80 from none.
    let has_port = Url::parse(&format!("proxy://{rest}"))
        .ok()?
        .port()
        .is_some();
    if !has_port && url.scheme() != "https" {
        url.set_port(Some(DEFAULT_PORT)).ok()?;
    }
    (SCHEMES.contains(&url.scheme()) && url.has_host()).then_some(url)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_without_a_port_has_that_of_curl() {
        for (value, port) in [
            ("proxy", 1080),
            ("http://user:80@[::1]/", 1080),
            ("socks5h://proxy", 1080),
            ("https://proxy", 443),
            ("http://proxy:80", 80),
            ("proxy:3128", 3128),
        ] {
            let url = parse_proxy(value).expect("a proxy");
            assert_eq!(url.port_or_known_default(), Some(port), "{value}");
        }
    }
}
