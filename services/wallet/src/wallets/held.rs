//! Wallets that another process holds, such as a suspended command. The service starts without them, and opens them later.

use std::{sync::Arc, time::Duration};

use axum::{extract::Request, middleware::Next, response::Response};
use synod_wallet_hot::{hot::HotWallet, reads, store::Work};
use tokio::time::timeout;

use super::{OpenWallet, WalletAccess, Wallets, WalletsError, registry::RetainedKeys};

/// How long work on all wallets, such as a start, waits for each.
const START_TIMEOUT: Duration = Duration::from_secs(1);

/// Lets a request that only reads go on while its wallet is held.
pub(crate) async fn scope_read(request: Request, next: Next) -> Response {
    if request.method().is_safe() {
        reads::scope(next.run(request)).await
    } else {
        next.run(request).await
    }
}

impl Wallets {
    /// Returns whether another process holds a wallet that is not open, after a short wait.
    pub async fn is_held(&self, name: &str) -> bool {
        let is_open = self.registry.lock().await.open.contains_key(name);
        !is_open && self.is_locked(name).await
    }

    /// Has the supervisor report a closed wallet that is held, and try it again, even if it has no background work.
    pub(super) async fn supervise(&self, name: &str) {
        if let Some(closed) = self.registry.lock().await.closed.get_mut(name) {
            closed.is_held = true;
            if !closed.work.contains(&Work::Payouts) {
                closed.work.push(Work::Payouts);
            }
        }
    }

    /// Returns whether a wallet's state lock is still taken after a short wait.
    pub(crate) async fn is_locked(&self, name: &str) -> bool {
        match timeout(
            START_TIMEOUT,
            HotWallet::wait_for_lock(self.home.dir(), name),
        )
        .await
        {
            Ok(result) => result.is_err_and(|it| it.is_held()),
            Err(_) => true,
        }
    }

    /// Returns the wallets whose background work waits because they cannot be opened.
    pub(crate) async fn held_closed(&self) -> Vec<String> {
        let registry = self.registry.lock().await;
        let held = registry.closed.iter().filter(|(_, it)| it.is_held);
        held.map(|(name, _)| name.clone()).collect()
    }

    /// Opens a wallet. If it is held, its keys are kept for when it is opened.
    pub(super) async fn open_unless_held(
        &self,
        name: &str,
        access: WalletAccess,
    ) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        let _name = self.name_locks.lock(name).await;
        if !self.is_held(name).await {
            match self.insert(name, access.clone()).await {
                Err(error) if error.is_held() => {}
                opened => return opened.map(Some),
            }
        }
        self.retain(name, access).await;
        Ok(None)
    }

    /// Keeps the keys of a wallet that could not be opened because it is held.
    pub(super) async fn retain(&self, name: &str, access: WalletAccess) {
        tracing::warn!(
            wallet = name,
            "another process holds the wallet; it is opened when that has ended"
        );
        let retained = RetainedKeys {
            is_seeded: access.is_seeded(),
            descriptors: access.descriptors,
            keys: Arc::new(access.unlocked.into()),
        };
        let mut registry = self.registry.lock().await;
        registry.retained.insert(name.to_owned(), retained);
    }
}
