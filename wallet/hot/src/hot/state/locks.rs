//! The two locks of a wallet. Each is a mutex within the process and a lock file between processes.
//!
//! The *turn* is held from coin selection to the result of the broadcast. The *state lock* is held while the wallet is read or
//! changed, and never during a request to the explorer. An operation that needs both takes the turn first.
//!
//! A wait for another process fails after [`lock::TIMEOUT`], except in [`reads`].

mod recent;

use std::{
    fs::File,
    io,
    marker::PhantomData,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use futures_util::future::BoxFuture;
use synod_service::atomic_file::{lock, private};
use synod_wallet_core::{
    bitcoin::OutPoint,
    wallet::{ChangeSet, Conflicts, Wallet},
};
use tokio::{
    sync::{MutexGuard, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};

pub use self::recent::RecentWallet;
use crate::{
    hot::{Extent, HotError, HotWallet, funds::coins::CoinOrder, load},
    reads,
    store::Status,
};

/// How long the settled history stays in memory after its last use.
const KEEP_HISTORY: Duration = Duration::from_secs(600);

/// The wallet in memory.
#[derive(Debug)]
pub(in crate::hot) struct State {
    /// Changes that must be stored go through [`LockedWallet::edit`].
    wallet: RecentWallet,
    /// The revision of the database that the wallet reflects.
    pub(in crate::hot) revision: i64,
    /// Set from a change in memory until its commit. If the operation fails, panics or is dropped in between, the next operation
    /// reloads the wallet.
    is_dirty: bool,
    /// The revision at which the reserved coins were read. Reservations change only together with the revision.
    held_revision: Option<i64>,
    /// When an operation last needed the whole history.
    history_used_at: Option<Instant>,
    /// The height at which the wallet was last examined for a new checkpoint.
    pub(in crate::hot) examined_height: Option<u32>,
    pub(in crate::hot) coin_order: CoinOrder,
}

impl State {
    pub(in crate::hot) fn new(wallet: Wallet, revision: i64) -> Self {
        Self {
            wallet: RecentWallet(wallet),
            revision,
            is_dirty: false,
            held_revision: None,
            history_used_at: None,
            examined_height: None,
            coin_order: CoinOrder::default(),
        }
    }
}

/// What a lock shows of the wallet in memory: a [`Wallet`] or a [`RecentWallet`].
pub(in crate::hot) trait View: Send + Sync {
    fn of(state: &State) -> &Self;
    fn of_mut(state: &mut State) -> &mut Self;
}

impl View for Wallet {
    fn of(state: &State) -> &Self {
        &state.wallet.0
    }

    fn of_mut(state: &mut State) -> &mut Self {
        &mut state.wallet.0
    }
}

impl View for RecentWallet {
    fn of(state: &State) -> &Self {
        &state.wallet
    }

    fn of_mut(state: &mut State) -> &mut Self {
        &mut state.wallet
    }
}

/// A wallet that no other operation can use meanwhile.
pub(in crate::hot) struct LockedWallet<'a, V = Wallet> {
    /// `None` in a read while another process holds the wallet.
    _file: Option<File>,
    view: PhantomData<V>,
    pub(in crate::hot) state: MutexGuard<'a, State>,
    /// Whether a payment was a draft, unsent or tracked when the lock was taken.
    pub(in crate::hot) has_open_payments: bool,
    /// Whether a draft had expired when the lock was taken.
    pub(in crate::hot) has_expired_draft: bool,
    /// The height of the stored checkpoint when the lock was taken.
    pub(in crate::hot) checkpoint_height: Option<u32>,
}

impl<V: View> LockedWallet<'_, V> {
    pub(in crate::hot) fn wallet(&self) -> &V {
        V::of(&self.state)
    }

    pub(in crate::hot) fn recent(&self) -> &RecentWallet {
        &self.state.wallet
    }

    /// Returns the wallet for a change that is not stored.
    pub(in crate::hot) fn in_memory(&mut self) -> &mut V {
        V::of_mut(&mut self.state)
    }

    /// Takes the changes to be committed, with the payments that they replace.
    pub(in crate::hot) fn take_changes(&mut self) -> (Option<ChangeSet>, Conflicts) {
        self.state.is_dirty = true;
        let wallet = &mut self.state.wallet.0;
        (wallet.take_changes(), wallet.take_conflicts())
    }

    /// Returns the wallet for a change, which is discarded unless [`Self::committed`] follows.
    pub(in crate::hot) fn edit(&mut self) -> &mut V {
        self.state.is_dirty = true;
        self.in_memory()
    }

    /// Returns whether a payment may have to be released, looked up or delivered.
    pub(in crate::hot) fn has_payment_work(&self) -> bool {
        self.has_open_payments || !self.state.wallet.undelivered().is_empty()
    }

    /// Adds the coins that the last commit has reserved to those in memory, so that the next lock need not read all reservations.
    /// That commit must have released none.
    pub(in crate::hot) fn reserved(&mut self, coins: &[OutPoint]) {
        if self.state.held_revision == Some(self.state.revision - 1) {
            self.state.wallet.0.hold(coins);
            self.state.held_revision = Some(self.state.revision);
        }
    }

    /// Keeps unconfirmed coins from being selected while this lock is held.
    pub(in crate::hot) fn hold_unconfirmed(&mut self) {
        self.state.wallet.0.hold_unconfirmed();
        self.state.held_revision = None;
    }

    /// Records that the database has all changes; `revision` is `None` if there was nothing to write.
    pub(in crate::hot) fn committed(&mut self, revision: Option<i64>) {
        // A dropped operation of another process can still commit after releasing the lock. The revision has then risen by more
        // than one; keeping the old number makes the next lock reload the wallet.
        if revision == Some(self.state.revision + 1) {
            self.state.revision += 1;
        }
        self.state.is_dirty = false;
    }
}

/// The exclusive right to select coins and to broadcast.
pub(in crate::hot) struct Turn<'a> {
    _file: File,
    _guard: MutexGuard<'a, ()>,
    _heartbeat: JoinSet<()>,
}

/// Shows the processes that wait for a lock file that its holder runs, as during a slow broadcast, until the result is dropped.
fn heartbeat(path: PathBuf) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(async move {
        loop {
            sleep(lock::TIMEOUT / 4).await;
            // Without it, they only give up earlier.
            let _ = File::open(&path).and_then(|it| {
                it.set_modified(it.metadata()?.modified()? + Duration::from_secs(1))
            });
        }
    });
    tasks
}

impl HotWallet {
    /// Locks the wallet with its whole history.
    pub(in crate::hot) fn lock(&self) -> BoxFuture<'_, Result<LockedWallet<'_>, HotError>> {
        self.lock_with(Extent::Complete)
    }

    /// Locks the wallet for an operation that needs no settled transactions.
    pub(in crate::hot) fn lock_recent(
        &self,
    ) -> BoxFuture<'_, Result<LockedWallet<'_, RecentWallet>, HotError>> {
        self.lock_as(Extent::Recent)
    }

    /// Locks the wallet for an operation that checks by itself whether it needs more history: a sync, an order or a recall.
    pub(in crate::hot) fn lock_with(
        &self,
        needed: Extent,
    ) -> BoxFuture<'_, Result<LockedWallet<'_>, HotError>> {
        self.lock_as(needed)
    }

    fn lock_as<V: View + 'static>(
        &self,
        needed: Extent,
    ) -> BoxFuture<'_, Result<LockedWallet<'_, V>, HotError>> {
        Box::pin(async move {
            let mut state = self.state.lock().await;
            let file = match lock_file(&self.lock_path).await {
                Err(error) if error.is_held() && reads::go_unlocked() => None,
                locked => Some(locked?),
            };
            let Status {
                revision,
                checkpoint_height,
                has_reservations,
                has_open_payments,
                has_expired_draft,
            } = self.store.status().await?;
            let used_at = match needed {
                Extent::Complete => Some(Instant::now()),
                Extent::Recent => state
                    .history_used_at
                    .filter(|at| at.elapsed() < KEEP_HISTORY),
            };
            let (extent, base) = match used_at {
                Some(_) => (Extent::Complete, None),
                None => (Extent::Recent, checkpoint_height),
            };
            if state.is_dirty
                || revision != state.revision
                || base != state.wallet.checkpoint_height()
            {
                let mut wallet = load(&self.store, &self.descriptors, extent).await?;
                wallet.inherit_mempool(&state.wallet.0);
                wallet.inherit_foreign_costs(&state.wallet.0);
                wallet.inherit_used_change(&state.wallet.0);
                *state = State::new(wallet, revision);
            }
            state.history_used_at = used_at;
            if state.held_revision != Some(revision) {
                let reserved = if has_reservations {
                    self.store.reserved().await?
                } else {
                    Vec::new()
                };
                state
                    .wallet
                    .0
                    .set_held(reserved.into_iter().map(|(coin, _)| coin));
                state.held_revision = Some(revision);
            }
            Ok(LockedWallet {
                _file: file,
                state,
                view: PhantomData,
                has_open_payments,
                has_expired_draft,
                checkpoint_height,
            })
        })
    }

    /// Waits for the turn. Callers in one process get it in the order of their arrival.
    pub(in crate::hot) async fn turn(&self) -> Result<Turn<'_>, HotError> {
        let guard = self.turn.lock().await;
        Ok(Turn {
            _file: lock_file(&self.turn_path()).await?,
            _guard: guard,
            _heartbeat: heartbeat(self.turn_path()),
        })
    }

    /// Waits for the spends of this process that have the turn or wait for it.
    pub async fn wait_for_spends(&self) {
        drop(self.turn.lock().await);
    }

    /// Takes the turn if it is free.
    pub(in crate::hot) fn try_turn(&self) -> Result<Option<Turn<'_>>, HotError> {
        let Ok(guard) = self.turn.try_lock() else {
            return Ok(None);
        };
        let file = private::open_or_create(&self.turn_path()).map_err(HotError::Lock)?;
        Ok(file.try_lock().is_ok().then(|| Turn {
            _file: file,
            _guard: guard,
            _heartbeat: heartbeat(self.turn_path()),
        }))
    }

    /// Waits until no other process holds the wallet's locks, or is in the middle of a write.
    ///
    /// # Errors
    /// One that [`HotError::is_held`] after the timeout; when the database fails.
    pub async fn check_free(&self) -> Result<(), HotError> {
        let state = async {
            let _guard = self.state.lock().await;
            wait_until_free(&self.lock_path).await
        };
        let turn = async {
            // A spend of this process reports the wait itself.
            match self.turn.try_lock() {
                Ok(_guard) => wait_until_free(&self.turn_path()).await,
                Err(_) => Ok(()),
            }
        };
        let (state, turn, store) = tokio::join!(state, turn, self.store.check_free());
        state.and(turn).and(store.map_err(HotError::from))
    }

    /// Waits until the state lock of a wallet is free, without opening the wallet.
    ///
    /// # Errors
    /// One that [`HotError::is_held`] after the timeout.
    pub async fn wait_for_lock(directory: &Path, name: &str) -> Result<(), HotError> {
        wait_until_free(&lock_path(directory, name)).await
    }

    /// Returns the lock file of the turn. It has this name because earlier releases lock it for writes of records.
    fn turn_path(&self) -> PathBuf {
        self.lock_path
            .with_file_name(format!(".{}.records.lock", self.name))
    }
}

impl HotError {
    /// Returns whether another process holds the wallet, and the wait for it has timed out.
    pub fn is_held(&self) -> bool {
        self.code() == "wallet-held"
    }
}

/// Returns the file of a wallet's state lock.
pub(in crate::hot) fn lock_path(directory: &Path, name: &str) -> PathBuf {
    directory.join(format!(".{name}.sqlite.lock"))
}

/// Takes a lock file.
pub(in crate::hot) async fn lock_file(path: &Path) -> Result<File, HotError> {
    let locked = async {
        let file = take(private::open_or_create(path)?, path).await?;
        // Another program may have renamed or deleted the wallet while this one waited.
        match file.metadata()?.nlink() {
            0 => Err(io::ErrorKind::NotFound.into()),
            _ => Ok(file),
        }
    };
    locked.await.map_err(HotError::Lock)
}

async fn wait_until_free(path: &Path) -> Result<(), HotError> {
    match File::open(path) {
        Ok(file) => take(file, path).await.map(drop).map_err(HotError::Lock),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(HotError::Lock(error)),
    }
}

/// As [`lock::take`], without blocking the thread.
async fn take(file: File, path: &Path) -> io::Result<File> {
    if lock::try_take(&file)? {
        return Ok(file);
    }
    let (sender, mut receiver) = oneshot::channel();
    let pending = lock::request(file, path, move |locked| drop(sender.send(locked)))?;
    loop {
        if let Ok(locked) = timeout(pending.remaining()?, &mut receiver).await {
            return locked.map_err(io::Error::other)?;
        }
    }
}
