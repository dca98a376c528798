//! Brings a wallet up to date: from the change feed, or with a sync where that has a gap.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use futures_util::future::BoxFuture;
use synod_wallet_core::wallet::{ChainChange, LOOKAHEAD, WalletError};
use synod_wallet_hot::{
    Restore,
    explorer::Explorer,
    finality::Finality,
    hot::{FeedStatus, HotError, ScanExtent, SyncScope},
    reads,
};

use super::{OpenWallet, WalletsError};

/// With an explorer that does not notify of changes, a wallet that was synced this recently is not synced
/// again before it is read.
pub const SYNC_AGE: Duration = Duration::from_millis(200);
/// After a longer pause between two refreshes, the explorer is asked when the new deposits arrived.
const MAX_UNDATED_PAUSE: Duration = Duration::from_secs(20);

/// How far an open wallet is synced. A flag is cleared before its work begins, so a dropped request leaves it to the next.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    /// When the last complete refresh began.
    refreshed_at: Option<Instant>,
    /// Whether the feed suffices. After opening it does not: the files may have been replaced meanwhile.
    is_following: bool,
    /// Whether payments were delivered and events published since the last change.
    is_finished: bool,
    /// The revision of the database before that. A rejected payment or the command line changes it without the feed.
    revision: i64,
}

impl OpenWallet {
    /// Applies all that the node had accepted before this call, and publishes its events. A read of a wallet that another
    /// process holds goes on without that.
    ///
    /// # Errors
    /// When a request to the explorer fails.
    pub fn refresh<'a>(
        &'a self,
        explorer: &'a Explorer,
    ) -> BoxFuture<'a, Result<(), WalletsError>> {
        Box::pin(async move {
            match reads::locking(self.catch_up(explorer)).await {
                Err(error) if error.is_held() && reads::go_unlocked() => Ok(()),
                result => self.unless_closed(result),
            }
        })
    }

    /// Turns an error into "not found" if the wallet was unloaded, renamed or deleted meanwhile.
    ///
    /// Correctness: a 404 tells the client that this call paid nothing, so this must not follow a step that stores a payment.
    pub(crate) fn unless_closed<T>(
        &self,
        result: Result<T, WalletsError>,
    ) -> Result<T, WalletsError> {
        match result {
            Err(_) if self.closed.is_stopping() => {
                Err(WalletsError::NotFound(self.hot.name().to_owned()))
            }
            result => result,
        }
    }

    async fn catch_up(&self, explorer: &Explorer) -> Result<(), WalletsError> {
        let requested = Instant::now();
        let mut state = self.synced.lock().await;
        if self.needs_sync.swap(false, Ordering::Relaxed) {
            (state.refreshed_at, state.is_finished) = (None, false);
        }
        // Callers that have waited together share one refresh.
        if state
            .refreshed_at
            .is_some_and(|at| at > requested || (explorer.is_plain() && at.elapsed() < SYNC_AGE))
        {
            return Ok(());
        }
        let began = Instant::now();
        let after_pause = match state.refreshed_at {
            Some(at) if at.elapsed() <= MAX_UNDATED_PAUSE => None,
            _ => Some(self.hot.syncer().start().await?),
        };
        let status = match self.follow_feed(explorer, &mut state).await? {
            Some(status) => status,
            None => {
                *state = SyncState::default();
                self.sync(explorer).await?;
                state.is_following = true;
                self.hot.syncer().feed_status().await?
            }
        };
        if let Some(start) = after_pause {
            self.hot.syncer().date_arrivals(explorer, &start).await?;
        }
        if !state.is_finished || state.revision != status.revision || status.has_expired_draft {
            (state.is_finished, state.revision) = (false, status.revision);
            let finished = match status.is_finished {
                true => Ok(true),
                false => self.hot.syncer().finish(explorer).await,
            };
            self.backlog.note_sync(status.has_payment_work);
            let is_delivered = finished?;
            state.is_finished = self.announce_changes(Some(explorer)).await && is_delivered;
        }
        state.refreshed_at = Some(began);
        Ok(())
    }

    /// Waits for a refresh or scan that runs, and returns whether the last one was completed.
    pub(super) async fn is_refreshed(&self) -> bool {
        self.synced.lock().await.refreshed_at.is_some()
    }

    /// Makes refreshes wait until the guard is dropped.
    ///
    /// Correctness: a sync that joined a full scan would start at the genesis block, and drop the blocks found so far.
    pub(super) async fn begin_scan(&self) -> tokio::sync::MutexGuard<'_, SyncState> {
        let mut state = self.synced.lock().await;
        *state = SyncState::default();
        state
    }

    /// Scans a wallet that was recovered from its seed words.
    pub(super) async fn scan_recovered(&self, explorer: &Explorer) -> Result<(), HotError> {
        let _scanning = self.begin_scan().await;
        synod_wallet_hot::recovery::scan(explorer, &self.hot).await
    }

    /// Reads the history of all addresses again, until `gap` in a row are unused, or the default number.
    pub(crate) async fn rescan(
        &self,
        explorer: &Explorer,
        gap: Option<u32>,
    ) -> Result<ScanExtent, WalletsError> {
        let state = self.begin_scan().await;
        let gap = self.hot.choose_gap_limit(explorer, gap).await?;
        self.hot
            .syncer()
            .sync_scripts(explorer, SyncScope::Everything(gap))
            .await?;
        let extent = self.hot.scan_extent(gap).await?;
        drop(state);
        self.refresh(explorer).await?;
        Ok(extent)
    }

    /// Syncs a wallet that has no position in the feed yet, so that no payment to a new address is missed, or whose keys may have
    /// a history. The sync is given up unless the explorer responds, because addresses are also given out while it is down.
    pub(crate) async fn join_feed(&self, explorer: &Explorer, restore: Restore) {
        const QUICK: Duration = Duration::from_millis(500);
        const TIMEOUT: Duration = Duration::from_millis(1500);
        let is_down = async {
            tokio::time::sleep(QUICK).await;
            if let Ok(Ok(_)) = tokio::time::timeout(TIMEOUT, explorer.height()).await {
                std::future::pending::<()>().await;
            }
        };
        if restore == Restore::Watching
            || (!explorer.is_plain() && self.feed.position(self.hot.name()).await.is_none())
        {
            tokio::select! {
                _ = self.refresh(explorer) => {}
                () = is_down => {}
            }
        }
    }

    /// Applies the feed's changes; returns `None` if the wallet still needs a sync.
    async fn follow_feed(
        &self,
        explorer: &Explorer,
        state: &mut SyncState,
    ) -> Result<Option<FeedStatus>, HotError> {
        let mut status = self.hot.syncer().feed_status().await?;
        let unverified = status.unverified.clone();
        // The second pass checks the scripts that payments of the first one brought into the lookahead.
        for is_first in [true, false] {
            let Some(position) = self.feed.position(self.hot.name()).await else {
                return Ok(None);
            };
            let new_scripts = status.query_new_scripts(explorer).await?;
            if !is_first && new_scripts.is_none() {
                break;
            }
            let Some(changes) = self.feed.read(explorer, &position).await? else {
                return Ok(None);
            };
            if !state.is_finished && !changes.is_empty() {
                // A dropped request may have applied a change without reporting it.
                self.announce_changes(Some(explorer)).await;
            }
            state.is_finished &= changes.is_empty();
            if !self.apply(explorer, &changes).await? {
                return Ok(None);
            }
            if let Some((asked, response)) = new_scripts
                && !self
                    .hot
                    .syncer()
                    .accept_new_scripts(&asked, response)
                    .await?
            {
                return Ok(None);
            }
            status = self.hot.syncer().feed_status().await?;
            if changes.is_empty() {
                break;
            }
        }
        // Correctness: the feed was read after these were accepted, so the mempool may have lost one that it did not report.
        let is_verified = status.unverified.is_disjoint(&unverified);
        Ok((state.is_following && is_verified).then_some(status))
    }

    /// Applies changes and publishes the events of each; returns `false` at one that the wallet does not precede.
    async fn apply(
        &self,
        explorer: &Explorer,
        mut changes: &[Arc<ChainChange>],
    ) -> Result<bool, HotError> {
        while !changes.is_empty() {
            let count = self
                .hot
                .syncer()
                .apply_changes(changes, self.is_observed())
                .await?;
            let Some(last) = changes[..count].last() else {
                return Ok(false);
            };
            self.feed.set_position(self.hot.name(), &last.state).await;
            self.set_final_height(last.final_height).await?;
            self.announce_changes(Some(explorer)).await;
            changes = &changes[count..];
        }
        Ok(true)
    }

    /// Stores a final height before an event can report it, so that no later sync takes that event back.
    async fn set_final_height(&self, height: Option<u32>) -> Result<(), HotError> {
        if height.is_some() {
            let reported = Finality {
                is_supported: None,
                height,
            };
            self.hot.accept_finality(reported).await?;
        }
        self.reporter.lock().await.set_final_height(height);
        Ok(())
    }

    /// Compares the wallet with the explorer's state, and continues the feed from there.
    async fn sync(&self, explorer: &Explorer) -> Result<(), HotError> {
        // Correctness: blocks that were final before the sync are on the chain that it finds.
        let final_height = if self.has_webhooks() {
            explorer.final_height().await
        } else {
            None
        };
        let reached = match self
            .hot
            .syncer()
            .sync_scripts(explorer, SyncScope::Incremental)
            .await
        {
            // A test wallet follows a reorganization of any depth, since `invalidateblock` causes them.
            Err(HotError::Wallet(WalletError::CannotConnect)) if self.is_repeatable => {
                self.hot
                    .sync(explorer, SyncScope::NewNetwork(LOOKAHEAD))
                    .await?
            }
            result => result?,
        };
        let reported = Finality {
            is_supported: None,
            height: final_height,
        };
        let verified = Box::pin(self.hot.verify_finality(reported, explorer)).await?;
        self.set_final_height(verified.height).await?;
        let Some(reached) = reached else {
            return Ok(());
        };
        if let Some(position) = self.feed.position(self.hot.name()).await
            && position != reached
            && let Some(changes) = self.feed.read(explorer, &position).await?
            && let Some(last) = changes.iter().position(|change| change.state == reached)
        {
            self.hot.syncer().record_skipped(&changes[..=last]).await?;
        }
        self.feed.set_position(self.hot.name(), &reached).await;
        Ok(())
    }
}
