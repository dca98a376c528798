//! Opening a data directory: the store, the node core on top of it, and the chain thread.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread::JoinHandle;

use anyhow::{Context, Result, anyhow};
use synod_api::HashHex;
use synod_chainspec::{ChainSpec, genesis_block};
use synod_gossip::Members;
use synod_mempool::{FeeRate, Policy};
use synod_node_core::{ChainSettings, Node, Settings, StorageError};
use synod_service::{EventLog, ServiceFuture, Token, bind_option};
use synod_sqlite::{Identity, Maintenance, Options, Reader, SqliteStorage, Store};
use tokio::net::TcpListener;

use super::checkpoints;
use crate::chain::{ChainHandle, EventReceiver, Running, spawn};
use crate::clock;
use crate::config::{DevControl, NodeConfig};
use crate::events;
use crate::mempool_store::{MempoolJournal, MempoolStore, dropped};
use crate::monitor::reorganizations::Reorganizations;
use crate::peers::admission;
use crate::stake::{self, StakeChannels};
use crate::tools::network;

/// The most events kept for clients that resume the stream.
const MAX_EVENTS: usize = 10_000;
/// The database's page size where commits are many and small: in permissioned networks, and under `synod up`.
const SMALL_PAGE_SIZE: u32 = 4 << 10;
/// The name of the operator's token in the data directory.
pub const TOKEN_FILE: &str = "token";

/// An opened node that does not serve yet.
pub struct OpenedNode {
    pub(super) spec: ChainSpec,
    /// Whether `spec` is closed only because the stored spec was.
    pub(super) stays_closed: bool,
    pub(super) reorganizations: Reorganizations,
    pub(super) chain: ChainHandle,
    pub(super) chain_events: EventReceiver,
    pub(super) chain_thread: JoinHandle<Result<(), StorageError>>,
    pub(super) stake: StakeChannels,
    pub(super) event_log: EventLog,
    /// Transactions that were announced to clients and that the restored mempool may still hold.
    pub(super) announced_mempool: BTreeSet<HashHex>,
    pub(super) mempool_store: MempoolStore,
    pub(super) reader: Reader,
    pub(super) maintenance: Maintenance,
    pub(super) token: Token,
    pub(super) members: Option<Arc<Members>>,
    pub(super) peer_listener: Option<TcpListener>,
}

impl OpenedNode {
    /// Returns the operator's token.
    #[must_use]
    pub fn token(&self) -> &Token {
        &self.token
    }

    /// Notifies subscribers that the data directory was replaced by an earlier copy.
    pub fn announce_revert(&self) {
        self.event_log.announce_revert();
    }

    /// Returns the chain handle, for programs that run the node in their own process.
    #[must_use]
    pub fn chain(&self) -> &ChainHandle {
        &self.chain
    }
}

/// Binds the port for peers, opens the data directory, restores the mempool and starts the chain thread.
///
/// # Errors
/// The port is taken, or the directory is in use, of another network, damaged, or cannot be used.
pub fn open(config: &NodeConfig) -> ServiceFuture<'_, Result<OpenedNode>> {
    Box::pin(open_all(config))
}

async fn open_all(config: &NodeConfig) -> Result<OpenedNode> {
    let mut spec = config.spec()?;
    if !synod_sqlite::has_database(&config.data) {
        spec.consensus.engine.settings().check_new_chain()?;
    }
    let peer_listener = match config.peer_listen {
        Some(address) => Some(
            bind_option("--peer-listen", address)
                .await
                .context("cannot listen for peers")?,
        ),
        None => None,
    };
    let begins_closing = admission::begins_closing(config, &spec).await;
    let stated = spec.closed;
    let (mut node, reader, maintenance) = open_with(config, &mut spec, unmapped()).await?;
    // Correctness: this may generate the key that `member_duties` reads.
    let members = admission::open_members(config, &spec, &node, begins_closing)?.map(Arc::new);
    if let Some(version) = config.block_version {
        node.set_block_version(version);
    }
    let reorganizations = Reorganizations::new(&spec);
    // Clients get the events of the time before the start from `report_missed_blocks`.
    for event in node.take_events() {
        reorganizations.observe(&event);
    }
    let (event_log, past) =
        EventLog::open(&config.data, MAX_EVENTS).context("opening the event log")?;
    let announced_mempool =
        events::report_missed_blocks(&event_log, &past, &reader, node.view().hash).await?;
    let token = Token::load_or_create(&config.data.join(TOKEN_FILE))?;
    let evidence = reader.record(stake::EVIDENCE_RECORD).await?;
    let member = stake::member_duties(config, &spec)?;
    let mempool_journal =
        MempoolJournal::open(&config.data).context("opening the mempool journal")?;
    let mempool_store = MempoolStore::new(&config.data, mempool_journal.clone());
    let node = restore_mempool(node, mempool_store.clone(), &reader).await?;
    let (mut engine_driver, stake) = stake::connect(
        &spec,
        evidence.as_ref(),
        member,
        config.dev_control,
        clock::now_ms(),
    );
    engine_driver.membership = members.clone().map(admission::MembershipFeed::new);
    let Running {
        chain,
        events: chain_events,
        thread: chain_thread,
    } = spawn(node, clock::now, engine_driver, mempool_journal)?;
    Ok(OpenedNode {
        stays_closed: spec.closed != stated,
        reorganizations,
        spec,
        chain,
        chain_events,
        chain_thread,
        stake,
        event_log,
        announced_mempool,
        mempool_store,
        reader,
        maintenance,
        token,
        members,
        peer_listener,
    })
}

/// Restores the saved mempool.
///
/// Correctness: this ends before the chain thread starts, so no client, peer or block producer can
/// get a transaction in ahead of an acknowledged one that it conflicts with.
async fn restore_mempool(mut node: Node, store: MempoolStore, reader: &Reader) -> Result<Node> {
    let record = reader.record(dropped::RECORD).await?.unwrap_or_default();
    let restoring = move || {
        dropped::restore(&mut node, &record)?;
        store.restore(&mut node, clock::now()).map(|()| node)
    };
    let restored = tokio::task::spawn_blocking(restoring).await?;
    restored.context("restoring the mempool")
}

/// Names the network that a database of this spec belongs to.
#[must_use]
pub fn identity_of(spec: &ChainSpec) -> Identity {
    Identity {
        network: spec.name.clone(),
        chain_id: spec.chain_id().0,
        genesis: genesis_block().hash(),
    }
}

/// Opens the store and the node core on top of it.
///
/// # Errors
/// The directory is in use, of another network, damaged, or cannot be used.
pub async fn open_node(
    config: &NodeConfig,
    spec: &ChainSpec,
) -> Result<(Node, Reader, Maintenance)> {
    let options = if spec.consensus.engine.kind().is_sealed() {
        unmapped()
    } else {
        Options::default()
    };
    open_with(config, &mut spec.clone(), options).await
}

/// Returns the options of a node that serves. Mapped pages count as resident memory, once for each connection, so
/// that would grow with the file.
fn unmapped() -> Options {
    Options {
        mapped: 0,
        ..Options::default()
    }
}

async fn open_with(
    config: &NodeConfig,
    spec: &mut ChainSpec,
    mut options: Options,
) -> Result<(Node, Reader, Maintenance)> {
    options.accept_older = config.accept_older;
    if spec.consensus.engine.kind().has_members || config.dev_control != DevControl::Off {
        options.page_size = SMALL_PAGE_SIZE;
    }
    let Store {
        writer,
        reader,
        maintenance,
    } = Store::open(&config.data, &identity_of(spec), &options).await?;
    let missing_spec = network::missing_text(&reader, spec).await?;
    if !config.accept_older {
        checkpoints::check_conflicts(&reader, spec).await?;
    }
    let storage = Box::new(SqliteStorage::new(writer, reader.clone())?);
    let settings = core_settings(config, spec)?;
    let spec = spec.clone();
    let trusts_tip = config.trusts_tip();
    // Replaying blocks takes long and blocks on the store: not on a thread of the runtime.
    let node = tokio::task::spawn_blocking(move || {
        let mut node = Node::open(&spec, storage, settings, clock::now())?;
        if let Some(text) = missing_spec {
            network::save_spec(&mut node, text)?;
            network::retry_rejected(&mut node, &spec, clock::now())?;
        }
        if trusts_tip {
            node.chain_mut().trust_stored_chain();
        }
        Ok::<_, StorageError>(node)
    });
    let node = node.await.context("opening the chain")??;
    Ok((node, reader, maintenance))
}

fn core_settings(config: &NodeConfig, spec: &ChainSpec) -> Result<Settings> {
    let mut key = [0; 16];
    getrandom::fill(&mut key).map_err(|error| anyhow!("no randomness: {error}"))?;
    let key = u128::from_be_bytes(key);
    Ok(Settings {
        chain: ChainSettings {
            coins_cache_bytes: config.coins_cache_bytes,
            final_window: config.final_window,
            threads: config.thread_count(),
            hash_key: ((key >> 64) as u64, key as u64),
        },
        policy: config.policy.clone().unwrap_or_else(|| policy_of(spec)),
    })
}

fn policy_of(spec: &ChainSpec) -> Policy {
    let policy = Policy {
        max_data_carrier_bytes: Some(spec.max_data_bytes as usize),
        ..Policy::default()
    };
    match spec.min_fee_sat_kvb {
        Some(rate) => policy.with_min_fee(FeeRate::from_sat_per_kvb(rate.into())),
        None => policy,
    }
}
