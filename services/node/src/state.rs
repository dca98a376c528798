//! The state shared by all routes and tasks.

use std::sync::Arc;

use synod_chainspec::{ChainId, ChainSpec};
use synod_gossip::PeerNetwork;
use synod_ledger::Rules;
use synod_primitives::CompactTarget;
use synod_service::{EventLog, Shutdown, Token};
use synod_sqlite::Reader;

use crate::chain::ChainHandle;
use crate::coin_stats::CoinStatsIndex;
use crate::http::dev::DevState;
use crate::http::response_cache::ResponseCaches;
use crate::long_reads::LongReads;
use crate::mining::Templates;
use crate::monitor::Monitor;
use crate::monitor::reorganizations::Reorganizations;
use crate::peers::GossipAdapter;
use crate::read_barrier::ReadBarrier;
use crate::stake::StakeState;
use crate::tasks::validate_snapshot::SharedSnapshot;

/// The shared state; clones refer to the same one.
#[derive(Clone)]
pub struct AppState(Arc<Parts>);

/// The parts of the state.
pub struct Parts {
    /// The network.
    pub spec: ChainSpec,
    /// The id of `spec`, which is a hash of all its consensus parameters.
    pub(crate) chain_id: ChainId,
    /// The ledger's rules under `spec`.
    pub(crate) rules: Rules,
    /// The chain thread: all changes, the current tip, the mempool for reading.
    pub chain: ChainHandle,
    /// Reads blocks, headers and transactions without the chain thread.
    pub reader: Reader,
    /// The database's file.
    pub database: std::path::PathBuf,
    /// Number, sum and hash of all coins.
    pub coin_stats: CoinStatsIndex,
    /// Peers.
    pub peers: Arc<PeerNetwork<GossipAdapter>>,
    /// The events of `/v1/events`.
    pub events: EventLog,
    /// The membership changes that have been read from the chain.
    pub(crate) member_history: crate::http::members::history::SharedScan,
    /// Templates that miners work on.
    pub templates: Templates,
    /// The first extra nonce of blocks that the node mines itself; random where there is none.
    pub extra_nonce: Option<u64>,
    /// What the routes for tests have changed; `None` where they do not exist.
    pub(crate) dev: Option<DevState>,
    /// Duties of validators, and evidence against them.
    pub stake: StakeState,
    /// Blocks and finished responses that may be requested again.
    pub caches: ResponseCaches,
    /// The queues of long reads.
    pub(crate) long_reads: LongReads,
    /// The operator's token.
    pub token: Token,
    /// See [`NodeConfig::peer_key`](crate::NodeConfig::peer_key).
    pub(crate) peer_key: Option<Token>,
    /// The snapshot that the node started from, if it did.
    pub(crate) snapshot: SharedSnapshot,
    /// The state behind the warnings for the operator.
    pub(crate) monitor: Monitor,
    /// The reorganizations since the start.
    pub(crate) reorganizations: Reorganizations,
    /// Whether `spec` is closed only because the stored spec was.
    pub(crate) stays_closed: bool,
    /// The warning of a member without a payout address.
    pub(crate) payout_warning: Option<&'static str>,
    /// The longest `OP_RETURN` script that the mempool accepts.
    pub(crate) max_data_bytes: u32,
    /// The rounds behind `/v1/chain/committed`.
    pub(crate) read_barrier: ReadBarrier,
    /// Ends long polls and streams.
    pub shutdown: Shutdown,
}

impl AppState {
    /// Shares the parts.
    #[must_use]
    pub fn new(parts: Parts) -> Self {
        Self(Arc::new(parts))
    }
}

impl std::ops::Deref for AppState {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

impl Parts {
    /// Returns the easiest target of the network.
    #[must_use]
    pub fn limit_bits(&self) -> CompactTarget {
        self.spec.consensus.engine.settings().limit_bits()
    }
}
