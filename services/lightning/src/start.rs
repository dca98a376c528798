//! Makes the library's node and starts it, behind the relay and the publisher.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use ldk_node::bitcoin::Network;
use ldk_node::bitcoin::secp256k1::PublicKey;
use ldk_node::config::{Config, EsploraSyncConfig};
use ldk_node::{Builder, Node, NodeError};
use synod_api::client::SERVICE_USER_AGENT;
use synod_service::{DataDir, Shutdown};
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::sleep;

use crate::config::Settings;
use crate::keys::Seed;
use crate::log::LibraryLog;
use crate::relay::Relay;
use crate::store::WitnessedStore;

/// The wait before the explorer is asked again.
const EXPLORER_PAUSE: Duration = Duration::from_millis(200);
/// The connections of other nodes that wait to be accepted.
const BACKLOG: u32 = 128;

/// Makes the node of a data directory, which does not do anything yet. It will listen at `inner`, and take `publisher` for
/// its explorer.
///
/// # Errors
/// A setting is wrong, or the files cannot be read.
pub(crate) fn build(
    settings: &Settings,
    data: &DataDir,
    store: Arc<WitnessedStore>,
    inner: SocketAddr,
    publisher: SocketAddr,
) -> Result<Node> {
    let seed = Seed::load_or_create(data.path())?;
    let trusted = settings.trusted_peers.iter().map(|it| {
        let key: Result<PublicKey, _> = it.parse();
        key.with_context(|| format!("the trusted node {it} is not a public key"))
    });
    let mut builder = Builder::from_config(Config {
        network: Network::Regtest,
        storage_dir_path: data.path().to_string_lossy().into_owned(),
        trusted_peers_0conf: trusted.collect::<Result<_>>()?,
        listening_addresses: Some(vec![inner.into()]),
        announcement_addresses: Some(vec![settings.peer_listen.into()]),
        ..Config::default()
    });
    // The service itself says when to look at the chain.
    let sync = EsploraSyncConfig {
        background_sync_config: None,
    };
    let headers = [("user-agent".to_owned(), SERVICE_USER_AGENT.to_owned())];
    builder
        .set_entropy_seed_bytes(seed.0)
        .set_chain_source_esplora_with_headers(
            format!("http://{publisher}"),
            headers.into(),
            Some(sync),
        )
        .set_gossip_source_p2p()
        .set_custom_logger(Arc::new(LibraryLog(Arc::clone(&store))))
        .set_node_alias(settings.alias.clone())
        .map_err(|error| anyhow!("{error}"))?;
    builder
        .build_with_store(store)
        .map_err(|error| anyhow!("the node cannot be opened: {error}"))
}

/// Takes the port at which other nodes will connect; they are refused until [`start`].
///
/// # Errors
/// It is taken.
pub(crate) fn take_peer_port(address: SocketAddr) -> Result<TcpSocket> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    socket.set_reuseaddr(true)?;
    socket.bind(address).map_err(|_| {
        anyhow!(
            "cannot listen for other nodes on {address}; choose another port with --peer-listen"
        )
    })?;
    Ok(socket)
}

/// Starts the node as soon as the explorer answers, and lets other nodes connect at `outer`; false when a stop was asked for
/// before. `reserved` keeps the library's port free until then.
///
/// # Errors
/// A port is taken.
pub(crate) async fn start(
    node: &Arc<Node>,
    relay: &Relay,
    outer: TcpSocket,
    mut reserved: TcpListener,
    shutdown: &Shutdown,
) -> Result<bool> {
    let inner = reserved.local_addr()?;
    let mut has_waited = false;
    loop {
        drop(reserved);
        if try_start(Arc::clone(node)).await? {
            tracing::debug!(%inner, "the library listens behind the relay");
            let listener = outer.listen(BACKLOG).context("the port for other nodes")?;
            tokio::spawn(relay.clone().admit(listener, inner));
            return Ok(true);
        }
        reserved = TcpListener::bind(inner)
            .await
            .context("the library's port")?;
        if !std::mem::replace(&mut has_waited, true) {
            tracing::warn!("waiting for the explorer");
        }
        tokio::select! {
            () = sleep(EXPLORER_PAUSE) => {}
            () = shutdown.stopping() => return Ok(false),
        }
    }
}

/// Starts the node; false when the explorer does not answer.
async fn try_start(node: Arc<Node>) -> Result<bool> {
    match tokio::task::spawn_blocking(move || node.start()).await? {
        Ok(()) => Ok(true),
        Err(
            NodeError::FeerateEstimationUpdateFailed | NodeError::FeerateEstimationUpdateTimeout,
        ) => Ok(false),
        Err(error) => Err(anyhow!("cannot start the node: {error}")),
    }
}
