//! Statistics of all coins: their number, sum and MuHash3072, as Bitcoin Core's `gettxoutsetinfo
//! muhash` returns them.
//!
//! Each new block updates them once, when the tip has stayed for a while or on request, and
//! never on the chain thread, so a bulk import is not slowed down. The current state is saved as
//! `coins.digest`. The file is derived and has a checksum; without it the next start scans all
//! coins.

mod accumulator;
mod blocks;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex as SyncMutex, MutexGuard, PoisonError};

use synod_ledger::BlockUndo;
use synod_primitives::{Block, BlockHash, Height};
use synod_sqlite::{Reader, StoreError};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use crate::atomic_file::AtomicFile;
use accumulator::{Accumulator, ENCODED_SIZE};
use blocks::{corrupt, load_block, load_stale, with_undo};

/// The last blocks whose statistics are kept, so that nodes with different tips can be compared.
pub const MAX_RECENT_BLOCKS: usize = 1_000;
/// The file's name in the data directory.
pub const COIN_STATS_FILE: &str = "coins.digest";
/// The most coins that are scanned without a client's request.
const MAX_COINS_TO_SCAN_EAGERLY: u64 = 10_000;

/// The most blocks that are processed together, and the bytes after which no further one is added.
const MAX_BLOCKS_PER_STEP: u32 = 256;
const MAX_BYTES_PER_STEP: usize = 4 << 20;

/// Statistics of all coins at a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CoinStats {
    /// The block's height.
    pub height: Height,
    /// The block.
    pub hash: BlockHash,
    /// The number of coins.
    pub coins: u64,
    /// Their sum in satoshis.
    pub total_sat: u64,
    /// Their MuHash3072.
    pub muhash: [u8; 32],
}

/// Computes the statistics and keeps those of recent blocks.
pub struct CoinStatsIndex {
    reader: Reader,
    file: AtomicFile,
    /// The statistics at the last processed block; locked by the task that updates them.
    accumulator: Mutex<Option<Accumulator>>,
    cache: SyncMutex<BTreeMap<Height, CachedStats>>,
}

/// The statistics at a block of the active chain.
#[derive(Clone)]
struct CachedStats {
    at: Accumulator,
    /// The final hash, which takes milliseconds to compute; `None` until it is needed.
    muhash: Option<[u8; 32]>,
}

impl CoinStats {
    fn new(at: &Accumulator, muhash: [u8; 32]) -> Self {
        Self {
            height: at.height,
            hash: at.hash,
            coins: at.coins,
            total_sat: at.total_sat,
            muhash,
        }
    }
}

impl CoinStatsIndex {
    /// Makes an empty index; `directory` is the data directory.
    #[must_use]
    pub fn new(reader: Reader, directory: &Path) -> Self {
        Self {
            reader,
            file: AtomicFile::new(directory, COIN_STATS_FILE),
            accumulator: Mutex::new(None),
            cache: SyncMutex::default(),
        }
    }

    /// Returns the statistics at the published tip, although the database may be ahead of it or on another branch.
    ///
    /// # Errors
    /// The store failed or is damaged.
    pub async fn at_tip(&self, tip: (Height, BlockHash)) -> Result<CoinStats, StoreError> {
        if let Some(stats) = self.cached(tip).await? {
            return Ok(stats);
        }
        let reached = self.sync(tip.0).await?;
        if let Some(stats) = self.cached(tip).await? {
            return Ok(stats);
        }
        let at = self.walk(reached, tip).await?;
        off_runtime(move || Ok(CoinStats::new(&at, at.muhash.clone().finalize()))).await
    }

    /// Moves a state to a block of any branch.
    async fn walk(
        &self,
        mut at: Accumulator,
        mut target: (Height, BlockHash),
    ) -> Result<Accumulator, StoreError> {
        let mut branch = Vec::new();
        while at.hash != target.1 {
            if at.height >= target.0 {
                let (block, undo) = load_block(&self.reader, at.hash).await?;
                at = off_runtime(move || at.disconnect(&block, &undo).map(|()| at)).await?;
            } else {
                branch.push(target.1);
                target = self.parent(target).await?;
            }
        }
        for hash in branch.into_iter().rev() {
            let (block, undo) = load_block(&self.reader, hash).await?;
            at = off_runtime(move || at.connect(&block, &undo).map(|()| at)).await?;
        }
        Ok(at)
    }

    async fn parent(
        &self,
        (height, hash): (Height, BlockHash),
    ) -> Result<(Height, BlockHash), StoreError> {
        let header = self.reader.header(hash).await?.header;
        Ok((
            height.previous().unwrap_or_default(),
            header.previous_block_hash,
        ))
    }

    /// Returns the statistics at a block of the chain that ends at `tip`; `None` if it is not one of the last
    /// [`MAX_RECENT_BLOCKS`] that this node processed.
    ///
    /// # Errors
    /// The store failed or is damaged.
    pub async fn at_height(
        &self,
        height: Height,
        tip: (Height, BlockHash),
    ) -> Result<Option<CoinStats>, StoreError> {
        let stats = self.at_tip(tip).await?;
        if height >= tip.0 {
            return Ok((height == tip.0).then_some(stats));
        }
        let active = self.reader.active_hash(height).await?;
        let mut ancestor = tip;
        while ancestor.0 > height && self.reader.active_hash(ancestor.0).await? != Some(ancestor.1)
        {
            ancestor = self.parent(ancestor).await?;
        }
        match (ancestor.0 == height).then_some(ancestor.1).or(active) {
            Some(hash) => self.cached((height, hash)).await,
            None => Ok(None),
        }
    }

    /// Updates the statistics up to a height if that is cheap: from the saved state, or when there are few coins.
    ///
    /// # Errors
    /// The store failed or is damaged.
    pub async fn sync_if_cheap(&self, until: Height) -> Result<(), StoreError> {
        let mut accumulator = self.accumulator.lock().await;
        if accumulator.is_none() {
            *accumulator = self.load().await?;
        }
        if accumulator.is_some() || self.reader.status().await?.coins <= MAX_COINS_TO_SCAN_EAGERLY {
            self.sync_from(&mut accumulator, until).await?;
        }
        Ok(())
    }

    /// Saves the current state, so that the next start need not scan all coins.
    ///
    /// # Errors
    /// The disk is full or fails.
    pub async fn save(&self) -> std::io::Result<()> {
        let bytes = self
            .accumulator
            .lock()
            .await
            .as_ref()
            .map(Accumulator::encode);
        let Some(bytes) = bytes else { return Ok(()) };
        let file = self.file.clone();
        let saving = spawn_blocking(move || file.write(&bytes));
        saving.await.unwrap_or_else(|error| Err(error.into()))
    }

    async fn sync(&self, until: Height) -> Result<Accumulator, StoreError> {
        let mut accumulator = self.accumulator.lock().await;
        if accumulator.is_none() {
            *accumulator = self.load().await?;
        }
        self.sync_from(&mut accumulator, until).await
    }

    /// Reads the saved state; `None` if its block is no longer known.
    async fn load(&self) -> Result<Option<Accumulator>, StoreError> {
        let file = self.file.clone();
        let bytes = spawn_blocking(move || file.read(ENCODED_SIZE as u64)).await;
        let saved = match bytes {
            Ok(Ok(Some(bytes))) => Accumulator::decode(&bytes),
            _ => return Ok(None),
        };
        let Ok(saved) = saved else {
            tracing::warn!("{COIN_STATS_FILE} is damaged or of another version, and ignored");
            return Ok(None);
        };
        let header = self.reader.find_header(saved.hash).await?;
        Ok(header.filter(|it| it.height == saved.height).map(|_| saved))
    }

    /// Disconnects and connects blocks until the state is on the active chain, at `until` or above, or at its tip.
    ///
    /// Correctness: an error leaves no state, so the next update starts from the saved one.
    async fn sync_from(
        &self,
        accumulator: &mut Option<Accumulator>,
        until: Height,
    ) -> Result<Accumulator, StoreError> {
        let reached = self.advance(accumulator, until).await;
        if reached.is_err() {
            *accumulator = None;
        }
        reached
    }

    /// Correctness: each step is stored, so a request that is dropped loses no progress.
    async fn advance(
        &self,
        accumulator: &mut Option<Accumulator>,
        until: Height,
    ) -> Result<Accumulator, StoreError> {
        // The blocks between may be pruned; the coins table is never below those.
        let pruned_below = self.reader.pruned_below().await?;
        let known = accumulator.clone();
        let mut at = match known.filter(|at| at.height.next() >= pruned_below) {
            Some(at) => at,
            None => Accumulator::scan(&self.reader).await?,
        };
        self.restart_at(&at);
        let mut has_rescanned = false;
        loop {
            *accumulator = Some(at.clone());
            if self.reader.active_hash(at.height).await? != Some(at.hash) {
                at = match self.rewind(at).await {
                    // The abandoned branch may be pruned or damaged, and the coins table may have left it.
                    Err(StoreError::Corrupt { .. }) if !has_rescanned => {
                        has_rescanned = true;
                        Accumulator::scan(&self.reader).await?
                    }
                    rewound => rewound?,
                };
                self.restart_at(&at);
                continue;
            }
            if at.height >= until {
                break;
            }
            let count = (until.0 - at.height.0).min(MAX_BLOCKS_PER_STEP);
            let blocks = self
                .reader
                .active_blocks(at.height.next(), count, MAX_BYTES_PER_STEP);
            let blocks = with_undo(&self.reader, blocks.await?).await?;
            let Some((first, _)) = blocks.first() else {
                break;
            };
            // A reorganization may have come between the two reads.
            if first.header().previous_block_hash == at.hash {
                let states = off_runtime(move || connect_all(at, &blocks)).await?;
                states.iter().for_each(|it| self.remember(it));
                at = states.into_iter().next_back().expect("one for each block");
            }
        }
        Ok(at)
    }

    /// Disconnects one step of the blocks that have left the active chain.
    async fn rewind(&self, mut at: Accumulator) -> Result<Accumulator, StoreError> {
        let blocks = load_stale(&self.reader, at.hash).await?;
        off_runtime(move || {
            for (block, undo) in &blocks {
                at.disconnect(block, undo)?;
            }
            Ok(at)
        })
        .await
    }

    /// Remembers a state and forgets those above it, which would otherwise displace it from a full cache.
    fn restart_at(&self, at: &Accumulator) {
        self.cache().retain(|height, _| *height <= at.height);
        self.remember(at);
    }

    fn cache(&self) -> MutexGuard<'_, BTreeMap<Height, CachedStats>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn remember(&self, at: &Accumulator) {
        let mut cached = self.cache();
        if cached
            .get(&at.height)
            .is_some_and(|it| it.at.hash == at.hash)
        {
            return;
        }
        let entry = CachedStats {
            at: at.clone(),
            muhash: None,
        };
        cached.insert(at.height, entry);
        while cached.len() > MAX_RECENT_BLOCKS {
            cached.pop_first();
        }
    }

    /// Returns the statistics at a block if they are kept; the first call computes their final
    /// hash.
    async fn cached(
        &self,
        (height, hash): (Height, BlockHash),
    ) -> Result<Option<CoinStats>, StoreError> {
        let cached = self.cache().get(&height).cloned();
        let Some(mut cached) = cached.filter(|it| it.at.hash == hash) else {
            return Ok(None);
        };
        if cached.muhash.is_none() {
            let fraction = cached.at.muhash.clone();
            let finalizing = spawn_blocking(move || fraction.finalize()).await;
            cached.muhash = Some(finalizing.map_err(|error| corrupt("state", &hash, &error))?);
            if let Some(it) = self.cache().get_mut(&height)
                && it.at.hash == hash
            {
                it.muhash = cached.muhash;
            }
        }
        Ok(cached.muhash.map(|it| CoinStats::new(&cached.at, it)))
    }
}

/// Connects blocks; returns the state after each.
fn connect_all(
    mut at: Accumulator,
    blocks: &[(Block, BlockUndo)],
) -> Result<Vec<Accumulator>, StoreError> {
    let mut states = Vec::with_capacity(blocks.len());
    for (block, undo) in blocks {
        at.connect(block, undo)?;
        states.push(at.clone());
    }
    Ok(states)
}

/// Works on another thread than those that handle requests: a full block takes tens of
/// milliseconds.
async fn off_runtime<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    let working = spawn_blocking(work).await;
    working.map_err(|error| corrupt("state", &"coin statistics", &error))?
}
