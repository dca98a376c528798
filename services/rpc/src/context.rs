//! What all calls share.

use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use bitcoin::bip158::FilterHeader;
use quick_cache::sync::Cache;
use synod_api::{ControlClient, HashHex, NodeClient, WalletClient};
use synod_service::{Shutdown, Turns};
use tokio::sync::watch;

use crate::wallet::OpenWallets;
use crate::{Config, FixedFeeRates, IpNet, Notifier, WalletSettings, ZmqTopic};

/// The most blocks in each cache; at the limit, the least used are evicted.
const MAX_CACHED_BLOCKS: usize = 100_000;
/// The longest wait of a long read for its turn; it is below the 30 seconds after which many clients give up.
const MAX_WAIT: Duration = Duration::from_secs(20);
/// The most bytes of a block or a transaction whose conversion is not worth a switch to another thread.
pub(crate) const MAX_INLINE_BYTES: usize = 8 << 10;
/// The same for JSON that is only parsed or written.
pub(crate) const MAX_INLINE_JSON_BYTES: usize = 64 << 10;
/// The same for headers or mempool entries.
pub(crate) const MAX_INLINE_ITEMS: usize = 32;

/// The clients and settings that handlers use.
pub(crate) struct Context {
    pub(crate) node: NodeClient,
    pub(crate) wallet: Option<WalletClient>,
    pub(crate) wallet_settings: WalletSettings,
    pub(crate) fixed_fee_rates: FixedFeeRates,
    pub(crate) wallet_notifier: Option<Notifier>,
    pub(crate) open_wallets: tokio::sync::Mutex<OpenWallets>,
    pub(crate) control: Option<ControlClient>,
    /// What is published where.
    pub(crate) zmq: Vec<(ZmqTopic, SocketAddr)>,
    /// The id of the last of the node's events that ZMQ has handled.
    pub(crate) zmq_position: watch::Sender<u64>,
    /// Each running `scantxoutset` holds a receiver; a message aborts them.
    pub(crate) scans: watch::Sender<()>,
    pub(crate) subversion: String,
    /// The signal that `stop` fires.
    pub(crate) on_stop: Shutdown,
    pub(crate) started: Instant,
    /// The BIP157 filter header of a block.
    pub(crate) filter_headers: Cache<HashHex, FilterHeader>,
    /// The number of transactions up to a block.
    pub(crate) transaction_counts: Cache<HashHex, u64>,
    /// The queue of reads with a large result.
    pub(crate) conversions: Turns,
    /// The queue of reads that fill these caches. Those that wait then find what the first has computed.
    pub(crate) walks: Turns,
    allowed_clients: Option<Vec<IpNet>>,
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
            wallet_settings: config.wallet_settings.clone(),
            fixed_fee_rates: config.fixed_fee_rates.clone(),
            wallet_notifier: config.wallet_notifier.clone(),
            open_wallets: tokio::sync::Mutex::default(),
            control: config.control.clone(),
            zmq,
            zmq_position: watch::Sender::new(0),
            scans: watch::Sender::new(()),
            subversion: config.subversion.clone(),
            on_stop: config.on_stop.as_ref().unwrap_or(shutdown).clone(),
            started: Instant::now(),
            filter_headers: Cache::new(MAX_CACHED_BLOCKS),
            transaction_counts: Cache::new(MAX_CACHED_BLOCKS),
            conversions: Turns::on_half_the_cores(MAX_WAIT),
            walks: Turns::new(1, MAX_WAIT),
            allowed_clients: config.allowed_clients.clone(),
        })
    }

    /// Returns whether a client's address may call methods, as `-rpcallowip` decides in Core.
    pub(crate) fn allows(&self, client: IpAddr) -> bool {
        let (client, allowed) = (client.to_canonical(), self.allowed_clients.as_ref());
        client.is_loopback() || allowed.is_none_or(|all| all.iter().any(|it| it.contains(&client)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_and_the_allowed_networks_may_call() {
        let mut config = Config::new(NodeClient::new("http://127.0.0.1:1").expect("a URL"));
        config.allowed_clients = Some(vec!["172.16.0.0/12".parse().expect("a network")]);
        let context = Context::new(&config, &Shutdown::new()).expect("a context");
        let clients = [
            "::1",
            "172.31.0.1",
            "::ffff:172.16.0.1",
            "172.32.0.1",
            "fd00::1",
        ];
        let allowed = clients.map(|it| context.allows(it.parse().expect(it)));
        assert_eq!(allowed, [true, true, true, false, false]);
    }
}
