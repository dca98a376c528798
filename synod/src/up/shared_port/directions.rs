//! What `synod up --listen` prints for the users of other machines.

use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};

use synod_api::endpoints::AllEndpoints;

use crate::up::options::args::UpArgs;
use crate::up::ports::listeners::port_of;

/// The warning of each start with `--listen`.
pub(in crate::up) const WARNING: &str = "--listen is for trusted networks: traffic is not encrypted, and every visitor can \
     take the faucet's coins and make blocks; docs/remote.md has the details";

/// Returns the URLs of the shared port and, with `--accept-peers`, the commands that join; nothing without `--listen`.
pub(in crate::up) fn directions(all: &AllEndpoints, args: &UpArgs) -> String {
    let port = all.compat.shared_url.as_deref().and_then(port_of);
    let Some((listen, port)) = args.listen.zip(port) else {
        return String::new();
    };
    let urls = Vec::from_iter(
        addresses(listen.ip()).map(|it| format!("http://{}", SocketAddr::new(it, port))),
    );
    let (url, mut out) = (&urls[0], String::new());
    // Writing to a string does not fail.
    let _ = writeln!(out, "The network is shared at {}\n", urls.join(" or "));
    if !args.accept_peers {
        return out;
    }
    let _ = writeln!(out, "To join it with a node of your own, run there:\n");
    let _ = writeln!(out, "  curl -fsS -o network.toml {url}/control/v1/spec");
    let _ = writeln!(
        out,
        "  synod-node run --network network.toml --data node --peer {url} &"
    );
    if all.services.miner.is_some() {
        let _ = writeln!(out, "  synod-wallet create rewards");
        let _ = writeln!(
            out,
            "  synod-miner --data miner --payout \"$(synod-wallet -w rewards --offline address new)\""
        );
    }
    out + "\n"
}

/// Lists the addresses at which others may reach a listener; at least one.
fn addresses(listen: IpAddr) -> impl Iterator<Item = IpAddr> {
    let mut found = Vec::new();
    if listen.is_unspecified() {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default().into_iter();
        let usable =
            interfaces.filter(|it| it.is_oper_up() && !it.is_loopback() && !it.is_link_local());
        found.extend(
            usable
                .map(|it| it.ip())
                .filter(|it| it.is_ipv4() || listen.is_ipv6()),
        );
    }
    if found.is_empty() {
        found.push(super::from_here(SocketAddr::new(listen, 0)).ip());
    }
    found.into_iter()
}
