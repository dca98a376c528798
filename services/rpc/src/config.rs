//! What the service needs to run.

use std::path::PathBuf;
use std::time::Duration;

use synod_api::wallet::journal::HandoverRequest;
use synod_api::{ControlClient, NodeClient, WalletClient};
use synod_service::Shutdown;
use synod_service::config::HttpSettings;

use crate::{Credential, FixedFeeRates, IpNet, Notifier, WalletSettings, ZmqEndpoint, ZmqState};

/// Bitcoin Core's RPC port in regtest.
pub const RPC_PORT: u16 = 18443;
/// Bitcoin Core's P2P port in regtest.
pub const PEER_PORT: u16 = 18444;
/// The name and version in `subversion`, from which clients choose their calls.
pub const USER_AGENT: &str = "Satoshi:28.1.0";
/// Bitcoin Core's default for `-rpcservertimeout`.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// What [`run`](crate::run) needs. Each client carries its service's token.
#[derive(Debug)]
pub struct Config {
    /// The node. The methods that mine or set the clock need its `/dev` routes.
    pub node: NodeClient,
    /// The wallet service; without it the wallet methods are not found.
    pub wallet: Option<WalletClient>,
    /// Whether the wallet service is asked at startup for its loaded wallets.
    pub may_have_wallets: bool,
    /// The requests of a wallet service in this process that attaches accounts on demand.
    pub handovers: Option<tokio::sync::mpsc::Receiver<HandoverRequest>>,
    /// The defaults of the wallet methods.
    pub wallet_settings: WalletSettings,
    /// The rates of `settxfee`; a clone from an earlier run continues them.
    pub fixed_fee_rates: FixedFeeRates,
    /// The command that runs when a wallet's transaction is new, or enters or leaves the chain.
    pub wallet_notifier: Option<Notifier>,
    /// The control API of `synod up`, which sets the clock of all nodes, and seals blocks where the engine
    /// has no proof of work.
    pub control: Option<ControlClient>,
    /// The user agent (BIP14) that `getnetworkinfo` reports.
    pub subversion: String,
    /// The accepted users, besides the cookie.
    pub credentials: Vec<Credential>,
    /// The file that holds a new cookie while the service runs.
    pub cookie_file: Option<PathBuf>,
    /// Whether Bitcoin Core's `/rest` routes are served. They need no login.
    pub serves_rest: bool,
    /// The ZMQ publishers.
    pub zmq: Vec<ZmqEndpoint>,
    /// What the ZMQ publishers keep across restarts within one process.
    pub zmq_state: ZmqState,
    /// The signal that the method `stop` fires; without it, `stop` ends this service alone.
    pub on_stop: Option<Shutdown>,
    /// The networks besides loopback whose clients may call methods; `None` for all.
    pub allowed_clients: Option<Vec<IpNet>>,
    /// How long an idle connection stays open.
    pub idle_timeout: Duration,
    /// The settings that all services have.
    pub http: HttpSettings,
}

impl Config {
    /// Serves the methods of a node, to no user yet.
    #[must_use]
    pub fn new(node: NodeClient) -> Self {
        Self {
            node,
            wallet: None,
            may_have_wallets: true,
            handovers: None,
            wallet_settings: WalletSettings::default(),
            fixed_fee_rates: FixedFeeRates::default(),
            wallet_notifier: None,
            control: None,
            subversion: format!("/{USER_AGENT}/"),
            credentials: Vec::new(),
            cookie_file: None,
            serves_rest: false,
            zmq: Vec::new(),
            zmq_state: ZmqState::default(),
            on_stop: None,
            http: HttpSettings::default(),
            allowed_clients: None,
            idle_timeout: IDLE_TIMEOUT,
        }
    }
}
