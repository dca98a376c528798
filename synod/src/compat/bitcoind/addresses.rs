//! Where the program listens: for JSON-RPC, for ZMQ and for peers.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs as _};

use anyhow::{Context as _, Result, bail};
use synod_rpc::{IpNet, PEER_PORT, RPC_PORT, ZmqEndpoint, ZmqTopic, host_and_port};
use synod_service::bind;

use crate::compat::options::Options;

/// As in Core, `-rpcbind` applies only together with `-rpcallowip`.
pub(super) fn rpc_address(options: &Options) -> Result<SocketAddr> {
    let port = options.parsed("rpcport")?.unwrap_or(RPC_PORT);
    let mut given = options.list("rpcbind");
    given.retain(|_| !options.list("rpcallowip").is_empty());
    one_address("rpcbind", &given, port)
}

/// Returns the networks of `-rpcallowip`: each an address, alone or with a prefix length or a netmask.
pub(super) fn rpc_clients(options: &Options) -> Result<Vec<IpNet>> {
    let parse = |text: &str| match text.split_once('/') {
        None => text.parse::<IpAddr>().ok().map(IpNet::from),
        Some((address, mask)) => match mask.parse() {
            Ok(mask) => IpNet::with_netmask(address.parse().ok()?, mask).ok(),
            Err(_) => text.parse().ok(),
        },
    };
    let network = |text| {
        parse(text).with_context(|| format!("Invalid -rpcallowip subnet specification: {text}"))
    };
    options
        .list("rpcallowip")
        .into_iter()
        .map(network)
        .collect()
}

/// Returns where other instances connect; without one of `-bind`, `-port` and `-listen` no port is taken.
pub(super) fn peer_address(options: &Options) -> Result<Option<SocketAddr>> {
    let mut given = options.list("bind");
    given.retain(|it| !it.ends_with("=onion"));
    let port = options.parsed("port")?;
    let is_wanted = options
        .flag("listen")
        .unwrap_or(port.is_some() || !given.is_empty());
    let address = || one_address("bind", &given, port.unwrap_or(PEER_PORT));
    is_wanted.then(address).transpose()
}

/// Binds the ZMQ publishers; topics may share an address.
pub(super) async fn bind_zmq(options: &Options) -> Result<Vec<ZmqEndpoint>> {
    let mut publishers = BTreeMap::<SocketAddr, Vec<ZmqTopic>>::new();
    for topic in ZmqTopic::ALL {
        let name = format!("zmqpub{}", topic.name());
        for url in options.list(&name) {
            let address = url
                .strip_prefix("tcp://")
                .map(|it| resolve(it, 0))
                .transpose()?;
            let address = address.filter(|it| it.port() != 0);
            let address = address.with_context(|| {
                format!("invalid value -{name}={url} (expected tcp://HOST:PORT)")
            })?;
            let topics = publishers.entry(address).or_default();
            topics.extend((!topics.contains(&topic)).then_some(topic));
        }
    }
    let mut endpoints = Vec::new();
    for (address, topics) in publishers {
        let listener = bind(address).await.context("cannot publish by ZMQ")?;
        endpoints.push(ZmqEndpoint { listener, topics });
    }
    Ok(endpoints)
}

/// Returns the one address that serves all given ones; loopback without any.
fn one_address(name: &str, given: &[&str], port: u16) -> Result<SocketAddr> {
    let mut all = given
        .iter()
        .map(|it| resolve(it, port))
        .collect::<Result<Vec<_>>>()?;
    all.sort_by_key(|it| (!it.ip().is_unspecified(), it.is_ipv6()));
    let first = all
        .first()
        .copied()
        .unwrap_or((Ipv4Addr::LOCALHOST, port).into());
    let is_served = |it: &SocketAddr| {
        let (ip, other) = (first.ip(), it.ip());
        it.port() == first.port()
            && (ip == other || ip.is_unspecified() || (ip.is_loopback() && other.is_loopback()))
    };
    if !all.iter().all(is_served) {
        bail!("Synod's bitcoind listens on one address; give -{name} once, or as 0.0.0.0");
    }
    Ok(first)
}

/// Resolves a host, preferring IPv4.
fn resolve(text: &str, default_port: u16) -> Result<SocketAddr> {
    let (host, port) = host_and_port(text, default_port)?;
    let found = (if host == "*" { "0.0.0.0" } else { host }, port).to_socket_addrs();
    let found = found
        .ok()
        .and_then(|all| all.min_by_key(SocketAddr::is_ipv6));
    found.with_context(|| format!("cannot resolve the address {text}"))
}
