//! The two locks of a wallet. Each is a mutex within the process and a lock file between processes.
//!
//! The *turn* is held from coin selection to the result of the broadcast. The *state lock* is held while the wallet is read or
//! changed, and never during a request to the explorer. An operation that needs both takes the turn first.

use std::{
    fs::File,
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use futures_util::future::BoxFuture;
use synod_service::atomic_file::private;
use synod_wallet_core::wallet::Wallet;
use tokio::sync::MutexGuard;

use super::{HotError, HotWallet, load};
use crate::store::Status;

/// The wallet in memory.
#[derive(Debug)]
pub(super) struct State {
    /// Changes that must be stored go through [`LockedWallet::edit`].
    pub(super) wallet: Wallet,
    /// The revision of the database that the wallet reflects.
    revision: i64,
    /// Set from a change in memory until its commit. If the operation fails, panics or is dropped in between, the next one
    /// loads the wallet again.
    is_dirty: bool,
    /// The revision at which the wallet's held coins were read; reservations never change without it.
    held_revision: Option<i64>,
}

impl State {
    pub(super) fn new(wallet: Wallet, revision: i64) -> Self {
        Self {
            wallet,
            revision,
            is_dirty: false,
            held_revision: None,
        }
    }
}

/// A wallet that no other operation can use meanwhile.
pub(super) struct LockedWallet<'a> {
    _file: File,
    pub(super) state: MutexGuard<'a, State>,
    /// Whether a payment was a draft, unsent or tracked when the lock was taken.
    pub(super) has_open_payments: bool,
}

impl LockedWallet<'_> {
    /// Returns the wallet for a change, which is discarded unless [`Self::committed`] follows.
    pub(super) fn edit(&mut self) -> &mut Wallet {
        self.state.is_dirty = true;
        &mut self.state.wallet
    }

    /// Records that the database has all changes; `revision` is `None` if there was nothing to write.
    pub(super) fn committed(&mut self, revision: Option<i64>) {
        // A dropped operation of another process can commit after releasing the lock. The gap then causes a reload.
        if revision == Some(self.state.revision + 1) {
            self.state.revision += 1;
        }
        self.state.is_dirty = false;
    }
}

/// The exclusive right to select coins and to broadcast.
pub(super) struct Turn<'a> {
    _file: File,
    _guard: MutexGuard<'a, ()>,
}

impl HotWallet {
    pub(super) fn lock(&self) -> BoxFuture<'_, Result<LockedWallet<'_>, HotError>> {
        Box::pin(async move {
            let mut state = self.state.lock().await;
            let file = lock_file(&self.lock_path).await?;
            let Status {
                revision,
                has_reservations,
                has_open_payments,
            } = self.store.status().await?;
            if state.is_dirty || revision != state.revision {
                let mut wallet = load(&self.store, &self.descriptors).await?;
                wallet.inherit_mempool(&state.wallet);
                wallet.inherit_foreign_costs(&state.wallet);
                *state = State::new(wallet, revision);
            }
            if state.held_revision != Some(revision) {
                let reserved = if has_reservations {
                    self.store.reserved().await?
                } else {
                    Vec::new()
                };
                state
                    .wallet
                    .set_held(reserved.into_iter().map(|(coin, _)| coin));
                state.held_revision = Some(revision);
            }
            Ok(LockedWallet {
                _file: file,
                state,
                has_open_payments,
            })
        })
    }

    /// Waits for the turn. Callers in one process get it in the order of their arrival.
    pub(super) async fn turn(&self) -> Result<Turn<'_>, HotError> {
        let guard = self.turn.lock().await;
        Ok(Turn {
            _file: lock_file(&self.turn_path()).await?,
            _guard: guard,
        })
    }

    /// Takes the turn if it is free.
    pub(super) fn try_turn(&self) -> Result<Option<Turn<'_>>, HotError> {
        let Ok(guard) = self.turn.try_lock() else {
            return Ok(None);
        };
        let file = private::open_or_create(&self.turn_path()).map_err(HotError::Lock)?;
        Ok(file.try_lock().is_ok().then_some(Turn {
            _file: file,
            _guard: guard,
        }))
    }

    /// Earlier versions lock the same file for record writes.
    fn turn_path(&self) -> PathBuf {
        self.lock_path
            .with_file_name(format!(".{}.records.lock", self.name))
    }
}

/// Takes a lock file; if another process holds it, this waits on the blocking pool.
pub(super) async fn lock_file(path: &Path) -> Result<File, HotError> {
    let locked = async {
        let mut file = private::open_or_create(path)?;
        if file.try_lock().is_err() {
            file = tokio::task::spawn_blocking(move || file.lock().map(|()| file)).await??;
        }
        // Another program may have renamed or deleted the wallet while this one waited.
        match file.metadata()?.nlink() {
            0 => Err(io::ErrorKind::NotFound.into()),
            _ => Ok(file),
        }
    };
    locked.await.map_err(HotError::Lock)
}
