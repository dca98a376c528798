//! What the services keep only in memory, carried across the restart for a snapshot.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use synod_explorer::ExplorerHandle;
use synod_miner::MinerHandle;
use synod_rpc::FixedFeeRates;
use synod_service::IdempotencyKeys;
use synod_wallet_service::{SuspendedWallets, UnlockedWallets};

use crate::data_dir::snapshots::SavedProducers;
use crate::rest::ServiceFaults;

/// Why the services start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::up) enum Start {
    #[default]
    First,
    AfterSave,
    AfterRevert,
}

/// The state that each start of the services continues from.
#[derive(Default)]
pub(in crate::up) struct ServiceMemory {
    pub(in crate::up) start: Start,
    pub(in crate::up) explorer: ExplorerHandle,
    pub(in crate::up) first_miner: MinerHandle,
    /// Empty while the services run, so that keys do not outlive their unlock timeout.
    pub(in crate::up) wallets: SuspendedWallets,
    /// The wallets that were unlocked at the first lease.
    unlocked_at_first_lease: Option<UnlockedWallets>,
    pub(in crate::up) saved: SavedProducers,
    pub(in crate::up) rpc_fee_rates: FixedFeeRates,
    /// Only under `--test`.
    pub(in crate::up) faults: Option<ServiceFaults>,
    idempotency_keys: Mutex<BTreeMap<PathBuf, IdempotencyKeys>>,
}

impl ServiceMemory {
    /// Returns the state of a first start.
    pub(in crate::up) fn new(is_test: bool) -> Self {
        Self {
            faults: is_test.then(ServiceFaults::default),
            ..Self::default()
        }
    }

    /// Returns the idempotency keys of the service with this data directory.
    pub(in crate::up) fn idempotency_keys(&self, service: &Path) -> IdempotencyKeys {
        let mut keys = self
            .idempotency_keys
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        keys.entry(service.to_owned()).or_default().clone()
    }

    /// Makes the locks of the wallets a part of the first lease's snapshot, after it was saved or reverted to. Other
    /// snapshots leave them as they are.
    pub(in crate::up) fn apply_first_lease(&mut self) {
        match (self.start, &self.unlocked_at_first_lease) {
            (Start::AfterRevert, Some(unlocked)) => self.wallets.set_unlocked(unlocked),
            (Start::AfterRevert, None) => {}
            _ => self.unlocked_at_first_lease = Some(self.wallets.unlocked()),
        }
    }

    /// Forgets the responses and settings of requests that a revert has undone, and has subscribers notified.
    pub(in crate::up) fn revert(&mut self) {
        self.start = Start::AfterRevert;
        self.idempotency_keys = Mutex::default();
        self.rpc_fee_rates = FixedFeeRates::default();
        self.explorer.announce_revert();
    }
}
