//! Closes the databases of a command before its process ends.
//!
//! Correctness: a dropped connection closes on its own thread, which the exit can cut off. The newest changes then stay in the
//! `-wal` file, and SQLite would apply them to an older database that is put back beside it, so that it passes for the original.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synod_wallet_hot::hot::{Closer, HotWallet};

/// The databases that a command has opened. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Opened(Arc<Mutex<Vec<Closer>>>);

impl Opened {
    /// Also closes those that are no longer used, so that a command that opens many wallets in turn keeps few files open.
    pub(crate) async fn add(&self, wallet: &HotWallet) {
        self.closers().push(wallet.closer());
        let unused = Vec::from_iter(self.closers().extract_if(.., |it| it.is_unused()));
        close_all(unused).await;
    }

    pub(crate) async fn close(&self) {
        let closers = std::mem::take(&mut *self.closers());
        close_all(closers).await;
    }

    fn closers(&self) -> MutexGuard<'_, Vec<Closer>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn close_all(closers: Vec<Closer>) {
    for closer in closers {
        Box::pin(closer.close()).await;
    }
}
