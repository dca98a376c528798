//! One lock for each wallet name, so that slow work on one wallet's files does not delay the others.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use tokio::sync::{Mutex, OwnedMutexGuard};

/// The locks that are held or awaited.
#[derive(Debug, Default)]
pub(crate) struct NameLocks(Mutex<HashMap<String, Weak<Mutex<()>>>>);

impl NameLocks {
    pub(crate) async fn lock(&self, name: &str) -> OwnedMutexGuard<()> {
        let mut locks = self.0.lock().await;
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(name).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(name.to_owned(), Arc::downgrade(&lock));
        drop(locks);
        lock.lock_owned().await
    }

    /// Locks two names, which may be equal. The fixed order prevents a deadlock.
    pub(super) async fn lock_both(&self, first: &str, second: &str) -> Vec<OwnedMutexGuard<()>> {
        let mut guards = vec![self.lock(first.min(second)).await];
        if first != second {
            guards.push(self.lock(first.max(second)).await);
        }
        guards
    }
}
