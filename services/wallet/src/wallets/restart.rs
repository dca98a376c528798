//! What `synod up` carries across the restart for a snapshot: unlocked keys, event logs and webhook sequence numbers.

use std::{
    collections::BTreeSet,
    sync::{Arc, PoisonError},
    time::Instant,
};

use synod_service::{EventLog, Shutdown};
use synod_wallet_core::descriptors::Descriptors;

use super::{
    Wallets,
    unlocked::{UnlockedKeys, current_keys},
};
use crate::webhooks::Webhooks;

/// The wallets that were unlocked or had subscribers when a service stopped.
#[derive(Default)]
pub struct SuspendedWallets {
    wallets: Vec<SuspendedWallet>,
    webhooks: Arc<Webhooks>,
}

struct SuspendedWallet {
    name: String,
    descriptors: Descriptors,
    keys: Option<UnlockedKeys>,
    events: Option<EventLog>,
}

/// The wallets that were unlocked at one time.
pub struct UnlockedWallets {
    wallets: Vec<(String, Descriptors, UnlockedKeys)>,
    recorded_at: Instant,
}

impl SuspendedWallets {
    /// Returns those that are unlocked.
    pub fn unlocked(&self) -> UnlockedWallets {
        let wallets = self.wallets.iter();
        let wallets = wallets
            .filter_map(|it| Some((it.name.clone(), it.descriptors.clone(), it.keys.clone()?)));
        UnlockedWallets {
            wallets: wallets.collect(),
            recorded_at: Instant::now(),
        }
    }

    /// Has exactly these wallets resume unlocked, each for as long as it had left.
    pub fn set_unlocked(&mut self, unlocked: &UnlockedWallets) {
        self.wallets.retain_mut(|wallet| {
            wallet.keys = None;
            wallet.events.is_some()
        });
        let elapsed = unlocked.recorded_at.elapsed();
        for (name, descriptors, keys) in &unlocked.wallets {
            self.wallets.push(SuspendedWallet {
                name: name.clone(),
                descriptors: descriptors.clone(),
                keys: Some(UnlockedKeys {
                    until: keys.until.map(|until| until + elapsed),
                    ..keys.clone()
                }),
                events: None,
            });
        }
    }
}

impl Wallets {
    /// Returns what [`Self::resume`] needs. Call it after the last request, and before [`Self::close`].
    pub async fn suspend(&self) -> SuspendedWallets {
        let open = self.open_ones().await;
        let registry = self.registry.lock().await;
        let suspended = open.iter().map(|wallet| SuspendedWallet {
            name: wallet.hot().name().to_owned(),
            descriptors: wallet.hot().descriptors().clone(),
            // Wallets without a keystore get their keys when they are opened.
            keys: wallet
                .unlocked()
                .ok()
                .filter(|keys| keys.keystore.is_some()),
            events: wallet.watch.get().cloned(),
        });
        let closed = registry
            .retained
            .iter()
            .map(|(name, retained)| SuspendedWallet {
                name: name.clone(),
                descriptors: retained.descriptors.clone(),
                keys: current_keys(&retained.keys).filter(|_| !retained.is_seeded),
                events: None,
            });
        // The open wallets resume last, so that they are the ones that stay open.
        let needed = closed
            .chain(suspended)
            .filter(|wallet| wallet.keys.is_some() || wallet.events.is_some());
        SuspendedWallets {
            wallets: needed.collect(),
            webhooks: Arc::clone(&self.webhooks),
        }
    }

    /// Unlocks wallets until their old deadlines, and continues their event logs and webhooks.
    pub async fn resume(&self, suspended: &SuspendedWallets, is_reverted: bool) {
        self.webhooks.inherit(&suspended.webhooks);
        let mut names = self.webhooks.wallets.borrow().clone();
        if is_reverted {
            // A snapshot from an earlier run may have webhooks that this process has not seen.
            let discovered = self.scan(&mut BTreeSet::new(), &Shutdown::new()).await;
            names.extend(discovered.unwrap_or_default());
        }
        for name in names {
            if !self.is_held(&name).await
                && let Ok(wallet) = self.find(&name).await
                && is_reverted
                && let Err(error) = wallet.announce_revert().await
            {
                tracing::warn!(wallet = name, %error, "webhooks were not notified of the revert");
            }
        }
        for old in &suspended.wallets {
            if self.is_held(&old.name).await {
                self.retain_suspended(old).await;
                continue;
            }
            // After a revert the name may be unknown, or belong to other keys.
            let found = self.find(&old.name).await.ok();
            let Some(wallet) = found.filter(|new| *new.hot().descriptors() == old.descriptors)
            else {
                continue;
            };
            if let Some(keys) = old.keys.clone().filter(|_| !wallet.is_watch_only()) {
                *wallet
                    .unlocked
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner) = Some(keys);
                wallet.lock_in_time();
            }
            if let Some(log) = &old.events {
                wallet.watch.get_or_init(|| log.clone());
                // The stored state is what later events are relative to.
                wallet.announce_changes(None).await;
                if is_reverted {
                    log.announce_revert();
                }
            }
        }
    }

    /// Keeps a wallet unlocked that cannot be opened now.
    async fn retain_suspended(&self, old: &SuspendedWallet) {
        let access = self.read_access(&*self.registry.lock().await, &old.name);
        if let (Ok(mut access), Some(keys)) = (access, &old.keys)
            && access.descriptors == old.descriptors
        {
            access.unlocked = Some(keys.clone());
            self.retain(&old.name, access).await;
        }
    }
}
