//! Hosts as Bitcoin Core's options and parameters name them.

use anyhow::{Context as _, Result};

/// Splits `HOST`, `HOST:PORT`, `IPV6` or `[IPV6]:PORT`.
///
/// # Errors
/// The port is not a number up to 65535.
pub fn host_and_port(text: &str, default_port: u16) -> Result<(&str, u16)> {
    let has_port = |(host, _): &(&str, &str)| host.ends_with(']') || !host.contains(':');
    let (host, port) = match text.rsplit_once(':').filter(has_port) {
        Some((host, port)) => (
            host,
            port.parse()
                .with_context(|| format!("invalid port in {text}"))?,
        ),
        None => (text, default_port),
    };
    Ok((host.trim_start_matches('[').trim_end_matches(']'), port))
}

/// Returns the root URL of a host, which may be an IPv6 address.
#[must_use]
pub fn http_url((host, port): (&str, u16)) -> String {
    if host.contains(':') {
        format!("http://[{host}]:{port}")
    } else {
        format!("http://{host}:{port}")
    }
}
