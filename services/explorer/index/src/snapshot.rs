//! Consistent reads: one state of the index together with the matching mempool view.
//!
//! Correctness: the writer stages the next view before it commits the blocks that the view belongs to, and publishes it
//! afterwards. A reader takes the view whose tip its own database transaction sees, so blocks and mempool always match.
//! A reader that the writer overtakes in between retries, after a few attempts while commits are held off.

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::{Notify, RwLock, watch};
use tokio::time::timeout;

use crate::feed::{Feed, FeedEntry};
use crate::pool::PoolView;
use crate::pool::sample::Peak;
use crate::store::{MempoolPoint, Reader, Store, StoreError, Tip, WriteTx};

/// How often a reader tries beside the writer before it makes the writer wait.
const FREE_TRIES: usize = 4;
/// How long a reader waits for this explorer to take over what another one wrote.
const ADOPTION: Duration = Duration::from_secs(5);

/// Why there is no snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// Not even the first block is there yet.
    #[error("the index is empty: the explorer is waiting for its node")]
    Empty,
    /// Another explorer has written blocks that this one has not taken over, or blocks that the database lost are still missing.
    #[error("this explorer is catching up with a change of its shared index; try again")]
    Behind,
    /// The index ends at a block that the writer did not put there.
    #[error("the index was changed by another program")]
    Foreign,
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The views that readers may need right now.
#[derive(Clone, Debug)]
struct Views {
    previous: Arc<PoolView>,
    settled: Arc<PoolView>,
    staged: Option<Arc<PoolView>>,
}

/// Where readers get their snapshots from and the writer puts its views.
#[derive(Clone, Debug)]
pub struct Snapshots {
    store: Store,
    views: Arc<ArcSwap<Views>>,
    /// Locked while the settled view is replaced, so that it always ends at that view.
    feed: Arc<Mutex<Feed>>,
    peak: Arc<Mutex<Peak>>,
    /// Held by the writer while it commits, and by readers that it has overtaken too often.
    commit: Arc<RwLock<()>>,
    /// The number of the newest view.
    newest: Arc<watch::Sender<u64>>,
    /// Distinguishes this run of the service from all others, of whatever index.
    run: u64,
    /// A reader has found blocks that another explorer wrote.
    overtaken: Arc<Notify>,
    /// The database has lost blocks that readers saw, and they are not indexed again yet.
    is_suspended: Arc<AtomicBool>,
}

/// One consistent state. Every response comes from one of these.
#[derive(Debug)]
pub struct Snapshot {
    /// The last block.
    pub tip: Tip,
    /// The mempool on top of it.
    pub pool: Arc<PoolView>,
    /// Reads the index as it was at that block.
    pub reader: Reader,
    /// Names what is shown: another one whenever the chain or the mempool changes.
    pub state: String,
}

impl Snapshots {
    /// Starts with an empty mempool on no tip.
    pub fn new(store: Store) -> Self {
        let view = Arc::new(PoolView::default());
        let views = Views {
            previous: view.clone(),
            settled: view,
            staged: None,
        };
        Self {
            store,
            views: Arc::new(ArcSwap::from_pointee(views)),
            feed: Arc::default(),
            peak: Arc::default(),
            commit: Arc::default(),
            newest: Arc::default(),
            // Every hasher of the standard library has random keys.
            run: RandomState::new().hash_one("run"),
            overtaken: Arc::default(),
            is_suspended: Arc::default(),
        }
    }

    /// Returns the same source for the explorer's own tasks, which never wait for a request.
    pub fn for_tasks(&self) -> Self {
        Self {
            store: self.store.for_tasks(),
            ..self.clone()
        }
    }

    /// Names what readers see now; `None` while the index is empty.
    pub fn state(&self) -> Option<String> {
        let pool = self.pool();
        pool.tip.map(|_| self.state_at(pool.sequence))
    }

    /// Returns the state token of the view with a sequence number.
    pub fn state_at(&self, sequence: u64) -> String {
        format!("{:016x}-{sequence}", self.run)
    }

    /// Returns the changes after a state, oldest first; `None` if the state is unknown or too old.
    pub fn feed_after(&self, state: &str) -> Option<Vec<Arc<FeedEntry>>> {
        let sequence: u64 = state.split_once('-')?.1.parse().ok()?;
        // Readers can see a staged view just before it is settled.
        let views = self.views.load();
        let newest = views.staged.as_ref().unwrap_or(&views.settled).sequence;
        if sequence > newest || self.state_at(sequence) != state {
            return None;
        }
        self.feed().after(sequence)
    }

    pub(crate) fn feed(&self) -> MutexGuard<'_, Feed> {
        self.feed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn peak(&self) -> MutexGuard<'_, Peak> {
        self.peak.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores the mempool's peak, and then starts a new one. Only the writer calls it, so no view is missed in between.
    pub(crate) fn flush_peak(
        &self,
        store: impl FnOnce(&Peak) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let ended = self.peak().clone();
        store(&ended)?;
        let mut next = Peak::default();
        next.observe(&self.pool());
        *self.peak() = next;
        Ok(())
    }

    /// Returns what the stored mempool history lacks: the peak since its last sample, and the current state.
    pub fn recent_mempool_points(&self) -> [MempoolPoint; 2] {
        self.peak().points(&self.pool())
    }

    /// Watches for changes of what readers see.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }

    /// The newest settled view, for what needs no index.
    pub fn pool(&self) -> Arc<PoolView> {
        self.views.load().settled.clone()
    }

    /// Takes a snapshot.
    ///
    /// # Errors
    /// An empty index, or a database that fails.
    pub async fn take(&self) -> Result<Snapshot, SnapshotError> {
        let oldest = self.pool().sequence;
        let (tip, mut reader) = self.store.begin_at_tip().await?;
        let tip = tip.ok_or(SnapshotError::Empty)?;
        if let Some(pool) = self.view_at(tip, oldest) {
            return Ok(self.snapshot(tip, pool, reader));
        }
        for _ in 1..FREE_TRIES {
            if let Some((tip, pool)) = self.look(&mut reader).await? {
                return Ok(self.snapshot(tip, pool, reader));
            }
        }
        if self.store.is_shared() {
            let adopted = timeout(ADOPTION, self.wait_adopted(reader)).await;
            return adopted.map_err(|_| SnapshotError::Behind)?;
        }
        // Correctness: nothing is committed while this is held, so the index ends where the settled
        // view does. Who waits for it is served in turn.
        let _still = self.commit.read().await;
        let found = self.look(&mut reader).await?;
        let (tip, pool) = found.ok_or(SnapshotError::Foreign)?;
        Ok(self.snapshot(tip, pool, reader))
    }

    /// Waits until the view has followed what other explorers wrote.
    async fn wait_adopted(&self, mut reader: Reader) -> Result<Snapshot, SnapshotError> {
        let mut changes = self.changes();
        loop {
            changes.borrow_and_update();
            if let Some((tip, pool)) = self.look(&mut reader).await? {
                return Ok(self.snapshot(tip, pool, reader));
            }
            self.recheck();
            changes.changed().await.map_err(|_| SnapshotError::Behind)?;
        }
    }

    /// Makes the writer compare its state with the database.
    pub fn recheck(&self) {
        self.overtaken.notify_one();
    }

    /// Makes readers wait until [`Self::resume`], so that none sees the chain go backwards.
    pub(crate) fn suspend(&self) {
        self.is_suspended.store(true, Ordering::SeqCst);
    }

    /// Lets readers continue.
    pub(crate) fn resume(&self) {
        if self.is_suspended.swap(false, Ordering::SeqCst) {
            self.newest.send_modify(|_| {});
        }
    }

    /// Returns whether other explorers write to the same index.
    pub(crate) fn is_shared(&self) -> bool {
        self.store.is_shared()
    }

    /// Returns when a reader has found what another explorer wrote.
    pub(crate) async fn overtaken(&self) {
        self.overtaken.notified().await;
    }

    /// Restarts a reader, and looks for the view that belongs to what it sees.
    async fn look(
        &self,
        reader: &mut Reader,
    ) -> Result<Option<(Tip, Arc<PoolView>)>, SnapshotError> {
        let oldest = self.pool().sequence;
        reader.restart().await?;
        let tip = reader.tip().await?.ok_or(SnapshotError::Empty)?;
        Ok(self.view_at(tip, oldest).map(|pool| (tip, pool)))
    }

    fn snapshot(&self, tip: Tip, pool: Arc<PoolView>, reader: Reader) -> Snapshot {
        Snapshot {
            tip,
            state: self.state_at(pool.sequence),
            pool,
            reader,
        }
    }

    /// Finds the view of a tip. `oldest` is the number of the view that was settled before the reader began.
    ///
    /// Correctness: only a database that has lost its last commit shows the tip of an older view.
    fn view_at(&self, tip: Tip, oldest: u64) -> Option<Arc<PoolView>> {
        let views = self.views.load();
        if self.is_suspended.load(Ordering::SeqCst) {
            return None;
        }
        let candidates = [
            Some(&views.settled),
            views.staged.as_ref(),
            Some(&views.previous),
        ];
        candidates
            .into_iter()
            .flatten()
            .find(|view| view.tip == Some(tip) && view.sequence >= oldest)
            .cloned()
    }

    /// Replaces the view while the tip stays.
    pub(crate) fn publish(&self, view: Arc<PoolView>) {
        let views = self.views.load();
        let previous = views.previous.clone();
        self.show(Views {
            previous,
            settled: view,
            staged: None,
        });
    }

    /// Shows the view of a tip that another explorer has committed.
    pub(crate) fn adopt(&self, view: PoolView) {
        self.stage(Arc::new(view));
        self.settle(true);
    }

    fn show(&self, views: Views) {
        let newest = views.settled.sequence;
        self.peak().observe(&views.settled);
        let mut feed = self.feed();
        feed.append(&self.pool(), &views.settled);
        self.views.store(Arc::new(views));
        drop(feed);
        self.newest
            .send_if_modified(|known| std::mem::replace(known, newest) != newest);
    }

    /// Shows the view of a tip together with the commit of its blocks, on a thread that may block.
    ///
    /// # Errors
    /// The commit failed; the view is forgotten then.
    pub(crate) fn commit(&self, view: PoolView, tx: WriteTx<'_>) -> Result<(), StoreError> {
        let _alone = self.commit.blocking_write();
        self.stage(Arc::new(view));
        let committed = tx.commit();
        self.settle(committed.is_ok());
        committed
    }

    fn stage(&self, view: Arc<PoolView>) {
        let views = Views::clone(&self.views.load());
        self.views.store(Arc::new(Views {
            staged: Some(view),
            ..views
        }));
    }

    /// Makes the staged view the newest one after the commit, or forgets it when that failed.
    fn settle(&self, committed: bool) {
        let views = Views::clone(&self.views.load());
        let next = match (committed, views.staged) {
            (true, Some(staged)) => Views {
                previous: views.settled,
                settled: staged,
                staged: None,
            },
            _ => Views {
                staged: None,
                ..views
            },
        };
        self.show(next);
    }

    /// Puts the view on the tip that the index is found at, at the start.
    pub(crate) fn start_at(&self, tip: Option<Tip>, final_height: Option<u32>) {
        let mut view = PoolView::at(tip);
        view.final_height = final_height;
        self.publish(Arc::new(view));
    }

    /// Closes the readers' connections.
    pub async fn close(&self) {
        self.store.close().await;
    }
}
