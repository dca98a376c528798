//! Finds the used addresses of a wallet, and reports where the scan stopped.
//!
//! Security: a scan needs no login. So the keys that one derives, the scans that run and those that wait are limited, and
//! keys are derived off the async threads.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use serde::Serialize;
use synod_primitives::{Script, sha256};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

use super::wallet::{Branch, DerivedKeys};
use super::{ExploreError, ScriptUse, WalletAddress, WalletError, read_wallet};
use crate::cache::Cache;
use crate::pool::script_key;
use crate::snapshot::Snapshot;
use crate::store::HashPrefix;

/// The scans that run at once. Each holds a database connection, and at times a thread.
const MAX_RUNNING: usize = 2;
/// The scans that wait for their turn; further ones are refused.
const MAX_WAITING: usize = 32;
/// The fewest addresses in one query, so that a small gap limit does not cost a query for each.
const MIN_BATCH: u32 = 100;
/// The most keys that are derived for one query, and so after a client has disconnected.
const MAX_BATCH_KEYS: usize = 1000;

/// What earlier scans have derived. It depends on no block, so it is never out of date.
#[derive(Debug, Default)]
struct Derivations {
    keys: DerivedKeys,
    /// Batches of scripts by the hash of their branch and their indexes: enough for 16 small wallets, and about 20 MB at most.
    scripts: Cache<([u8; 32], Range<u32>), Vec<Script>, 256>,
}

impl Derivations {
    fn scripts(&self, branch: &Branch, indexes: Range<u32>) -> Result<Vec<Script>, String> {
        let key = (sha256(branch.name().as_bytes()), indexes.clone());
        if let Some(scripts) = self.scripts.get(&key) {
            return Ok(scripts);
        }
        let scripts = branch.scripts(indexes, &self.keys)?;
        self.scripts.insert(key, scripts.clone());
        Ok(scripts)
    }
}

/// Admits scans.
#[derive(Clone, Debug)]
pub struct Scanner {
    admitted: Arc<Semaphore>,
    running: Arc<Semaphore>,
    max_keys: usize,
    derivations: Arc<Derivations>,
}

/// The right to scan one wallet, and to read its history.
#[derive(Debug)]
pub struct ScanTurn {
    permits: Arc<[OwnedSemaphorePermit; 2]>,
    keys_left: usize,
    derivations: Arc<Derivations>,
}

/// The result of a scan.
pub struct WalletScan {
    /// The used addresses of each branch, and after them its next one.
    pub addresses: Vec<WalletAddress>,
    /// Where it stopped.
    pub report: ScanReport,
}

/// Where the scan of a wallet stopped. Payments to later addresses are not counted.
#[derive(Debug, Serialize, ToSchema)]
pub struct ScanReport {
    /// The unused addresses in a row after which the scan of a branch stops.
    pub gap_limit: u32,
    /// False if the limit of a request ended the scan before the gap limit did. All figures may then be wrong.
    pub is_complete: bool,
    /// The branches of the wallet, such as its receiving and change addresses.
    pub branches: Vec<BranchScan>,
}

/// Where the scan of a branch stopped.
#[derive(Debug, Serialize, ToSchema)]
pub struct BranchScan {
    /// Its descriptor.
    pub branch: String,
    /// The addresses that were scanned, counted from the first.
    pub address_count: u32,
    /// The index of the last used one; null if there is none.
    pub last_used_index: Option<u32>,
    /// Whether the scan reached the gap limit, or the branch's only address.
    pub is_complete: bool,
}

impl Scanner {
    /// Limits each scan to a number of derived keys. An address takes one for each key of its descriptor.
    pub fn new(max_keys: usize) -> Self {
        Self {
            admitted: Arc::new(Semaphore::new(MAX_RUNNING + MAX_WAITING)),
            running: Arc::new(Semaphore::new(MAX_RUNNING)),
            max_keys,
            derivations: Arc::default(),
        }
    }

    /// Waits for a turn. Take the snapshot afterwards, so that waiting holds no database connection.
    ///
    /// # Errors
    /// [`ExploreError::ScansBusy`] if too many scans wait already.
    pub async fn turn(&self) -> Result<ScanTurn, ExploreError> {
        let admitted = self.admitted.clone().try_acquire_owned();
        let admitted = admitted.map_err(|_| ExploreError::ScansBusy)?;
        let running = self.running.clone().acquire_owned().await;
        let running = running.map_err(|_| ExploreError::ScansBusy)?;
        Ok(ScanTurn {
            permits: Arc::new([admitted, running]),
            keys_left: self.max_keys,
            derivations: Arc::clone(&self.derivations),
        })
    }
}

/// # Errors
/// The outer error is a failure of the explorer. The inner one says what is wrong with the wallet.
impl ScanTurn {
    /// Parses a descriptor or an extended public key.
    pub async fn read(&self, text: &str) -> Result<Result<Vec<Branch>, WalletError>, ExploreError> {
        let text = text.to_owned();
        self.compute(move || read_wallet(&text)).await
    }

    /// Scans each branch until `gap_limit` addresses in a row are unused.
    pub async fn scan(
        &mut self,
        snapshot: &mut Snapshot,
        branches: &[Branch],
        gap_limit: u32,
    ) -> Result<Result<WalletScan, String>, ExploreError> {
        let (mut addresses, mut reports) = (Vec::new(), Vec::new());
        for branch in branches {
            let mut walk = Walk::new(branch, gap_limit);
            if let Err(reason) = self.walk(snapshot, branch, &mut walk).await? {
                return Ok(Err(reason));
            }
            addresses.extend(walk.used.into_iter().chain(walk.next));
            reports.push(walk.report);
        }
        // A descriptor can name a branch twice, as in `<0;0>`.
        let mut seen = HashSet::new();
        addresses.retain(|address| seen.insert(script_key(&address.script)));
        let report = ScanReport {
            gap_limit,
            is_complete: reports.iter().all(|branch| branch.is_complete),
            branches: reports,
        };
        Ok(Ok(WalletScan { addresses, report }))
    }

    /// Scans a branch to its end, or until the turn has no keys left.
    async fn walk(
        &mut self,
        snapshot: &mut Snapshot,
        branch: &Branch,
        walk: &mut Walk,
    ) -> Result<Result<(), String>, ExploreError> {
        let (keys, steps) = branch.keys_and_steps();
        let (keys, branch) = (keys.max(1), branch.clone());
        let Some(left) = self.keys_left.checked_sub(steps) else {
            return Ok(Ok(()));
        };
        self.keys_left = left;
        let branch = match self.compute(move || branch.with_short_paths()).await? {
            Ok(branch) => Arc::new(branch),
            Err(reason) => return Ok(Err(reason)),
        };
        while !walk.report.is_complete && self.keys_left >= keys {
            let affordable = (self.keys_left.min(MAX_BATCH_KEYS) / keys).max(1);
            let count = walk.wanted().min(affordable as u32);
            self.keys_left -= count as usize * keys;
            let (start, branch) = (walk.report.address_count, branch.clone());
            let derivations = Arc::clone(&self.derivations);
            let derived = self.compute(move || derivations.scripts(&branch, start..start + count));
            let scripts = match derived.await? {
                Ok(scripts) => scripts,
                Err(reason) => return Ok(Err(reason)),
            };
            let hashes = Vec::from_iter(scripts.iter().map(script_key));
            let used = snapshot.reader.stats_of_scripts(&hashes).await?;
            for (script, hash) in scripts.into_iter().zip(&hashes) {
                let chain = used.get(&HashPrefix::of(hash)).copied();
                walk.add(
                    script,
                    snapshot.with_mempool(hash, chain.unwrap_or_default()),
                );
            }
        }
        Ok(Ok(()))
    }

    /// Runs work on a blocking thread, which keeps the turn even if the request is dropped.
    async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ExploreError> {
        let permits = self.permits.clone();
        let task = spawn_blocking(move || {
            let _permits = permits;
            work()
        });
        Ok(task.await?)
    }
}

/// The scan of one branch.
struct Walk {
    /// `None` for a branch with one address.
    gap_limit: Option<u32>,
    used: Vec<WalletAddress>,
    /// The first address after the used ones.
    next: Option<WalletAddress>,
    report: BranchScan,
}

impl Walk {
    fn new(branch: &Branch, gap_limit: u32) -> Self {
        Self {
            gap_limit: branch.is_ranged().then_some(gap_limit),
            used: Vec::new(),
            next: None,
            report: BranchScan {
                branch: branch.name(),
                address_count: 0,
                last_used_index: None,
                is_complete: false,
            },
        }
    }

    /// Returns the addresses that must still be unused for the scan to end.
    fn remaining(&self) -> u32 {
        let used = self.report.last_used_index.map_or(0, |last| last + 1);
        self.gap_limit.map_or(1, |gap| used + gap) - self.report.address_count
    }

    /// Returns the size of the next batch.
    fn wanted(&self) -> u32 {
        self.gap_limit
            .map_or(1, |_| self.remaining().max(MIN_BATCH))
    }

    /// Takes the next address, unless the scan has ended.
    fn add(&mut self, script: Script, sums: ScriptUse) {
        if self.report.is_complete {
            return;
        }
        let address = WalletAddress {
            branch: self.report.branch.clone(),
            index: self.report.address_count,
            script,
            sums,
        };
        if address.is_used() {
            (self.report.last_used_index, self.next) = (Some(address.index), None);
            self.used.push(address);
        } else {
            self.next.get_or_insert(address);
        }
        self.report.address_count += 1;
        self.report.is_complete = self.remaining() == 0;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn two_scans_run_and_32_wait_and_the_next_is_refused() {
        let scanner = Scanner::new(1);
        let turn = || Box::pin(scanner.turn());
        let running = [turn().await, turn().await];
        let mut waiting = Vec::from_iter((0..32).map(|_| turn()));
        assert!(waiting.iter_mut().all(|it| it.now_or_never().is_none()));
        assert!(matches!(turn().await, Err(ExploreError::ScansBusy)));
        drop(running);
        assert!(waiting.remove(0).await.is_ok());
    }
}
