//! Background work for all wallets, including those that are closed or were not opened since the start.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use synod_service::Shutdown;
use synod_wallet_hot::store::Work;
use tokio::sync::RwLockReadGuard;

use super::{OpenWallet, Wallets, WalletsError, closed::Inspected, unlocked::current_keys};
use crate::jobs::Jobs;

/// The pause between two scans of the wallet directory.
const SCAN_INTERVAL: Duration = Duration::from_secs(30);

/// One pass of a background task over the wallets. It holds none of them, so the others can be closed meanwhile.
pub(crate) struct Round<'a> {
    wallets: &'a Wallets,
    work: Work,
    names: std::vec::IntoIter<String>,
    _moves: Option<RwLockReadGuard<'a, ()>>,
}

impl Round<'_> {
    /// Returns the next wallet, which stays open until it is dropped.
    pub(crate) async fn next(&mut self) -> Option<Arc<OpenWallet>> {
        loop {
            if let Ok(wallet) = self.try_next().await {
                return wallet;
            }
        }
    }

    /// As [`Self::next`], but fails at a wallet that cannot be opened because another process holds it.
    pub(crate) async fn try_next(&mut self) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        for name in self.names.by_ref() {
            if let Some(wallet) = self.wallets.open_for(self.work, &name).await? {
                return Ok(Some(wallet));
            }
        }
        Ok(None)
    }
}

impl Wallets {
    /// Starts a pass over the wallets of [`Self::names_for`].
    pub(crate) async fn round(&self, work: Work) -> Round<'_> {
        Round {
            wallets: self,
            work,
            names: self.names_for(work).await.into_iter(),
            _moves: None,
        }
    }

    /// Returns the open wallets, followed by the closed ones that have this work.
    pub(crate) async fn names_for(&self, work: Work) -> Vec<String> {
        let registry = self.registry.lock().await;
        let closed = registry
            .closed
            .iter()
            .filter(|(_, closed)| closed.work.contains(&work))
            .map(|(name, _)| name);
        registry.open.keys().chain(closed).cloned().collect()
    }

    /// As [`Self::round`], for a request that must not miss a wallet, even just after the start. Renames and deletions wait
    /// until the round is dropped.
    pub(crate) async fn complete_round(&self, work: Work) -> Result<Round<'_>, WalletsError> {
        let moves = self.moves.read().await;
        if !self.registry.lock().await.is_scanned {
            Box::pin(self.scan(&mut BTreeSet::new(), &Shutdown::new())).await?;
        }
        Ok(Round {
            _moves: Some(moves),
            ..self.round(work).await
        })
    }

    /// As [`Self::find_for`], but fails only if another process holds the wallet. Other errors are logged.
    pub(crate) async fn open_for(
        &self,
        work: Work,
        name: &str,
    ) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        match self.find_for(work, name).await {
            Err(error) if !error.is_held() => {
                tracing::warn!(wallet = name, %error, "cannot open the wallet for background work");
                Ok(None)
            }
            result => result,
        }
    }

    /// Returns a wallet that is open or has this work, without counting that as a use.
    async fn find_for(
        &self,
        work: Work,
        name: &str,
    ) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        let registry = self.registry.lock().await;
        if let Some(entry) = registry.open.get(name) {
            return Ok(Some(Arc::clone(&entry.wallet)));
        }
        if !registry
            .closed
            .get(name)
            .is_some_and(|closed| closed.work.contains(&work))
        {
            return Ok(None);
        }
        drop(registry);
        let opened = self.find(name).await;
        let mut registry = self.registry.lock().await;
        match (&opened, registry.closed.get_mut(name)) {
            (Err(error), Some(closed)) if error.is_held() => closed.is_held = true,
            // After another failure, rounds skip the wallet until the next scan discovers it again.
            _ => drop(registry.closed.remove(name)),
        }
        if let Some(entry) = registry.open.get_mut(name) {
            entry.is_background = true;
        }
        opened.map(Some)
    }

    /// Until shutdown, closes expired wallets and discovers the work of closed ones. A discovered wallet that must follow the
    /// chain is synced without waiting for a change; `retry` is the pause after that fails.
    pub(crate) async fn maintain(self: Arc<Self>, retry: Duration, shutdown: Shutdown) {
        let (mut unsynced, mut reported) = (BTreeSet::new(), BTreeSet::new());
        let mut jobs = Jobs::new(1);
        while !shutdown.is_stopping() {
            match self.scan(&mut reported, &shutdown).await {
                Ok(discovered) => unsynced.extend(discovered),
                Err(error) => tracing::warn!(%error, "cannot read the wallet directory"),
            }
            for name in std::mem::take(&mut unsynced) {
                if !shutdown.is_stopping() && !jobs.has(&name) {
                    let sync = Arc::clone(&self).sync_discovered(name.clone());
                    jobs.start(name, sync).await;
                }
            }
            jobs.settle().await;
            for (name, result) in jobs.take_results() {
                if let Err(error) = result {
                    tracing::warn!(wallet = name, %error, "sync failed");
                    unsynced.insert(name);
                }
            }
            let pause = if unsynced.is_empty() && jobs.is_empty() {
                SCAN_INTERVAL
            } else {
                retry
            };
            let _ = tokio::time::timeout(pause, shutdown.stopping()).await;
            if let Err(error) = self.save_summaries().await {
                tracing::debug!(%error, "the summaries of closed wallets were not saved");
            }
        }
        jobs.stop().await;
    }

    async fn sync_discovered(self: Arc<Self>, name: String) -> Result<(), WalletsError> {
        if let Some(wallet) = self.find_for(Work::Sync, &name).await? {
            wallet.refresh(&self.explorer).await?;
        }
        Ok(())
    }

    /// Brings the registry up to date with the directory, and returns the discovered wallets that need a sync. `reported` has
    /// the unreadable wallets that were logged.
    pub(super) async fn scan(
        &self,
        reported: &mut BTreeSet<String>,
        shutdown: &Shutdown,
    ) -> Result<Vec<String>, WalletsError> {
        let names = self.names().await?;
        let mut discovered = Vec::new();
        for name in &names {
            if shutdown.is_stopping() {
                break;
            }
            match self.inspect(name).await {
                Ok(Inspected::Open(wallet)) => {
                    drop(wallet);
                    self.close_if_expired(name).await;
                }
                Ok(Inspected::Closed(closed))
                    if closed.is_discovered && closed.work.contains(&Work::Sync) =>
                {
                    discovered.push(name.clone());
                }
                Err(error) if reported.insert(name.clone()) => {
                    tracing::warn!(wallet = name, %error, "the wallet is unreadable; its stored payments are not sent");
                }
                _ => {}
            }
        }
        // The command line may have deleted wallets, and requests may have created others since they were listed.
        let exists = |name: &String| {
            names.binary_search(name).is_ok() || self.file_version(name).iter().any(Option::is_some)
        };
        let mut registry = self.registry.lock().await;
        registry.is_scanned = true;
        registry.closed.retain(|name, _| exists(name));
        registry
            .retained
            .retain(|name, retained| exists(name) && current_keys(&retained.keys).is_some());
        Ok(discovered)
    }
}
