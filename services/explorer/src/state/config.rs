//! The settings of the service.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use synod_api::NodeClient;
use synod_api::node::Retarget;
use synod_explorer_index::names::Names;
use synod_service::auth::TokenError;
use synod_service::upstreams::Nodes;
use synod_service::{AccessPolicy, Limits, RequestFaults, Token};
use tokio::sync::watch;

use super::console::Console;
use super::faucet::Faucet;
use super::handle::ExplorerHandle;

/// The name of the token's file in the data directory.
pub const TOKEN_FILE: &str = "token";

/// What an explorer needs to run.
#[derive(Clone, Debug)]
pub struct ExplorerConfig {
    /// The base URLs of the nodes to follow, such as `http://127.0.0.1:9330`, separated by commas.
    pub node_url: String,
    /// The nodes to use instead, for a caller that moves the explorer between them.
    pub pool: Option<Nodes>,
    /// Whether fee estimates are reused for a second; otherwise each request is passed to the node.
    pub caches_fees: bool,
    /// The data directory; the index is `explorer.sqlite` in it unless a database is named.
    pub data: PathBuf,
    /// A PostgreSQL connection string for the index. Several explorers may share the database.
    pub database: Option<String>,
    /// Further nodes whose tips the page of forks shows.
    pub other_nodes: Vec<String>,
    /// The followed node with its token, so that the Network page can list its peers with their tips.
    pub peers_source: Option<NodeClient>,
    /// The network that the Network page operates; `None` unless it is run by `synod up`.
    pub console: Option<Arc<Console>>,
    /// The root of a Lightning node whose public graph is shown. It may be set after the start, since such a node needs
    /// the explorer first; until then the network has no channels.
    pub lightning: Arc<OnceLock<String>>,
    /// Whether visitors may give names and have blocks mined; `None` to allow it where only programs of
    /// this machine reach the explorer.
    pub is_editable: Option<bool>,
    /// Replaces the token of [`TOKEN_FILE`]. With it, local visitors are not editors by default.
    pub token: Option<Token>,
    /// True to empty the index and begin again.
    pub reindex: bool,
    /// Whether a new index file gets small pages, with which an empty block writes less.
    pub has_small_pages: bool,
    /// Who pays requests for coins; `None` for an explorer without a faucet.
    pub faucet: Option<Arc<dyn Faucet>>,
    /// The difficulty adjustment schedule; `None` to read it from the node.
    pub retarget: Option<Retarget>,
    /// The data directory of `synod up` that the explorer belongs to.
    pub instance: Option<crate::instance::NetworkInstance>,
    /// Names that pages show beside addresses, transactions and keys.
    pub names: Arc<Names>,
    /// Which hosts and origins are accepted.
    pub access: AccessPolicy,
    /// Limits of each listener.
    pub limits: Limits,
    /// How long a read waits for the node's newest event, and then for the index to reach it.
    pub catch_up_timeout: Duration,
    /// The most keys that the scan of a wallet derives. One that needs more reports that it is incomplete.
    pub max_scan_keys: usize,
    /// True to accept connections to the bare Esplora API only once the index has reached the node's tip.
    pub esplora_waits_for_index: bool,
    /// The same for the main listener.
    pub main_waits_for_index: bool,
    /// The settings of the Electrum listener.
    pub electrum: ElectrumConfig,
    /// Reads the clock of the process, if the node shares it; otherwise the node is asked for the time.
    pub process_clock: Option<fn() -> synod_api::node::DevClock>,
    /// Kept by a program that restarts the service within its process.
    pub handle: ExplorerHandle,
    /// The requests that a test makes fail; only under `synod up --test`.
    pub faults: Option<RequestFaults>,
}

/// Enough for 2,700 open pages: see [`Limits::max_visitors`].
const MAX_CONNECTIONS: usize = 8192;
/// API requests handled at once: many, so that a burst waits for the index and is not refused.
const MAX_REQUESTS: usize = 1024;
/// How long a read waits for the node, and then for the index.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// Enough for the largest gap limit on the eight branches of an extended public key.
const MAX_SCAN_KEYS: usize = 100_000;

impl ExplorerConfig {
    /// Returns the token that webhooks need. Unless one is configured, it is read from the data directory, or made there.
    pub(crate) fn token(&self) -> Result<Token, TokenError> {
        let stored = || Token::load_or_create(&self.data.join(TOKEN_FILE));
        self.token.clone().map_or_else(stored, Ok)
    }

    pub(crate) fn nodes(&self) -> Result<Nodes, synod_api::ClientError> {
        self.pool.clone().map_or_else(
            || Nodes::parse(&self.node_url).map(Nodes::avoiding_future_tips),
            Ok,
        )
    }

    /// The settings for a node and a data directory, everything else as usual.
    #[must_use]
    pub fn new(node_url: impl Into<String>, data: impl Into<PathBuf>) -> Self {
        Self {
            node_url: node_url.into(),
            pool: None,
            caches_fees: true,
            data: data.into(),
            database: None,
            other_nodes: Vec::new(),
            peers_source: None,
            console: None,
            lightning: Arc::default(),
            is_editable: None,
            token: None,
            reindex: false,
            has_small_pages: false,
            faucet: None,
            retarget: None,
            instance: None,
            names: Arc::default(),
            access: AccessPolicy::default(),
            limits: Limits {
                max_connections: MAX_CONNECTIONS,
                max_requests: MAX_REQUESTS,
                ..Limits::default()
            },
            catch_up_timeout: CATCH_UP_TIMEOUT,
            max_scan_keys: MAX_SCAN_KEYS,
            esplora_waits_for_index: false,
            main_waits_for_index: false,
            electrum: ElectrumConfig::default(),
            process_clock: None,
            handle: ExplorerHandle::default(),
            faults: None,
        }
    }
}

/// The settings of the Electrum listener.
#[derive(Clone, Debug)]
pub struct ElectrumConfig {
    /// Open connections; a further one gets an error and is closed.
    pub max_sessions: usize,
    /// Script subscriptions of one session; a further one is refused.
    pub max_subscriptions: usize,
    /// Requests in one batch; a larger batch is refused as a whole.
    pub max_batch: usize,
    /// Bytes of one line; a longer one ends the session.
    pub max_line_bytes: usize,
    /// Bytes of a batch's response after which its remaining requests are refused.
    pub max_batch_response_bytes: usize,
    /// Confirmed transactions of one script; a longer history is refused.
    pub max_history: usize,
    /// How long a session may send nothing before it is closed.
    pub idle_timeout: Duration,
    /// Each change makes the sessions that subscribed to headers send the tip again.
    pub repeat_tip: watch::Sender<()>,
}

impl Default for ElectrumConfig {
    fn default() -> Self {
        Self {
            max_sessions: 256,
            max_subscriptions: 20_000,
            max_batch: 1000,
            max_line_bytes: 2 * 1024 * 1024,
            max_batch_response_bytes: 16 * 1024 * 1024,
            max_history: 100_000,
            idle_timeout: Duration::from_secs(3600),
            repeat_tip: watch::Sender::default(),
        }
    }
}
