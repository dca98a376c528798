//! The URLs of peers, and which of them a node connects to.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use synod_api::p2p::MAX_URL;

/// How long a DNS lookup may take.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Which hosts a URL may name, by where the URL comes from.
///
/// Security: a peer can announce any URL. Without this check a node would send requests to
/// services that only it can reach (server-side request forgery, P17 in `testing/attacks.md`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UrlPolicy {
    /// Given by the operator: any host.
    Operator,
    /// Announced by a peer on loopback: loopback only.
    AnnouncedFromLoopback,
    /// Announced by another peer: addresses of the public network only.
    Announced,
    /// Announced by another peer where the operator allows private networks: public and
    /// private addresses, never loopback or link-local ones.
    AnnouncedAllowingPrivate,
}

impl UrlPolicy {
    /// Every policy.
    pub const ALL: [Self; 4] = [
        Self::Operator,
        Self::AnnouncedFromLoopback,
        Self::Announced,
        Self::AnnouncedAllowingPrivate,
    ];
}

/// The lowest port that a peer may announce: mail, shells and directories listen below it, and no
/// peer may make this node connect to those (Core: `IsBadPort`).
pub(crate) const MIN_ANNOUNCED_PORT: u16 = 1024;

/// The base URL of a peer: `http`, a host, a port, and nothing else.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerUrl(String);

/// Why a text is not accepted as the URL of a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PeerUrlError {
    /// Not of the form `http://HOST:PORT`.
    #[error("the URL of a peer has the form http://HOST:PORT")]
    Form,
    /// The policy does not allow the host.
    #[error("peers may not announce this host")]
    Host,
}

/// Why the host name of a peer was not resolved.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct LookupError(pub(crate) String);

impl PeerUrl {
    /// Parses a base URL and checks its host.
    ///
    /// # Errors
    /// The URL has another scheme, credentials, a path, a query or no port, or the policy does not
    /// allow its host.
    pub fn parse(text: &str, policy: UrlPolicy) -> Result<Self, PeerUrlError> {
        if text.len() > MAX_URL {
            return Err(PeerUrlError::Form);
        }
        let url = reqwest::Url::parse(text).map_err(|_| PeerUrlError::Form)?;
        let is_bare = url.username().is_empty()
            && url.password().is_none()
            && url.path() == "/"
            && url.query().is_none()
            && url.fragment().is_none();
        let port = url.port_or_known_default().ok_or(PeerUrlError::Form)?;
        let host = url.host_str().ok_or(PeerUrlError::Form)?;
        if url.scheme() != "http" || !is_bare || port == 0 {
            return Err(PeerUrlError::Form);
        }
        if policy != UrlPolicy::Operator {
            check_host(host, policy)?;
            if port < MIN_ANNOUNCED_PORT {
                return Err(PeerUrlError::Host);
            }
        }
        let url = format!("http://{host}:{port}");
        // Names in other scripts become longer when they are written in ASCII.
        if url.len() > MAX_URL {
            return Err(PeerUrlError::Form);
        }
        Ok(Self(url))
    }

    /// Returns the IP address; `None` when the host is a name.
    #[must_use]
    pub fn address(&self) -> Option<IpAddr> {
        self.bare_host()
            .parse::<IpAddr>()
            .ok()
            .map(|it| it.to_canonical())
    }

    /// Returns the host; an IPv6 address is without brackets.
    #[must_use]
    pub fn bare_host(&self) -> &str {
        self.host().trim_start_matches('[').trim_end_matches(']')
    }

    /// Returns the host; an IPv6 address is in brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        let rest = self.0.trim_start_matches("http://");
        rest.rsplit_once(':').map_or(rest, |(host, _)| host)
    }

    /// Returns the port.
    #[must_use]
    pub fn port(&self) -> u16 {
        let port = self
            .0
            .rsplit_once(':')
            .and_then(|(_, port)| port.parse().ok());
        port.unwrap_or_default()
    }

    /// Returns the addresses of the host, from DNS if it is a name.
    ///
    /// # Errors
    /// The name cannot be resolved.
    pub(crate) async fn resolve(&self) -> Result<Vec<SocketAddr>, LookupError> {
        let lookup = tokio::net::lookup_host((self.bare_host(), self.port()));
        let found = tokio::time::timeout(LOOKUP_TIMEOUT, lookup)
            .await
            .map_err(|_| LookupError("the DNS lookup timed out".to_owned()))?
            .map_err(|error| LookupError(error.to_string()))?;
        Ok(found.collect())
    }

    /// Returns where `peer` reaches a local listener with this URL: `0.0.0.0` and `[::]` are replaced by this host's
    /// address on the route there. `None` if there is no route, or a private address would go to a public peer.
    pub(crate) fn as_seen_from(&self, peer: IpAddr) -> Option<Self> {
        let Some(any) = self.address().filter(IpAddr::is_unspecified) else {
            return Some(self.clone());
        };
        let peer = peer.to_canonical();
        // A listener on `[::]` accepts IPv4 as well.
        let any = if peer.is_ipv4() {
            Ipv4Addr::UNSPECIFIED.into()
        } else {
            any
        };
        // Connecting a UDP socket selects the route and sends nothing.
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect((peer, self.port())).ok()?;
        let own = SocketAddr::new(socket.local_addr().ok()?.ip(), self.port());
        (is_public(own.ip()) || !is_public(peer)).then(|| Self(format!("http://{own}")))
    }

    /// Returns the text, without a slash at its end.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for PeerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Security: host names are refused: they could resolve to another address after the check.
fn check_host(host: &str, policy: UrlPolicy) -> Result<(), PeerUrlError> {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let address: IpAddr = bare.parse().map_err(|_| PeerUrlError::Host)?;
    let address = address.to_canonical();
    let allowed = match policy {
        UrlPolicy::Operator => true,
        UrlPolicy::AnnouncedFromLoopback => address.is_loopback(),
        UrlPolicy::Announced => is_public(address),
        UrlPolicy::AnnouncedAllowingPrivate => is_public(address) || is_private(address),
    };
    if allowed {
        Ok(())
    } else {
        Err(PeerUrlError::Host)
    }
}

/// Private ranges of IPv4 (RFC 1918) and unique local ones of IPv6 (RFC 4193).
fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(v4) => v4.is_private(),
        IpAddr::V6(v6) => v6.segments()[0] & 0xfe00 == 0xfc00,
    }
}

fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(v4) => {
            let [a, b, ..] = v4.octets();
            let is_shared = a == 100 && (64..128).contains(&b);
            let is_benchmark = a == 198 && (b == 18 || b == 19);
            !(v4.is_private()
                || v4.is_loopback()
                || v4.is_link_local()
                || v4.is_broadcast()
                || v4.is_documentation()
                || v4.is_multicast()
                || is_shared
                || is_benchmark
                || a == 0
                || a >= 240)
        }
        // Of IPv6 only the global unicast range is public.
        IpAddr::V6(v6) => v6.segments()[0] & 0xe000 == 0x2000 && v6.segments()[0] != 0x2002,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_url_is_kept_without_its_slash() {
        let url = PeerUrl::parse("http://127.0.0.1:9330/", UrlPolicy::Operator);
        assert_eq!(
            url.map(|it| it.to_string()).as_deref(),
            Ok("http://127.0.0.1:9330")
        );
        assert!(PeerUrl::parse("http://node-2:9330", UrlPolicy::Operator).is_ok());
    }

    #[test]
    fn a_name_that_grows_past_the_limit_in_ascii_is_refused() {
        let name = "\u{449}.".repeat((MAX_URL - 20) / 3);
        let text = format!("http://{name}a:80");
        assert!(text.len() <= MAX_URL);
        let refused = PeerUrl::parse(&text, UrlPolicy::Operator);
        assert_eq!(refused, Err(PeerUrlError::Form));
    }

    #[test]
    fn p17_other_schemes_and_parts_are_refused() {
        for text in [
            "file:///etc/passwd",
            "gopher://127.0.0.1:70",
            "https://127.0.0.1:1",
            "http://user@127.0.0.1:1",
            "http://127.0.0.1:1/admin",
            "http://127.0.0.1:1/?q",
            "http://127.0.0.1:0",
            "127.0.0.1:9330",
            "",
        ] {
            assert_eq!(
                PeerUrl::parse(text, UrlPolicy::Operator),
                Err(PeerUrlError::Form),
                "{text}"
            );
        }
    }

    #[test]
    fn p17_announced_urls_lead_to_public_addresses_only() {
        for text in [
            "http://169.254.169.254:9330",
            "http://127.0.0.1:9333",
            "http://[::1]:9333",
            "http://0.0.0.0:9330",
            "http://2130706433:9330",
            "http://0177.0.0.1:9330",
            "http://10.0.0.1:9330",
            "http://192.168.1.1:9330",
            "http://100.64.0.1:9330",
            "http://[::ffff:127.0.0.1]:9330",
            "http://[fe80::1]:9330",
            "http://[fd00::1]:9330",
            "http://rebind.example:9330",
            "http://8.8.8.8:22",
            "http://8.8.8.8:25",
            "http://8.8.8.8:1023",
        ] {
            let refused = PeerUrl::parse(text, UrlPolicy::Announced);
            assert_eq!(refused, Err(PeerUrlError::Host), "{text}");
        }
        assert!(PeerUrl::parse("http://8.8.8.8:9330", UrlPolicy::Announced).is_ok());
        assert!(PeerUrl::parse("http://8.8.8.8:1024", UrlPolicy::Announced).is_ok());
    }

    #[test]
    fn p17_private_networks_are_asked_only_where_the_operator_allows_it() {
        let parse = |text| PeerUrl::parse(text, UrlPolicy::AnnouncedAllowingPrivate);
        assert!(parse("http://10.0.0.1:9330").is_ok());
        assert!(parse("http://[fd00::1]:9330").is_ok());
        assert!(parse("http://8.8.8.8:9330").is_ok());
        for text in [
            "http://127.0.0.1:9330",
            "http://169.254.169.254:9330",
            "http://[fe80::1]:9330",
            "http://name.example:9330",
        ] {
            assert_eq!(parse(text), Err(PeerUrlError::Host), "{text}");
        }
    }

    #[test]
    fn a_host_that_is_an_address_is_known_without_a_lookup() {
        let address = |text| {
            let url = PeerUrl::parse(text, UrlPolicy::Operator).expect("a URL");
            url.address().map(|it| it.to_string())
        };
        assert_eq!(address("http://8.8.8.8:9330").as_deref(), Some("8.8.8.8"));
        assert_eq!(
            address("http://[2001:db8::1]:9330").as_deref(),
            Some("2001:db8::1")
        );
        assert_eq!(
            address("http://[::ffff:1.2.3.4]:9330").as_deref(),
            Some("1.2.3.4")
        );
        assert_eq!(address("http://node:9330"), None);
    }

    #[test]
    fn peers_on_loopback_announce_loopback_only() {
        let parse = |text| PeerUrl::parse(text, UrlPolicy::AnnouncedFromLoopback);
        assert!(parse("http://127.0.0.1:9340").is_ok());
        for text in [
            "http://10.0.0.1:9340",
            "http://8.8.8.8:9340",
            "http://169.254.169.254:9340",
            "http://127.0.0.1:22",
        ] {
            assert_eq!(parse(text), Err(PeerUrlError::Host), "{text}");
        }
    }
}
