//! The address of a client behind trusted reverse proxies.

use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderMap;
use ipnet::IpNet;
use serde::{Deserialize, Serialize, Serializer};

/// The address or network of proxies whose `X-Forwarded-For` is trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct TrustedProxy(IpNet);

impl TryFrom<String> for TrustedProxy {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let address = text.parse().map(|it: IpAddr| it.to_canonical().into());
        let network = address.or_else(|_| text.parse());
        network
            .map(Self)
            .map_err(|_| "expected an IP address, or a network such as 10.0.0.0/24")
    }
}

impl Serialize for TrustedProxy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

pub(crate) fn is_trusted(proxies: &[TrustedProxy], address: IpAddr) -> bool {
    proxies
        .iter()
        .any(|it| it.0.contains(&address.to_canonical()))
}

/// Returns the nearest hop that is not a trusted proxy.
///
/// Security: each proxy appends its client, so entries further left may be forged. The loopback address of another
/// machine must not get the privileges of this one's.
pub(crate) fn client_address(
    proxies: &[TrustedProxy],
    peer: IpAddr,
    headers: &HeaderMap,
) -> IpAddr {
    let lines = headers.get_all("x-forwarded-for").iter().rev();
    let mut hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
    let mut client = peer;
    while is_trusted(proxies, client)
        && let Some(hop) = hops.next().and_then(parse_hop)
        && (!hop.is_loopback() || client.to_canonical().is_loopback())
    {
        client = hop;
    }
    client
}

/// Some load balancers add the port.
fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(hop).ok()?.trim();
    let address = text
        .parse()
        .or_else(|_| text.parse().map(|it: SocketAddr| it.ip()));
    Some(address.ok()?.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_entries_of_trusted_proxies_name_the_client() {
        let proxies = ["10.0.0.0/24".to_owned().try_into().expect("a network")];
        for (peer, lines, expected) in [
            ("10.0.1.1", "192.0.2.1", "10.0.1.1"),
            ("::ffff:10.0.0.1", "192.0.2.1", "192.0.2.1"),
            ("10.0.0.1", "192.0.2.9, 192.0.2.1, 10.0.0.2", "192.0.2.1"),
            ("10.0.0.1", "192.0.2.9\n[2001:db8::1]:80", "2001:db8::1"),
            ("10.0.0.1", "192.0.2.9, unknown", "10.0.0.1"),
            ("10.0.0.1", "::ffff:127.0.0.1", "10.0.0.1"),
            ("10.0.0.1", "", "10.0.0.1"),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines.lines() {
                headers.append("x-forwarded-for", line.parse().expect("a header"));
            }
            let client = client_address(&proxies, peer.parse().expect("an address"), &headers);
            assert_eq!(client.to_string(), expected, "{lines}");
        }
    }
}
