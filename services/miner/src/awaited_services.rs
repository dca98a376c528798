//! Waits until other nodes and explorers have the blocks mined by `POST /v1/mine`.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use synod_api::client::ClientOptions;
use synod_api::miner::BehindService;
use synod_api::{ClientError, ExplorerClient, HashHex, NodeClient};
use synod_service::Backoff;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The delay after the first poll; it doubles up to [`MAX_PAUSE`].
const MIN_PAUSE: Duration = Duration::from_millis(5);
/// The longest delay between two polls.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// A mined block that the nodes and explorers of `--wait-for` should have before `POST /v1/mine`
/// responds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AwaitedBlock {
    /// The id of the block's chain, if known.
    pub(crate) chain_id: Option<HashHex>,
    pub(crate) height: u32,
    pub(crate) hash: HashHex,
}

/// The services to wait for, and the timeout.
#[derive(Debug)]
pub(crate) struct AwaitedServices {
    services: Vec<Arc<AwaitedService>>,
    limit: Duration,
}

/// A node or an explorer. It counts as an explorer if it responds to the node's chain route with
/// 404.
#[derive(Debug)]
struct AwaitedService {
    node: NodeClient,
    explorer: ExplorerClient,
    is_node: OnceLock<bool>,
}

/// Why a service does not have the block.
#[derive(Debug, thiserror::Error)]
enum NotSynced {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("it is on chain {0}, not on the miner's")]
    WrongChain(HashHex),
    #[error("it is at height {0}")]
    Height(u32),
    #[error("it does not show the block")]
    NotShown,
}

impl AwaitedService {
    fn new(root: &str) -> Result<Self, ClientError> {
        let options = ClientOptions {
            connect_timeout: TIMEOUT,
            timeout: TIMEOUT,
            ..ClientOptions::default()
        };
        Ok(Self {
            node: NodeClient::with_options(root, options.clone())?,
            explorer: ExplorerClient::with_options(root, options)?,
            is_node: OnceLock::new(),
        })
    }

    /// Checks whether the service has a block. A node counts as having it if its tip is that block
    /// or higher.
    async fn check(&self, wanted: &AwaitedBlock) -> Result<(), NotSynced> {
        if self.is_node.get() == Some(&false) {
            return self.check_explorer(wanted).await;
        }
        let chain = match self.node.chain().await {
            Err(error) if error.status() == Some(404) => {
                self.check_explorer(wanted).await?;
                self.is_node.get_or_init(|| false);
                return Ok(());
            }
            response => response?,
        };
        self.is_node.get_or_init(|| true);
        if wanted.chain_id.is_some_and(|it| it != chain.chain_id) {
            return Err(NotSynced::WrongChain(chain.chain_id));
        }
        if chain.best_block_hash == wanted.hash || chain.height > wanted.height {
            Ok(())
        } else {
            Err(NotSynced::Height(chain.height))
        }
    }

    async fn check_explorer(&self, wanted: &AwaitedBlock) -> Result<(), NotSynced> {
        if self.explorer.has_block(wanted.hash).await? {
            Ok(())
        } else {
            Err(NotSynced::NotShown)
        }
    }

    /// Waits until the service has a block; after the deadline, returns why it does not.
    async fn wait_for(&self, wanted: &AwaitedBlock, until: Instant) -> Result<(), String> {
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        let mut reason = "timed out".to_owned();
        loop {
            match timeout_at(until, self.check(wanted)).await {
                Err(_) => return Err(reason),
                Ok(Ok(())) => return Ok(()),
                // A node on another chain will never get the block, so stop waiting.
                Ok(Err(other @ NotSynced::WrongChain(_))) => return Err(other.to_string()),
                Ok(Err(missing)) => reason = missing.to_string(),
            }
            let pause = backoff.next_delay();
            if Instant::now() + pause >= until {
                return Err(reason);
            }
            sleep(pause).await;
        }
    }
}

/// The longest wait for transactions to propagate between nodes.
const MEMPOOL_SYNC_LIMIT: Duration = Duration::from_secs(1);
/// The page size for reading a mempool; at most `MEMPOOL_PAGES` pages are read.
const MEMPOOL_PAGE: u32 = 1000;
const MEMPOOL_PAGES: usize = 5;

/// Returns the txids in a node's mempool, up to 5,000.
async fn mempool_txids(node: &NodeClient) -> Result<BTreeSet<HashHex>, ClientError> {
    let (mut found, mut cursor) = (BTreeSet::new(), None);
    for _ in 0..MEMPOOL_PAGES {
        let page = node
            .mempool_entries(cursor.as_deref(), MEMPOOL_PAGE)
            .await?;
        found.extend(page.items.iter().map(|entry| entry.txid));
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    Ok(found)
}

impl AwaitedServices {
    /// Waits, up to a limit, until the miner's node has the transactions that the other nodes have now.
    /// Those that it rejects never arrive, and unreachable nodes are skipped.
    pub(crate) async fn wait_for_mempools(&self, own: &NodeClient) {
        let mut wanted = BTreeSet::new();
        for other in &self.services {
            if other.is_node.get() != Some(&false) && other.node.root() != own.root() {
                wanted.extend(mempool_txids(&other.node).await.unwrap_or_default());
            }
        }
        let until = Instant::now() + MEMPOOL_SYNC_LIMIT;
        while !wanted.is_empty() && Instant::now() < until {
            match mempool_txids(own).await {
                Ok(known) => wanted.retain(|txid| !known.contains(txid)),
                Err(_) => return,
            }
            if !wanted.is_empty() {
                sleep(MIN_PAUSE).await;
            }
        }
    }

    /// Creates clients from the services' base URLs.
    pub(crate) fn new(roots: &[String], limit: Duration) -> Result<Self, ClientError> {
        let services = roots
            .iter()
            .map(|root| AwaitedService::new(root).map(Arc::new));
        Ok(Self {
            services: services.collect::<Result<_, _>>()?,
            limit,
        })
    }

    /// Waits, up to the limit, until all have a block; returns those that do not.
    pub(crate) async fn wait_for(&self, wanted: AwaitedBlock) -> Vec<BehindService> {
        let until = Instant::now() + self.limit;
        let mut waiting = JoinSet::new();
        for service in self.services.iter().cloned() {
            waiting.spawn(async move {
                let reason = service.wait_for(&wanted, until).await.err()?;
                let url = service.node.root().to_owned();
                tracing::warn!(url, reason, hash = %wanted.hash, "a service did not get the block in time");
                Some(BehindService { url, reason })
            });
        }
        let mut behind: Vec<_> = waiting.join_all().await.into_iter().flatten().collect();
        behind.sort_by(|one, other| one.url.cmp(&other.url));
        behind
    }
}
