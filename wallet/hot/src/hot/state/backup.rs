//! Database snapshots for backups.

use std::{fs, path::Path, pin::pin, time::Duration};

use synod_wallet_core::bitcoin::Txid;
use synod_wallet_offline::{
    backup::Progress,
    home::{DATABASE_ENDING, Scratch},
};

use super::locks::lock_file;
use crate::{
    hot::{HotError, HotWallet},
    store::{PaymentState, Store, StoreError},
};

/// How often the size of a growing copy is read.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

impl HotWallet {
    /// Copies the databases of all networks, each as of one commit. The wallet can be used meanwhile.
    ///
    /// # Errors
    /// When the database or the disk fails.
    pub async fn copy_databases(&self, progress: &mut Progress) -> Result<Scratch, HotError> {
        let directory = self.lock_path.with_file_name(".");
        let main = Store::path(&directory, &self.name);
        let mut copies = Scratch::create(&directory).map_err(disk_error)?;
        for network in self.store.networks().await? {
            if network.key.is_empty() {
                continue;
            }
            // Opening unpacks a database that a backup of version 1 has brought.
            let lock = lock_file(&self.lock_path).await?;
            let opened = self
                .store
                .open_unlinked(&main, &network.key, &self.descriptors);
            let store = opened.await?;
            drop(lock);
            let ending = format!(".{}{DATABASE_ENDING}", network.key);
            let source = directory.join(format!("{}{ending}", self.name));
            let copied = copy(&source, &mut copies, &ending, progress).await;
            store.close().await;
            copied?;
        }
        // Correctness: the main database is last, so that it has every label and address that the others have passed on to it.
        copy(&main, &mut copies, DATABASE_ENDING, progress).await?;
        Ok(copies)
    }

    /// Returns the payments that are signed and not known to have reached the network.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn unsent(&self) -> Result<Vec<Txid>, HotError> {
        let payments = self.store.payments_in(PaymentState::Signed).await?;
        Ok(payments.iter().map(|payment| payment.txid).collect())
    }
}

async fn copy(
    source: &Path,
    copies: &mut Scratch,
    ending: &str,
    progress: &mut Progress,
) -> Result<(), StoreError> {
    copies.add(ending).map_err(disk_error)?;
    let target = copies.path(ending);
    let size = |path: &Path| fs::metadata(path).map_or(0, |it| it.len());
    progress.begin("copying the database", size(source));
    let mut copying = pin!(Store::copy(source, &target));
    loop {
        let copied = tokio::time::timeout(PROGRESS_INTERVAL, &mut copying).await;
        progress.reach(size(&target));
        if let Ok(copied) = copied {
            return copied;
        }
    }
}

fn disk_error(error: std::io::Error) -> StoreError {
    sqlx::Error::Io(error).into()
}
