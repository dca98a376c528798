//! Regular work on the database, the mempool and the address file.

use std::time::Duration;

use synod_gossip::SavedAddressBook;
use synod_service::Shutdown;
use synod_sqlite::{Maintenance, StoreError};
use tokio::time::{MissedTickBehavior, interval};

use super::pruning::Pruning;
use crate::peers::AddressFile;
use crate::state::AppState;

/// The time between two rounds.
const INTERVAL: Duration = Duration::from_secs(30);

/// Drops the transactions that have waited too long.
///
/// Correctness: this also follows each jump of the clock. Otherwise the next transaction that spends an overdue one would be
/// accepted, and expire with it.
pub(crate) async fn expire_mempool(state: &AppState) {
    let expired = state.chain.run(|node, now| {
        node.expire(now);
        Ok(())
    });
    if let Err(error) = expired.await {
        tracing::debug!(%error, "old transactions were not expired");
    }
}

/// Syncs deferred commits, prunes, expires old transactions and saves peer addresses.
pub(super) struct MaintenanceTask {
    state: AppState,
    maintenance: Maintenance,
    address_file: AddressFile,
    saved_addresses: Option<SavedAddressBook>,
    /// `None` where all blocks are kept.
    pruning: Option<Pruning>,
}

impl MaintenanceTask {
    pub(super) fn new(
        state: AppState,
        maintenance: Maintenance,
        address_file: AddressFile,
        pruning: Option<Pruning>,
    ) -> Self {
        Self {
            state,
            maintenance,
            address_file,
            saved_addresses: None,
            pruning,
        }
    }

    /// Runs a round at each interval, and after new blocks where pruning is due, until shutdown.
    ///
    /// # Errors
    /// The operating system failed to write. What it accepted before may be lost, so only a
    /// restart is safe: shutdown has begun.
    pub(super) async fn run(mut self, shutdown: Shutdown) -> Result<Maintenance, StoreError> {
        let mut tip_changes = self.state.chain.tip_changes();
        let mut ticks = interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                () = shutdown.stopping() => return Ok(self.maintenance),
                _ = ticks.tick() => {}
                Ok(()) = tip_changes.changed() => {
                    tip_changes.borrow_and_update();
                    self.save_new_instance();
                    let tip = self.state.chain.view().height;
                    if !self.pruning.as_ref().is_some_and(|it| it.is_due(tip)) {
                        continue;
                    }
                }
            }
            self.prune().await;
            expire_mempool(&self.state).await;
            self.save_addresses();
            if let Err(error) = self.maintenance.sync().await
                && !error.is_transient()
            {
                tracing::error!(%error, "storage failed; the node stops");
                shutdown.begin();
                return Err(error);
            }
        }
    }

    async fn prune(&mut self) {
        if let Some(pruning) = &mut self.pruning
            && let Err(error) = pruning.run(&self.state, &mut self.maintenance).await
        {
            tracing::warn!(%error, "old blocks were not pruned");
        }
    }

    /// Saves at once which network of `synod up` the node has joined: after a kill it would take its blocks to another.
    fn save_new_instance(&mut self) {
        let saved = self.saved_addresses.as_ref().and_then(|it| it.instance);
        if self.state.peers.addresses().instance() != saved {
            self.save_addresses();
        }
    }

    fn save_addresses(&mut self) {
        let addresses = self.state.peers.addresses().save();
        if self.saved_addresses.as_ref() != Some(&addresses) {
            self.address_file.save(&addresses);
            self.saved_addresses = Some(addresses);
        }
    }
}
