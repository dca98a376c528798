//! What all calls share.

use std::net::SocketAddr;
use std::time::Instant;

use synod_api::{ControlClient, ExplorerClient, NodeClient, WalletClient};
use synod_service::Shutdown;

use crate::methods::FilterHeaders;
use crate::{Config, ZmqTopic};

/// The clients and settings that handlers use.
pub(crate) struct Context {
    pub(crate) node: NodeClient,
    pub(crate) wallet: Option<WalletClient>,
    pub(crate) explorer: Option<ExplorerClient>,
    pub(crate) control: Option<ControlClient>,
    /// What is published where.
    pub(crate) zmq: Vec<(ZmqTopic, SocketAddr)>,
    /// The signal that `stop` fires.
    pub(crate) on_stop: Shutdown,
    pub(crate) started: Instant,
    pub(crate) filter_headers: FilterHeaders,
}

impl Context {
    pub(crate) fn new(config: &Config, shutdown: &Shutdown) -> std::io::Result<Self> {
        let mut zmq = Vec::new();
        for endpoint in &config.zmq {
            let address = endpoint.listener.local_addr()?;
            zmq.extend(endpoint.topics.iter().map(|topic| (*topic, address)));
        }
        Ok(Self {
            node: config.node.clone(),
            wallet: config.wallet.clone(),
            explorer: config.explorer.clone(),
            control: config.control.clone(),
            zmq,
            on_stop: config.on_stop.as_ref().unwrap_or(shutdown).clone(),
            started: Instant::now(),
            filter_headers: FilterHeaders::default(),
        })
    }
}
